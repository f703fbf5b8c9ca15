package mounts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/model"
)

// The server adds a volume for each VOLUME of an image that none of the owner's mounts covers. It compares only paths,
// so a symbolic link can still lead both to one place, as with rows:/app/data, VOLUME /data and /app/data -> /data.
// The owner's mount then wins, and the added volume is left out. The exception keeps an app on the data that it last
// wrote: the added volume stays in front if it alone has files, or if both have and it was in front at the last start.

// temporaryName matches the names under which a test restore mounts the backups of all volumes.
var temporaryName = lazy.Regexp(`^muster-\w+-job-\d+-\d+$`)

// IsAddedForImage reports whether the server has added the n-th volume of a machine for a VOLUME of the image. The
// owner may mount a volume at that path too, so the name decides.
//
// In a test restore the name says nothing, but only the backup of an added volume has a position. A backup from an
// older agent has none, and so the paths decide between the two volumes, as they did for the app.
func IsAddedForImage(r machine.Record, n int) bool {
	volume, at := r.Spec.Volumes[n].Name, r.Spec.Volumes[n].Path
	if volume == "" || !slices.Contains(r.ImageVolumes, at) {
		return false
	}
	if temporaryName().MatchString(volume) {
		return readPosition(sourcesOnNode(r)(n)) != ""
	}
	spec := r.Spec
	owners := []string{spec.Hostname, spec.Project + "." + spec.Hostname}
	for end := range volume {
		prefix := volume[:end]
		// Migrations and one-off commands have other names, but the volumes of their app's first replica.
		isFirstReplica := spec.App == "" && strings.HasSuffix(prefix, "-1")
		if isFirstReplica || strings.EqualFold(prefix, owners[1]) { // spec.Project is in lower case
			owners = append(owners, prefix)
		}
	}
	return slices.ContainsFunc(owners, func(owner string) bool { return model.ImageVolume(owner, at) == volume })
}

// HiddenImageVolumes returns the added volumes that Resolve is going to leave out, and that need no files of the image.
// The other volumes have to be seeded.
func HiddenImageVolumes(state string, r machine.Record, image machine.Rootfs) (names []string) {
	p := planOnImage(state, image, r)
	if p.tree.placeMounts() != nil { // Resolve reports that
		return nil
	}
	for _, m := range p.tree.mounts {
		if owners := p.rivalOf(m); owners != nil && p.choosePosition(m, owners).isHidden {
			names = append(names, m.Volume)
		}
	}
	return names
}

// rivalOf returns the owner's volume or bind mount that an added volume would cover, as a whole or in part. It returns
// nil if there is none, or if the mount is no added volume.
func (p *Plan) rivalOf(added *Mount) *Mount {
	if !added.isForImage || added.failure != nil {
		return nil
	}
	for _, m := range slices.Backward(p.tree.mounts) {
		if m.isOwnersData() && m.Target == added.Target {
			return m
		}
	}
	if added.holder.isOwnersData() && added.holder.keepsWrites() {
		return added.holder
	}
	return nil
}

// choosePosition decides whether the app's data is in an added volume, or in the owner's mount.
func (p *Plan) choosePosition(added, owners *Mount) position {
	front, back := position{side: inFront}, position{side: notInFront, isHidden: true}
	if !p.hasOwnFiles(added, added.Target) {
		return back
	}
	if !p.hasOwnFiles(owners, added.Target) {
		return front
	}
	switch readPosition(added.Source) {
	case inFront:
		return front
	case notInFront:
		return back
	}
	return position{side: guessed, isHidden: !wasInFrontUnderOlderAgent(added, owners)}
}

// wasInFrontUnderOlderAgent has the rule of release 0.9.0: the inner mount is visible, or else the later path.
func wasInFrontUnderOlderAgent(added, owners *Mount) bool {
	return added.Target != owners.Target || comparePaths(added.Path, owners.Path) > 0
}

// preferOwnersMounts leaves out each added volume that competes with a mount of the owner, or else that mount.
func (p *Plan) preferOwnersMounts() error {
	for _, added := range p.Mounts() {
		owners := p.rivalOf(added)
		if owners == nil {
			continue
		}
		added.position = p.choosePosition(added, owners)
		p.reportHiddenRival(added, owners)
		if added.position.isHidden {
			p.tree.remove(added)
		} else if added.Target == owners.Target {
			p.tree.remove(owners)
		}
		if err := p.tree.placeMounts(); err != nil {
			return err
		}
	}
	return nil
}

// reportHiddenRival adds a problem if the mount that is hidden has files, or if the owner's mount is left out. The
// advice relies on the server, which adds no volume if the owner names the path of the VOLUME.
func (p *Plan) reportHiddenRival(added, owners *Mount) {
	place := fmt.Sprintf("mount %s at %s in place of %s", owners, added.Path, owners.Path)
	if below := owners.relative(added.Target); below != "" {
		place = fmt.Sprintf("also mount the directory %s of %s at %s", printable(below), owners, added.Path)
	}
	pair := fmt.Sprintf("%s at %s and %s, which muster has added for the image's VOLUME %s, both lead to %s",
		owners, owners.Path, added, added.Path, printable(added.Target))
	if added.position.side == guessed {
		pair += ". Both have files, and muster cannot tell which of them the app used last"
	}
	switch isHidden := added.position.isHidden; {
	case isHidden && p.hasOwnFiles(added, added.Target):
		p.report(model.MountHidden, fmt.Sprintf("%s. The app runs on %s, and the files in %s are hidden. "+
			"To run it on those, mount %[2]s at another path. If you don't need them, %[4]s",
			pair, owners, added, place))
	case !isHidden && p.hasOwnFiles(owners, added.Target):
		if added.Target == owners.Target {
			place += ". If you don't need them, remove that mount"
		}
		p.report(model.MountHidden, fmt.Sprintf("%s. The app runs on %s, and the files in %s are hidden. "+
			"To run it on those, %s", pair, added, owners, place))
	case !isHidden && added.Target == owners.Target:
		p.report(model.MountHidden, fmt.Sprintf("%s. The app runs on %s, because only that has files. To move them, "+
			"mount %s at another path, copy the files there, and then mount it at %s", pair, added, owners, added.Path))
	}
}
