package model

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
