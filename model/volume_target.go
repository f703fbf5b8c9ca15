package model

import (
	"time"
)

// VolumeBackupTarget says where the server writes the backups of volumes.
type VolumeBackupTarget struct {
	Place          string `json:"place"`  // a directory or an s3:// URL; empty for none
	ByFlag         bool   `json:"byFlag"` // --volume-backup-to has set it
	HasCredentials bool   `json:"hasCredentials"`
	HasKey         bool   `json:"hasKey"`
}

// SetVolumeBackupTargetInput is a place for the backups of volumes, with the credentials for a bucket.
type SetVolumeBackupTargetInput struct {
	Place           string `json:"place"`
	AccessKeyID     string `json:"accessKeyId"`
	SecretAccessKey string `json:"secretAccessKey"`
}

// VolumeBackupPlace describes what the place for the backups of volumes contains.
type VolumeBackupPlace struct {
	Lines []VolumeBackupLine `json:"lines"` // oldest first
}

// VolumeBackupLine has the backups that a server has made. Each new or restored server begins one.
type VolumeBackupLine struct {
	ID        string     `json:"id"`
	Cluster   string     `json:"cluster"`   // its uid; empty: unknown
	Own       bool       `json:"own"`       // this server writes to it
	Ancestor  bool       `json:"ancestor"`  // this server was restored from it
	Directory string     `json:"directory"` // with a restic repository for each volume
	WrittenAt *time.Time `json:"writtenAt"` // nil: unknown
	Volumes   []string   `json:"volumes"`
}
