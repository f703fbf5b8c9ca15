package volume

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// predecessorConsent says whether an instance may get the backup of an earlier one without a question.
type predecessorConsent struct{ isGiven bool }

func (p *predecessorConsent) declare(c *cobra.Command) {
	c.Flags().BoolVarP(&p.isGiven, "yes", "y", false, "do not ask before restoring the backup of an earlier instance")
}

// send orders a restore. It asks first if the server finds that the backup is of an earlier instance.
func (p *predecessorConsent) send(ctx context.Context, cli *kit.CLI, order func(ifSameInstance bool) error) error {
	if p.isGiven {
		return order(false)
	}
	err := order(true)
	refusal, isKnown := errors.AsType[*model.Error](err)
	if !isKnown || refusal.Code != model.Conflict || refusal.Field != model.IfSameInstanceField {
		return err
	}
	cli.Notify("warning: %s", output.OneLine(refusal.Message))
	if err := consent.RequireYes(ctx, cli, false, "Restore it?"); err != nil {
		return err
	}
	p.isGiven = true
	return order(false)
}
