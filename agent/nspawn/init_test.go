package nspawn_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/model"
)

// TestInit_CannotBeReplaced mounts a volume at a link of the image, which leads to a path that muster-init relies on.
// The link comes after /run in the alphabet, and so in the order of mounts.
func TestInit_CannotBeReplaced(t *testing.T) {
	const volume = `printf '#!/bin/sh\necho the volume ran\n' | install -D /dev/stdin muster-init/muster-init`
	for _, c := range []struct{ name, target, subpath string }{
		{"its directory", "/run/muster-init", "muster-init"},
		{"its program", "/run/muster-init/muster-init", "muster-init/muster-init"},
		{"its policy", "/run/muster-init/policy", "muster-init/muster-init"},
		{"run", "/run", ""},
		{"proc", "/proc", ""},
		{"root", "/", ""},
		{"dev", "/dev", ""},
		{"the source of masks", "/dev/null", "muster-init/muster-init"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := volumeHost(t, "true", volume)
			d := h.open()
			defer remove(t, d)
			spec := h.containerSpec(t, "a", ocitest.Layer(t, ocitest.Symlink("volume", c.target)))
			spec.Volumes = []model.VolumeMount{{Name: "data", Path: "/volume", Subpath: c.subpath}}
			m, err := d.Launch(t.Context(), spec)
			noError(t, err)
			log := h.console(spec.Machine)
			wasUsed := strings.Contains(log, "the volume ran") || strings.Contains(log, "muster-init: filter")
			if m.State != driver.Exited || wasUsed {
				t.Errorf("state = %s, log = %q; want a failed launch that uses nothing of the volume", m.State, log)
			}
		})
	}
}
