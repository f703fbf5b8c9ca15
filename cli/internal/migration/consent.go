package migration

import (
	"context"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cli/internal/access"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// Consent says whether the user has agreed to an interruption.
type Consent struct{ code string }

// Declare adds --acknowledge to a command that has no other questions with codes.
func (c *Consent) Declare(f *pflag.FlagSet) {
	f.StringVar(&c.code, "acknowledge", "", "interrupt a running migration, if `CODE` is "+model.WarnMigrationInterrupted)
}

// Agree answers the question with yes.
func (c *Consent) Agree() { c.code = model.WarnMigrationInterrupted }

// Send sends a request without the consent. If the server refuses it because of a migration, and the user has agreed or
// does so on the terminal, it sends it again with the consent.
func (c *Consent) Send(ctx context.Context, cli *kit.CLI, send func(interrupts bool) error) error {
	confirmation := access.Confirmation{
		Code:     model.WarnMigrationInterrupted,
		Field:    model.InterruptMigrationField,
		Question: "Interrupt it now?",
	}
	return confirmation.Send(ctx, cli, c.code, func(interrupts bool) error {
		if interrupts {
			c.Agree()
		}
		return send(interrupts)
	})
}
