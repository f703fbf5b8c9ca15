package check

import (
	"context"
	"errors"
	"slices"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// awaitSecrets returns a check with the values of its secrets. While one is missing, the check keeps its result.
// False: ctx has ended.
func (c *Checker) awaitSecrets(ctx context.Context, s *state) (model.Check, bool) {
	for {
		filled, err := c.fillSecrets(ctx, s.check)
		if err == nil {
			return filled, true
		}
		c.setOutput(s, "it cannot run: "+err.Error())
		if !delay.Sleep(ctx, min(s.check.Interval, startInterval)) {
			return filled, false
		}
	}
}

func (c *Checker) fillSecrets(ctx context.Context, check model.Check) (_ model.Check, err error) {
	check.Headers = slices.Clone(check.Headers)
	for k, header := range check.Headers {
		if header.Secret == "" {
			continue
		}
		if c.o.Secret == nil {
			return check, errors.New("secrets are not available here")
		}
		if check.Headers[k].Value, err = c.o.Secret(ctx, header.Secret); err != nil {
			return check, err
		}
	}
	return check, nil
}
