package registry

import (
	"github.com/muster-cloud/muster/model"
)

// setVolumeSizes keeps the sizes from a node's report. They are not stored, so a volume that grows causes no write.
func (b *beats) setVolumeSizes(uid model.NodeUID, directories []model.VolumeDirectory) {
	one := b.make(uid)
	one.mu.Lock()
	defer one.mu.Unlock()
	one.volumes = directories
}

// VolumeSize returns the disk usage of a volume in bytes, or nil if its node has not reported it.
func (r *Registry) VolumeSize(o *model.Volume) *int64 {
	if r.past != nil {
		return nil
	}
	one := r.beats.of(o.NodeUID)
	if one == nil {
		return nil
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	for _, d := range one.volumes {
		if d.Name == o.Name {
			return d.Size
		}
	}
	return nil
}
