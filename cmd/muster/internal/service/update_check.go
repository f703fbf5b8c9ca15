package service

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

// applyCheckFlags completes the checks of an update from the stored service, or asks before it replaces stored
// checks. before is nil if the service could not be read, and unread is then the reason.
func (u *serviceUpdate) applyCheckFlags(ctx context.Context, cli *kit.CLI, before *client.Service, unread error) error {
	if len(u.checkFlags) == 0 {
		return nil
	}
	if slices.ContainsFunc(u.input.Checks, spec.LacksKind) {
		return u.editChecks(before, unread)
	}
	if before == nil {
		return nil
	}
	return u.confirmReplacedChecks(ctx, cli, before)
}

func (u *serviceUpdate) editChecks(before *client.Service, unread error) (err error) {
	if model.CodeOf(unread) == model.Forbidden {
		return model.Errorf(model.Forbidden, "this key cannot read the checks of %s, so it cannot change single keys: "+
			"give the whole check, with its kind", u.input.ID)
	}
	if unread != nil {
		return unread
	}
	u.input.ID = before.ID // the name could belong to another service by now
	u.input.Checks, err = spec.EditChecks(before.Checks, u.checkFlags)
	return err
}

// confirmReplacedChecks prints the stored checks that a new list doesn't repeat, and asks. A check that has
// lost its path or keyword could pass although the service is down.
func (u *serviceUpdate) confirmReplacedChecks(ctx context.Context, cli *kit.CLI, before *client.Service) error {
	if before.Replica != nil || !before.Announced { // the server refuses the update, and says why
		return nil
	}
	replaced := slices.DeleteFunc(slices.Clone(before.Checks), func(stored model.Check) bool {
		return slices.ContainsFunc(u.input.Checks, func(check model.Check) bool { return spec.IsSameCheck(stored, check) })
	})
	if len(replaced) == 0 {
		return nil
	}
	for _, check := range replaced {
		cli.Notify("warning: this update replaces the check %s", spec.FormatCheck(check))
	}
	if isUpgradeOfPortCheck(before.Checks, u.input.Checks) {
		return nil
	}
	cli.Notify("a --check with a kind replaces all checks; without a kind, it changes only the keys that you give")
	return consent.RequireYes(ctx, cli, u.yes, "Continue?")
}

// isUpgradeOfPortCheck reports whether one HTTP check takes the place of the only check, which is of the kind TCP.
func isUpgradeOfPortCheck(stored, wanted []model.Check) bool {
	return len(stored) == 1 && len(wanted) == 1 && stored[0].Kind == model.TCPCheck && wanted[0].Kind == model.HTTPCheck
}

// noteRenamedCheck says that an edit has renamed a check, because reports to a TTL check use its name.
func (u *serviceUpdate) noteRenamedCheck(cli *kit.CLI, before, after *client.Service) {
	if len(u.checkFlags) == 0 || len(before.Checks) != 1 || len(after.Checks) != 1 {
		return
	}
	previous, check := before.Checks[0], after.Checks[0]
	if previous.Kind == check.Kind && previous.Name != check.Name {
		cli.Notify("renamed the check %s to %s", previous.Name, check.Name)
	}
}
