package versions

import (
	"context"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// TestCopier is the backups.Copier of an area.
type TestCopier struct{ Area *Area }

// StartTestCopy orders a copy of some apps on the temporary volumes of a job. Its other volumes start empty.
func (c TestCopier) StartTestCopy(
	ctx context.Context, in model.CopyProjectInput, j *model.VolumeJob, apps []string,
) error {
	order := CopyOrder{
		CopyProjectInput: in,
		Purpose:          model.CopyForTestRestore,
		Owner:            j.ID,
		Backups:          map[string]string{},
		Borrowed:         map[string]string{},
		Only:             apps,
	}
	for _, o := range j.Volumes {
		order.Backups[o.Name], order.Borrowed[o.Name] = o.Backup, o.Temporary
	}
	v, plan := c.Area.core.View(), newCopyPlan(&model.ProjectCopy{CopyOf: strings.ToLower(in.Name), Only: apps})
	order.chooseVersion(v, plan)
	order.Version = plan.Copy.Version
	t, err := c.Area.originalTarget(v, plan.Copy)
	if err != nil {
		return err
	}
	for _, m := range t.members {
		for _, mount := range (state.User{App: m.asAppOf(t.Name), Release: m.restores}).Mounts() {
			if mount.Name != "" && order.Borrowed[mount.Name] == "" {
				order.Without = append(order.Without, mount.Name)
			}
		}
	}
	_, err = OrderCopy(model.WithPrincipal(ctx, model.Principal{Name: core.SystemActor.Name}), c.Area, order)
	return err
}

// RemoveCopy begins the removal of a copy, if it has this owner.
func (c TestCopier) RemoveCopy(ctx context.Context, name, owner string) error {
	return RemoveCopy(ctx, c.Area, name, owner)
}
