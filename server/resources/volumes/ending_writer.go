package volumes

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// WhyStillWritten names a program that is being removed, and still writes to the data of an instance that is to start.
// Where the instance takes turns, any ephemeral instance counts too. It returns "" if there is no such program. With a
// node, only the programs on that node count.
//
// Judge stops counting a writer when its removal is requested, so that its successor needs no consent. But a database
// may take long to exit, and its successor must not start before.
func WhyStillWritten(v View, node model.NodeUID, i *model.Instance) string {
	if len(i.Volumes) == 0 {
		return ""
	}
	whole := v.Unrestricted()
	for _, m := range i.Volumes {
		for other := range InstancesWritingTo(whole, m) {
			if other.ID == i.ID || other.NodeUID != cmp.Or(node, other.NodeUID) {
				continue
			}
			if writer := describeEndingWriter(whole, other); writer != "" {
				return fmt.Sprintf("%s is stopping, and still writes to %s", writer, m.Name+m.HostPath)
			}
			if other.Reserved && waitsFor(i, other, m) {
				return "another ephemeral instance writes to " + m.Name + m.HostPath
			}
		}
	}
	return ""
}

// waitsFor reports whether an instance, which may be nil, is not placed while another one writes to a mount's files.
func waitsFor(i, other *model.Instance, m model.VolumeMount) bool {
	return i != nil && other != nil && other.Ephemeral && slices.Contains(i.TakesTurnsAt, m.Name+m.HostPath)
}

// describeEndingWriter describes an instance that may still run although it or its app is being removed. It returns ""
// for any other. The text has no name, because a caller's key may not see the instance.
func describeEndingWriter(v View, i *model.Instance) string {
	// Nobody reports the end of a program on a silent node, so a wait for it would hold a recovery up.
	mayRun := i.Reserved && base.ValueOrZero(v.NodeByUID(i.NodeUID)).Status == model.Healthy
	app := AppOf(v, i)
	switch {
	case !mayRun:
	case app != nil && app.Desired == model.WantTerminated:
		return "a replica of a removed app"
	case i.AppPath == "" && i.Status == model.Terminating:
		return "a terminated instance"
	}
	return ""
}
