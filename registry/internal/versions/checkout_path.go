package versions

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/volumefill"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/projects"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// nodePatience limits the time for which a plan waits for the node of another project.
const nodePatience = 5 * time.Second

func volumeOfPath(binds []model.Bind, source string) string {
	if k := slices.IndexFunc(binds, func(b model.Bind) bool { return b.Source == source }); k >= 0 {
		return binds[k].Volume
	}
	return ""
}

// comparePaths warns of the local paths of a target that other projects have copied too.
func (r *Area) comparePaths(ctx context.Context, t *target) {
	if len(t.Checkout.Paths) == 0 {
		return
	}
	for _, other := range core.Projects.From(r.core.View(), "") {
		if other.Applied == nil || strings.EqualFold(other.Name, t.Name) {
			continue
		}
		for _, theirs := range checkoutOf(*other.Applied).Paths {
			for _, ours := range t.Checkout.Paths {
				r.comparePath(ctx, t, other, ours, theirs)
			}
		}
	}
}

func (r *Area) comparePath(ctx context.Context, t *target, other *model.Project, ours, theirs model.CheckoutPath) {
	removed := other.Applied.Status == model.ProjectRemoved || other.Applied.Status == model.ProjectRemoving
	overlaps := ours.Location != "" && theirs.Location != "" &&
		(model.Within(ours.Location, theirs.Location) || model.Within(theirs.Location, ours.Location))
	same := ours.Fingerprint != "" && (ours.Identity == theirs.Identity || removed && ours.Fingerprint == theirs.Fingerprint)
	if !overlaps && !same {
		return
	}
	v := r.core.View()
	volume, former := volumeOfPath(t.Binds, ours.Source), volumeOfPath(other.Applied.Binds, theirs.Source)
	switch {
	case overlaps && !removed:
		t.warnings = append(t.warnings, model.Warning{
			Code: model.WarnPathNotShared,
			Message: fmt.Sprintf("project %s has its own copy of %s, in the volume %s, so neither project sees what "+
				"the other writes", other.Name, ours.Source, former),
			Avoid:       "mount one external volume or one absolute path of the node in both",
			Acknowledge: "do nothing",
		})
	case same && !volumes.Exists(v, volume) && volumes.Exists(v, former) && r.mayBeWritten(ctx, former):
		t.warnings = append(t.warnings, model.Warning{
			Code: model.WarnDirectoryRenamed,
			Message: fmt.Sprintf("%s was copied for project %s before, whose volume %s has newer data; %s would "+
				"start without that", ours.Source, other.Name, former, t.Name),
			Avoid:       fmt.Sprintf("run muster up -p %s, or add name: %[1]s to the Compose file", other.Name),
			Acknowledge: "do nothing",
		})
	}
}

func (r *Area) mayBeWritten(ctx context.Context, volume string) bool {
	ctx, cancel := context.WithTimeout(ctx, nodePatience)
	defer cancel()
	written, err := volumefill.IsWritten(ctx, r.uses.AgentCalls, volume)
	return written || err != nil
}

// warnOfFills names the files of local paths that a rollback sets aside or leaves.
func (r *Area) warnOfFills(ctx context.Context, v View, t *target) {
	var from, to []model.VolumeFill
	for _, a := range projects.MembersOf(v, t.Name) {
		from = append(from, cmp.Or(lastRelease(v, a), &model.Release{}).Spec.Runtime.VolumeFills...)
	}
	for _, m := range t.members {
		to = append(to, m.restores.Spec.Runtime.VolumeFills...)
	}
	t.warnings = append(t.warnings, r.uses.AgentCalls.WarnOfFills(ctx, from, to)...)
}
