package kit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const acceptUsage = "accept the risk with this `CODE` or CODE:SUBJECT; "

// Declare adds --acknowledge. The root command has that flag for all commands. A command declares it again only to make
// it take ownCodes too, which are the codes of questions that the command itself asks.
//
// The flag is no setting: a variable left in the environment must not accept the risks of later commands.
func (c *Consent) Declare(f *pflag.FlagSet, ownCodes ...string) {
	c.declare(f, "accept the risk, or omit the warning, with this `CODE` or CODE:SUBJECT", ownCodes...)
}

// DeclareInterruption is Declare for a command that calls SendInterrupting.
func (c *Consent) DeclareInterruption(f *pflag.FlagSet) {
	const code = model.WarnMigrationInterrupted
	c.declare(f, acceptUsage+code+" interrupts a running migration", code)
}

// DeclareRecovery is Declare for a command that calls SendRecovery.
func (c *Consent) DeclareRecovery(f *pflag.FlagSet) {
	const code = model.WarnAppStillServes
	c.declare(f, acceptUsage+code+" continues although the lost node still serves", code)
}

func (c *Consent) declare(f *pflag.FlagSet, usage string, ownCodes ...string) {
	f.Var(acknowledgeFlag{consent: c, ownCodes: ownCodes}, "acknowledge", usage+"; may be repeated")
}

// acknowledgeFlag is the value of --acknowledge.
type acknowledgeFlag struct {
	consent  *Consent
	ownCodes []string
}

func (f acknowledgeFlag) Type() string { return "strings" }

func (f acknowledgeFlag) IsList() bool { return true }

func (f acknowledgeFlag) String() string { return strings.Join(f.consent.accepted, ",") }

// Set takes a list with commas. A code may have lower case and hyphens. Set refuses a misspelt code before the command
// has built or stopped anything. The server judges an entry with a subject, which may name a risk of a newer server.
func (f acknowledgeFlag) Set(list string) error {
	f.consent.ownCodes = append(f.consent.ownCodes, f.ownCodes...)
	known := slices.Compact(slices.Sorted(slices.Values(slices.Concat(f.ownCodes, model.WarningCodes()))))
	for entry := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		code, subject, hasSubject := strings.Cut(strings.TrimSpace(entry), ":")
		code = strings.ToUpper(strings.ReplaceAll(code, "-", "_"))
		switch {
		case hasSubject:
			f.consent.Accept(code + ":" + subject)
		case slices.Contains(known, code):
			f.consent.Accept(code)
		default:
			return fmt.Errorf("%s is not the code of a confirmation; use %s", output.Quote(entry),
				output.JoinWords(known, "or"))
		}
	}
	return nil
}
