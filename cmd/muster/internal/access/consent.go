package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Consent has the risks that the user of one command accepts, with --acknowledge or on the terminal.
//
// The server finds the risks of a request, and refuses the request until it names them. Consent shows them, asks, and
// sends the request again. Consent has no list of risks, so it also handles a risk that a newer server has added.
// Without a terminal the refusal stands, and its message names the flag. --yes accepts no risk, because a script that
// was written for one question would then answer all later ones too.
type Consent struct {
	// accepted has codes, and risks as CODE:SUBJECT.
	accepted []string
	// ownCodes has the codes of questions that only the command asks. The server would refuse them as unknown.
	ownCodes []string
}

// Declare adds --acknowledge to a command whose requests can cause risks. The flag also takes ownCodes.
func (c *Consent) Declare(f *pflag.FlagSet, ownCodes ...string) {
	c.ownCodes = ownCodes
	known := slices.Compact(slices.Sorted(slices.Values(slices.Concat(ownCodes, model.WarningCodes()))))
	f.Var(acknowledgeFlag{accepted: &c.accepted, known: known, takesSubjects: true}, "acknowledge",
		"accept the risk, or omit the warning, with this `CODE` or CODE:SUBJECT; may be repeated")
}

// DeclareInterruption adds --acknowledge to a command that only calls SendInterrupting.
func (c *Consent) DeclareInterruption(f *pflag.FlagSet) {
	f.Var(acknowledgeFlag{accepted: &c.accepted, known: []string{model.WarnMigrationInterrupted}}, "acknowledge",
		"interrupt a running migration, if `CODE` is "+model.WarnMigrationInterrupted)
}

// DeclareRecovery adds --acknowledge to a command that only calls SendRecovery.
func (c *Consent) DeclareRecovery(f *pflag.FlagSet) {
	f.Var(acknowledgeFlag{accepted: &c.accepted, known: []string{model.WarnAppStillServes}}, "acknowledge",
		"continue although the lost node still serves, if `CODE` is "+model.WarnAppStillServes)
}

// Accept gives the consent to a code or a risk on the user's behalf.
func (c *Consent) Accept(name string) {
	if !slices.Contains(c.accepted, name) {
		c.accepted = append(c.accepted, name)
	}
}

// Accepts reports whether the user has accepted the effect that a warning describes.
func (c *Consent) Accepts(w model.Warning) bool { return w.IsAcknowledged(c.accepted) }

// WithoutQuestions returns the warnings to print before a request. It leaves out the accepted warnings, and also the
// risks, which a question will show. A command that only plans asks nothing, so it prints the risks too.
func (c *Consent) WithoutQuestions(warnings []model.Warning, isPlanOnly bool) []model.Warning {
	return slices.DeleteFunc(slices.Clone(warnings), func(w model.Warning) bool {
		willAsk := w.Risk != "" && !isPlanOnly
		return willAsk || c.Accepts(w)
	})
}

// Acknowledge returns the value of the input field acknowledge.
func (c *Consent) Acknowledge() []string {
	return slices.DeleteFunc(slices.Clone(c.accepted), func(name string) bool {
		code, _, _ := strings.Cut(name, ":")
		return slices.Contains(c.ownCodes, code) && !slices.Contains(model.RiskCodes(), code)
	})
}

// Confirm prints the effects that the user has not accepted yet, and asks about each. It returns CONFLICT unless the
// user accepts all. An effect without a Risk is accepted only for this call.
func (c *Consent) Confirm(ctx context.Context, cli *kit.CLI, effects []model.Warning) error {
	open := slices.DeleteFunc(slices.Clone(effects), c.Accepts)
	if len(open) > 0 && !output.IsTerminal(cli.Std.In) {
		return refuseUnaccepted(cli, open)
	}
	for _, w := range open {
		PrintWarning(cli, w)
		if err := RequireYes(ctx, cli, false, "Continue?"); err != nil {
			return err
		}
		if w.Risk != "" {
			c.Accept(w.Risk)
		}
	}
	return nil
}

