package consent

import (
	"context"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// RequireYes returns CONFLICT unless yes is set, which is the flag --yes, or the user agrees on the terminal. The
// caller has printed the effect that the question is about.
func RequireYes(ctx context.Context, cli *kit.CLI, yes bool, question string) error {
	if yes {
		return nil
	}
	if !output.IsTerminal(cli.Std.In) {
		return model.Errorf(model.Conflict, "nothing has changed; to continue anyway, add --yes")
	}
	return Require(ctx, cli, question, model.Errorf(model.Conflict, "nothing has changed"))
}

// Require asks a question on the terminal, and returns refusal unless the user agrees.
func Require(ctx context.Context, cli *kit.CLI, question string, refusal error) error {
	if agreed, err := cli.Confirm(ctx, question); err != nil || agreed {
		return err
	}
	return refusal
}
