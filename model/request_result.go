package model

// RequestResult has the objects that the first request with a requestId has changed, as they are now. It lacks those
// that are no longer retained.
type RequestResult struct {
	Instance    *Instance
	Service     *Service
	Apps        []*App
	VolumeJobs  []*VolumeJob
	Secret      *Secret
	Certificate *HostCertificate
	Key         *AccessKey
	Token       *JoinToken
	Revision    int64 // of the present state
}
