package kit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Consent has the risks that the user of one command accepts, with --acknowledge or on the terminal.
//
// The server can refuse any mutation for risks, until the request names them. So the client that Connect returns sends
// the accepted risks with every mutation. If the server refuses others, the client has Consent show them and ask, and
// then sends the mutation again. A command needs no code for that. Consent has no list of risks, so it also handles a
// risk that a newer server has added.
//
// Without a terminal the refusal stands, and its message names the flag. --yes accepts no risk, because a script that
// was written for one question would then answer all later ones too.
//
// The methods are safe for concurrent use.
type Consent struct {
	cli    *CLI
	asking sync.Mutex // keeps the questions of concurrent requests apart

	mu sync.Mutex
	// accepted has codes, and risks as CODE:SUBJECT.
	accepted []string
	// ownCodes has the codes of questions that only the command asks. The server would refuse them as unknown.
	ownCodes []string
}

var _ client.Consent = (*Consent)(nil)

// Accept gives the consent to a code or a risk of the server on the user's behalf.
func (c *Consent) Accept(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.accepted, name) {
		c.accepted = append(c.accepted, name)
	}
}

// acceptOwn is Accept for the code of a question that only the command asks.
func (c *Consent) acceptOwn(code string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.accepted = append(c.accepted, code)
	c.ownCodes = append(c.ownCodes, code)
}

// Accepts reports whether the user has accepted the effect that a warning describes.
func (c *Consent) Accepts(w model.Warning) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return w.IsAcknowledged(c.accepted)
}

// WithoutQuestions returns the warnings to print before a request. It leaves out the accepted warnings, and also the
// risks, which a question will show. A command that only plans asks nothing, so it prints the risks too.
func (c *Consent) WithoutQuestions(warnings []model.Warning, isPlanOnly bool) []model.Warning {
	return slices.DeleteFunc(slices.Clone(warnings), func(w model.Warning) bool {
		willAsk := w.Risk != "" && !isPlanOnly
		return willAsk || c.Accepts(w)
	})
}

// Acknowledged returns the accepted codes and risks that are meant for the server.
func (c *Consent) Acknowledged() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.accepted), func(name string) bool {
		code, _, _ := strings.Cut(name, ":")
		return slices.Contains(c.ownCodes, code) && !slices.Contains(model.RiskCodes(), code)
	})
}

// Confirm prints the effects that the user has not accepted yet, and asks about each. It returns CONFLICT unless the
// user accepts all. An effect without a Risk is accepted only for this call.
func (c *Consent) Confirm(ctx context.Context, effects []model.Warning) error {
	c.asking.Lock()
	defer c.asking.Unlock()
	open := slices.DeleteFunc(slices.Clone(effects), c.Accepts)
	if len(open) > 0 && !output.IsTerminal(c.cli.Std.In) {
		return c.refuseUnaccepted(open)
	}
	for _, w := range open {
		c.cli.PrintWarning(w)
		agreed, err := c.cli.Confirm(ctx, "Continue?")
		if err != nil {
			return err
		}
		if !agreed {
			return model.Errorf(model.Conflict, "nothing has changed")
		}
		if w.Risk != "" {
			c.Accept(w.Risk)
		}
	}
	return nil
}

func (c *Consent) refuseUnaccepted(open []model.Warning) error {
	var names []string
	for _, w := range open {
		c.cli.PrintWarning(w)
		if name := cmp.Or(w.Risk, w.Code); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return model.Errorf(model.Conflict, "nothing has changed, because this needs --acknowledge %s",
		phrase.Words([]string{strings.Join(names, ",")}))
}

// SendInterrupting sends a request that may interrupt a running migration. If the server refuses the request for that,
// and the user agrees, SendInterrupting sends it again with the consent.
func (c *Consent) SendInterrupting(ctx context.Context, send func(interrupts bool) error) error {
	return c.sendWithField(ctx, consentField{
		name:     model.InterruptMigrationField,
		code:     model.WarnMigrationInterrupted,
		question: "Interrupt it now?",
	}, send)
}

// SendRecovery is like SendInterrupting, for a request that may give up a silent node which still serves.
func (c *Consent) SendRecovery(ctx context.Context, send func(evenIfServing bool) error) error {
	return c.sendWithField(ctx, consentField{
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

// sendWithField sends a request without consent first, because only a refusal shows that a question is needed.
func (c *Consent) sendWithField(ctx context.Context, field consentField, send func(bool) error) error {
	err := send(false)
	refusal, isKnown := errors.AsType[*model.Error](err)
	if !isKnown || refusal.Code != model.Conflict || refusal.Field != field.name {
		return err
	}
	if !c.Accepts(model.Warning{Code: field.code}) {
		if agreed, failed := c.cli.Confirm(ctx, output.OneLine(refusal.Message)+"\n"+field.question); !agreed {
			return cmp.Or(failed, err)
		}
		c.acceptOwn(field.code)
	}
	return send(true)
}

// PrintWarning prints a warning with its advice on standard error.
func (cli *CLI) PrintWarning(w model.Warning) {
	cli.Notify("warning: %s", output.OneLine(w.Message))
	if w.Avoid != "" {
		_, _ = fmt.Fprintf(cli.Std.Err, "  to avoid that, %s\n", output.OneLine(w.Avoid))
	}
	if w.Acknowledge != "" {
		_, _ = fmt.Fprintf(cli.Std.Err, "  if it is intended, %s\n", output.OneLine(w.Acknowledge))
	}
}
