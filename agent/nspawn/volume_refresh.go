package nspawn

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/seedmark"
	"github.com/muster-cloud/muster/model"
)

func (d *Driver) seedMarkOf(volume string) string {
	return seedmark.FileOf(d.opts.StateDir, volume)
}

// refreshVolume is seed that first deletes the unchanged files of another image, if the machine asks for that. It marks
// each seed, because a one-off command may be the first to mount a volume.
func (d *Driver) refreshVolume(
	ctx context.Context, spec driver.Spec, v model.VolumeMount, b machine.Bind, seed func() error,
) error {
	volume, err := b.OpenRoot()
	if err != nil {
		return seed()
	}
	defer volume.Close()
	if v.Subpath != "" || v.Tmpfs != "" || spec.ImageDigest == "" {
		return seed()
	}
	mark := d.seedMarkOf(v.Name)
	if slices.Contains(spec.Runtime.RefreshVolumes, v.Name) && !d.hasOtherWriter(spec, v.Name) {
		if err := seedmark.ClearOutdated(ctx, mark, volume, spec.ImageDigest, machine.SeedPartial); err != nil {
			return err
		}
	}
	if isUnused, _ := machine.IsUnused(volume, "."); !isUnused || d.hasOtherWriter(spec, v.Name) {
		return seed()
	}
	if err := seed(); err != nil {
		return err
	}
	_ = seedmark.Write(ctx, mark, volume, spec.ImageDigest) // without a mark, the volume counts as written
	return nil
}

// hasOtherWriter reports whether another machine may write to a volume.
func (d *Driver) hasOtherWriter(spec driver.Spec, volume string) bool {
	writes := func(v model.VolumeMount) bool { return v.Name == volume && !v.ReadOnly }
	all, _, err := d.statuses()
	return err != nil || slices.ContainsFunc(all, func(m driver.Status) bool {
		return m.Spec.Machine != spec.Machine && m.State != driver.Exited &&
			(m.Damage != "" || slices.ContainsFunc(m.Spec.Volumes, writes))
	})
}
