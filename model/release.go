package model

import (
	"slices"
	"strconv"
	"time"
)

// Release is a numbered version of an app. What its replicas run never changes.
type Release struct {
	ID     string `gorm:"column:id;primaryKey" json:"id"` // see ReleaseID
	AppID  AppID  `gorm:"column:app_id" json:"appId"`
	Number int    `gorm:"column:number" json:"number"`
	// RestartOf is the release of which this one is a copy, made to replace its replicas; 0 for a deployment.
	RestartOf int `gorm:"column:restart_of" json:"restartOf"`

	// Spec describes the service of a replica, with the defaults of apps and of the image, and without Env.
	Spec         DeployServiceInput `gorm:"column:spec;serializer:json" json:"spec"`
	BeforeDeploy []string           `gorm:"column:before_deploy;serializer:json" json:"beforeDeploy"`
	EnvNames     []string           `gorm:"column:env_names;serializer:json" json:"envNames"`
	Exclusive    bool               `gorm:"column:exclusive" json:"exclusive"`
	OnePerNode   bool               `gorm:"column:one_per_node" json:"onePerNode"`
	// Confined is Instance.Confined of its replicas.
	Confined bool `gorm:"column:confined" json:"confined,omitempty"`
	// TemporaryVolumes lists the VOLUME paths of the image that stay on the disk of each replica.
	TemporaryVolumes []string `gorm:"column:temporary_volumes;serializer:json" json:"temporaryVolumes,omitempty"`
	// CPUReservation and MemReservationMB are 0 where the limit is reserved. See Reservation.
	CPUReservation   int `gorm:"column:cpu_reservation" json:"cpuReservation,omitempty"`
	MemReservationMB int `gorm:"column:mem_reservation_mb" json:"memReservationMb,omitempty"`
	// ImageDigest pins the image; empty for a local image of the nodes.
	ImageDigest string `gorm:"column:image_digest" json:"imageDigest"`
	// OCI describes the pinned image without its layers; nil for a file tree.
	OCI  *OCIImage `gorm:"column:oci;serializer:json" json:"-"`
	Boot bool      `gorm:"column:boot" json:"-"`
	// Settings are the settings as the user gave them, without Env. The next deployment starts from them.
	Settings AppSettings `gorm:"column:settings;serializer:json" json:"-"`
	// Env can contain secrets. It is sent only to nodes and is not in the change log.
	Env Map `gorm:"column:env;serializer:json" json:"-"`

	// Prepared reports that BeforeDeploy has succeeded or is not needed.
	Prepared     bool          `gorm:"column:prepared" json:"prepared"`
	Status       ReleaseStatus `gorm:"column:status" json:"status"`
	StatusReason string        `gorm:"column:status_reason" json:"statusReason"`
	// FailsFrontPage reports that the release was kept although it broke a front page, and that this page has not
	// recovered since. StatusReason shows it.
	FailsFrontPage bool `gorm:"column:fails_front_page" json:"failsFrontPage,omitempty"`
	// Output has the answers of the failed checks and the last log lines of the replica that failed; not in the change
	// log.
	Output    string    `gorm:"column:output" json:"-"`
	Actor     string    `gorm:"column:actor" json:"actor"`
	CreatedAt time.Time `gorm:"column:created_at;autoCreateTime:false" json:"createdAt"`
	// Revision is the revision of the last change.
	Revision int64 `gorm:"column:revision" json:"revision"`
	// ReasonOutput is the part of StatusReason that a program has printed.
	ReasonOutput string `gorm:"column:reason_output" json:"reasonOutput,omitempty"`
}

// TableName returns the name of the database table.
func (Release) TableName() string { return "releases" }

// ReleaseID returns the id of a release, such as app-1/3.
func ReleaseID(app AppID, number int) string { return string(app) + "/" + strconv.Itoa(number) }

// Clone returns a copy that may be modified. Its slices and maps are shared: replace them instead of changing them.
func (r *Release) Clone() *Release { return new(*r) }

// Image returns the pinned image, or nil for a local image of the nodes.
func (r *Release) Image() *Image {
	if r.ImageDigest == "" {
		return nil
	}
	return &Image{Name: r.Spec.Image, Digest: r.ImageDigest, OCI: r.OCI, Boot: r.Boot}
}

// OwnVolumes returns the paths at which each replica gets a separate volume, because the image declares them.
func (r *Release) OwnVolumes() []string {
	if r.OCI == nil {
		return nil
	}
	temporary := func(path string) bool { return slices.Contains(r.TemporaryVolumes, path) }
	durable := ImageConfig{Volumes: slices.DeleteFunc(slices.Clone(r.OCI.Config.Volumes), temporary)}
	return durable.Unmounted(slices.Concat(r.Spec.Volumes, r.Spec.Runtime.FileMountPoints()))
}

// SharedVolumes returns the names of the volumes whose mounts are acknowledged as shared.
func (r *Release) SharedVolumes() []string {
	names := []string{}
	for _, m := range r.Settings.Volumes {
		if m.Shared && m.Name != "" {
			names = append(names, m.Name)
		}
	}
	return names
}

// KeepsData reports whether replicas write to volumes, which two processes may not be able to use at the same time.
func (r *Release) KeepsData() bool {
	return len(r.OwnVolumes()) > 0 ||
		slices.ContainsFunc(r.Spec.Volumes, func(m VolumeMount) bool { return !m.ReadOnly })
}

// HasVolumes reports whether replicas mount named volumes.
func (r *Release) HasVolumes() bool {
	return len(r.OwnVolumes()) > 0 ||
		slices.ContainsFunc(r.Spec.Volumes, func(m VolumeMount) bool { return m.Name != "" })
}

// Tied reports whether data ties replicas to their node, so that they never move by themselves. The host directories of
// an exclusive app count as shared storage.
func (r *Release) Tied() bool { return r.HasVolumes() || r.KeepsData() && !r.Exclusive }

// Leased reports whether replicas hold a lease: they are exclusive, and could be replaced on another node.
func (r *Release) Leased() bool { return r.Exclusive && !r.Tied() && r.Spec.NodeID == nil }

// ReleaseStatus is the status of a release.
type ReleaseStatus string

// The statuses of a release.
const (
	ReleaseRollingOut ReleaseStatus = "ROLLING_OUT"
	ReleaseCurrent    ReleaseStatus = "CURRENT"
	ReleaseReplaced   ReleaseStatus = "REPLACED"   // it was CURRENT before
	ReleaseSuperseded ReleaseStatus = "SUPERSEDED" // another rollout began before its own completed
	ReleaseFailed     ReleaseStatus = "FAILED"
)