func refuseUnaccepted(cli *kit.CLI, open []model.Warning) error {
	var names []string
	for _, w := range open {
		PrintWarning(cli, w)
		if name := cmp.Or(w.Risk, w.Code); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return model.Errorf(model.Conflict, "nothing has changed, because this needs --acknowledge %s",
		phrase.Words([]string{strings.Join(names, ",")}))
}

// Send sends a request with the consent so far. If the server refuses the request for risks, and the user accepts
// them, Send sends it again.
func (c *Consent) Send(ctx context.Context, cli *kit.CLI, send func(acknowledge []string) error) error {
	for {
		err := send(c.Acknowledge())
		risks := slices.DeleteFunc(model.RisksOf(err), c.Accepts)
		if len(risks) == 0 {
			return err
		}
		if err := c.Confirm(ctx, cli, risks); err != nil {
			return err
		}
	}
}

// SendInterrupting is Send for a request that may interrupt a running migration.
func (c *Consent) SendInterrupting(ctx context.Context, cli *kit.CLI, send func(interrupts bool) error) error {
	return c.sendWithField(ctx, cli, consentField{
		name:     model.InterruptMigrationField,
		code:     model.WarnMigrationInterrupted,
		question: "Interrupt it now?",
	}, send)
}

// SendRecovery is Send for a request that may give up a silent node which still serves.
func (c *Consent) SendRecovery(ctx context.Context, cli *kit.CLI, send func(evenIfServing bool) error) error {
	return c.sendWithField(ctx, cli, consentField{
		name:     model.EvenIfServingField,
		code:     model.WarnAppStillServes,
		question: "Make a second copy?",
	}, send)
}

// consentField describes an input field that accepts one effect.
type consentField struct {
	name     string // also the Field of the CONFLICT
	code     string // for --acknowledge
	question string
}

// sendWithField sends a request without consent first, because only the server's refusal shows that a question is needed.
func (c *Consent) sendWithField(ctx context.Context, cli *kit.CLI, field consentField, send func(bool) error) error {
	err := send(false)
	refusal, isKnown := errors.AsType[*model.Error](err)
	if !isKnown || refusal.Code != model.Conflict || refusal.Field != field.name {
		return err
	}
	if !slices.Contains(c.accepted, field.code) {
		if agreed, failed := Confirm(ctx, cli, output.OneLine(refusal.Message)+"\n"+field.question); !agreed {
			return cmp.Or(failed, err)
		}
		c.Accept(field.code)
	}
	return send(true)
}

// PrintWarning prints a warning with its advice on standard error.
func PrintWarning(cli *kit.CLI, w model.Warning) {
	cli.Notify("warning: %s", output.OneLine(w.Message))
	if w.Avoid != "" {
		_, _ = fmt.Fprintf(cli.Std.Err, "  to avoid that, %s\n", output.OneLine(w.Avoid))
	}
	if w.Acknowledge != "" {
		_, _ = fmt.Fprintf(cli.Std.Err, "  if it is intended, %s\n", output.OneLine(w.Acknowledge))
	}
}

// acknowledgeFlag is the value of --acknowledge.
type acknowledgeFlag struct {
	accepted      *[]string
	known         []string
	takesSubjects bool
}

func (f acknowledgeFlag) Type() string { return "strings" }

func (f acknowledgeFlag) IsList() bool { return true }

func (f acknowledgeFlag) String() string { return strings.Join(*f.accepted, ",") }

// Set takes a list with commas. A code may have lower case and hyphens. Set refuses a misspelt code before the command
// has built or stopped anything. The server judges an entry with a subject, which may name a risk of a newer server.
func (f acknowledgeFlag) Set(list string) error {
	for entry := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		code, subject, hasSubject := strings.Cut(strings.TrimSpace(entry), ":")
		code = strings.ToUpper(strings.ReplaceAll(code, "-", "_"))
		switch {
		case hasSubject && f.takesSubjects:
			*f.accepted = append(*f.accepted, code+":"+subject)
		case !hasSubject && slices.Contains(f.known, code):
			*f.accepted = append(*f.accepted, code)
		default:
			return fmt.Errorf("%s is not the code of a confirmation; use %s", output.Quote(entry),
				output.JoinWords(f.known, "or"))
		}
	}
	return nil
}
