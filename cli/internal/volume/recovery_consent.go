package volume

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/access"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// RecoveryConsent says whether the user has agreed to give up a silent node that still serves.
type RecoveryConsent struct{ code string }

// Declare adds --acknowledge to a command.
func (r *RecoveryConsent) Declare(c *cobra.Command) {
	c.Flags().StringVar(&r.code, "acknowledge", "",
		"continue although the lost node still serves, if `CODE` is "+model.WarnAppStillServes)
}

// Send sends a request, and repeats it with the consent if the server asks for that and the user agrees.
func (r *RecoveryConsent) Send(ctx context.Context, cli *kit.CLI, send func(evenIfServing bool) error) error {
	confirmation := access.Confirmation{
		Code:     model.WarnAppStillServes,
		Field:    model.EvenIfServingField,
		Question: "Make a second copy?",
	}
	return confirmation.Send(ctx, cli, r.code, send)
}
