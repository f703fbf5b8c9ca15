package model

import (
	"strings"
	"time"
)

const (
	// EphemeralLogTTL is the time for which a node keeps the log of an ephemeral instance that it has removed.
	EphemeralLogTTL = 5 * time.Minute
	// AttachWait is the time for which a node that is ready to launch an instance with Attach waits for its caller.
	AttachWait = time.Minute
	// longestLifetime limits LaunchInstanceInput.MaxLifetime.
	longestLifetime = 365 * 24 * time.Hour
)

// AwaitsResult reports whether an ephemeral instance is being terminated, and its node has not reported the end of its
// run yet. The node stops such an instance, and removes it only after the server has stored its exit code and output.
func (i *Instance) AwaitsResult() bool {
	return i.Ephemeral && i.Status == Terminating && i.EndedAt == nil
}

func (in *LaunchInstanceInput) validateEphemeral() error {
	if in.MaxLifetime != nil {
		if !in.Ephemeral {
			return InvalidField("maxLifetime", "only an ephemeral instance can have a lifetime; make it ephemeral")
		}
		if err := checkBetween("maxLifetime", *in.MaxLifetime, time.Second, longestLifetime); err != nil {
			return err
		}
	}
	const keepsNoRoot = "an ephemeral instance keeps no root file system; mount a volume for its data"
	switch {
	case in.Attach && !in.Ephemeral:
		return InvalidField("attach", "only an ephemeral instance can have a caller; make it ephemeral, or follow its log")
	case in.Attach && in.IfMissing:
		return InvalidField("ifMissing", "a caller can attach only to a new instance; leave it out")
	case !in.Ephemeral:
		return nil
	case in.Persistent:
		return InvalidField("persistent", keepsNoRoot)
	case in.RootVolume != "":
		return InvalidField("rootVolume", keepsNoRoot)
	}
	return checkEphemeralSettings(in.Protected, in.Restart, in.Hosts)
}

// ValidateForEphemeral returns INVALID for a change that an ephemeral instance cannot take.
func (in *UpdateInstanceInput) ValidateForEphemeral() error {
	return checkEphemeralSettings(valueOr(in.Protected, false), in.Restart, in.Hosts)
}

func checkEphemeralSettings(protected bool, restart RestartWhen, hosts []HostInput) error {
	if protected {
		return InvalidField("protected", "an ephemeral instance is terminated when it ends, so it cannot be protected")
	}
	if restart != "" && restart != RestartNever {
		return InvalidField("restart", "an ephemeral instance runs only once, so it cannot have a restart policy")
	}
	// The path may have a login that the rest of its domain lacks, and nobody could confirm that loss at the end.
	for _, host := range hosts {
		if _, path, _ := strings.Cut(strings.TrimPrefix(host.Host, "https://"), "/"); path != "" {
			return InvalidField("hosts", "%.80q has a path, whose requests would go to the owner of the domain when "+
				"the ephemeral instance ends; give the instance a domain of its own", host.Host)
		}
	}
	return nil
}
