package inspect

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/health/explain"
)

func (f facts) ServerDiskShare() explain.DiskShare {
	if f.past != nil || !f.v.Scope.All() {
		return explain.DiskShare{}
	}
	disk := f.Disk()
	if f.Store.HangsFor() > 0 { // measuring the directory would hang too
		return explain.DiskShare{Path: disk.Path, Hangs: true}
	}
	return explain.DiskShare{Path: disk.Path, Own: f.Store.DataSize(), Used: disk.Size - disk.Free}
}

func (f facts) DiskShareOf(node *model.Node) (share explain.DiskShare) {
	usage := f.heartbeats.NodeUsage(node)
	if f.past != nil || !f.v.Scope.All() || usage == nil || usage.Hardware == nil {
		return share
	}
	share.Used = int64(usage.Hardware.DiskUsedMB) << 20
	for _, name := range node.Volumes {
		if size := f.volumes.VolumeSize(&model.Volume{Name: name, NodeUID: node.UID}); size != nil {
			share.Own += *size
		} else {
			share.IsPartial = true
		}
	}
	for instance := range f.v.InstancesOn(node.UID) {
		if usage := f.heartbeats.InstanceUsage(instance); usage != nil && usage.DiskMB != nil {
			share.Own += int64(*usage.DiskMB) << 20
		} else if instance.Status != model.Terminated {
			share.IsPartial = true
		}
	}
	return share
}

func (f facts) UnusedImages() explain.SpareData {
	if f.past != nil || !f.v.Scope.All() {
		return explain.SpareData{}
	}
	return explain.SpareData{Bytes: f.catalog.UnusedImageBytes(f.v)}
}

func (f facts) KeptVolumesOn(node *model.Node) explain.SpareData {
	if f.past != nil || !f.v.Scope.All() {
		return explain.SpareData{}
	}
	return f.volumes.SpareCopiesOn(f.v, node)
}
