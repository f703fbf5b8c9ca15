package access

import (
	"context"
	"errors"
	"strings"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/model"
)

// Confirmation describes a risk that the user must accept. The client sends its field only after the server has refused
// the request, because older servers do not know the field.
type Confirmation struct {
	Code     string // for --acknowledge
	Field    string // of the CONFLICT
	Question string
}

// Send sends a request without the confirmation. If the server asks for it, and the user has acknowledged its code or
// agrees on the terminal, it sends the request again with it.
func (c Confirmation) Send(ctx context.Context, cli *kit.CLI, acknowledged string, send func(bool) error) error {
	code := strings.ToUpper(strings.ReplaceAll(strings.TrimSpace(acknowledged), "-", "_"))
	if code != "" && code != c.Code {
		return exit.UsageError("--acknowledge: %s is not the code of a confirmation; use %s",
			output.Quote(acknowledged),
			c.Code)
	}
	err := send(false)
	refusal, isKnown := errors.AsType[*model.Error](err)
	if !isKnown || refusal.Code != model.Conflict || refusal.Field != c.Field {
		return err
	}
	if code == "" {
		agreed, failed := Confirm(ctx, cli, output.OneLine(refusal.Message)+"\n"+c.Question)
		if failed != nil {
			return failed
		}
		if !agreed {
			return err
		}
	}
	return send(true)
}
