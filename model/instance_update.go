package model

import (
	"cmp"
	"slices"
	"time"
)

// UpdateInstanceInput has changes of an instance. A field with its zero value changes nothing.
type UpdateInstanceInput struct {
	ID           InstanceID     `json:"id"` // or its name
	Type         InstanceType   `json:"type,omitempty"`
	CPULimit     int            `json:"cpuLimit,omitempty"`   // percent of one core; replaces that of Type
	MemLimitMB   int            `json:"memLimitMb,omitempty"` // replaces that of Type
	SetLabels    Map            `json:"setLabels,omitempty"`
	RemoveLabels []string       `json:"removeLabels,omitempty"`
	Restart      RestartWhen    `json:"restart,omitempty"`
	StopGrace    *time.Duration `json:"stopGrace,omitempty"`
	Protected    *bool          `json:"protected,omitempty"`
	Nesting      *bool          `json:"nesting,omitempty"`     // applies at the next start
	Hosts        []HostInput    `json:"hosts,omitempty"`       // the domains to add or change
	RemoveHosts  []string       `json:"removeHosts,omitempty"` // NAME[/PATH]

	// UserNamespace adds or removes the user namespace of a stopped instance. False also sets Instance.KeepsSysAdmin.
	UserNamespace *bool `json:"userNamespace,omitempty"`

	Volumes       []VolumeMount `json:"volumes,omitempty"`       // to attach
	RemoveVolumes []string      `json:"removeVolumes,omitempty"` // to detach, by volume name, path or path on the node

	// IfVersion, unless empty, must be the settingsVersion of the instance.
	IfVersion string `json:"ifVersion,omitempty"`

	Acknowledge []string `json:"acknowledge,omitempty"`
}

// Validate refuses invalid settings.
func (in *UpdateInstanceInput) Validate() error {
	if err := checkLabelEdits(in.SetLabels, in.RemoveLabels); err != nil {
		return err
	}
	size := LaunchInstanceInput{Type: cmp.Or(in.Type, Nano), CPULimit: in.CPULimit, MemLimitMB: in.MemLimitMB}
	return first(size.validateSize(), checkLifeCycle(in.Restart, in.StopGrace),
		CheckVolumeMounts("volumes", in.Volumes), checkRemovedMounts(in.RemoveVolumes))
}

func checkLabelEdits(set Map, remove []string) error {
	for _, name := range remove {
		if _, isSet := set[name]; isSet {
			return InvalidField("removeLabels", "the label %.80q is also being set; do one or the other", name)
		}
	}
	return CheckMap("setLabels", set)
}

func checkRemovedMounts(removed []string) error {
	if len(removed) > MaxVolumeMounts {
		return InvalidField("removeVolumes", "there are %d, at most %d are allowed", len(removed), MaxVolumeMounts)
	}
	if slices.Contains(removed, "") {
		return InvalidField("removeVolumes", "give the name or the path of a volume")
	}
	return nil
}

// Restart returns the restart policy of the instance.
func (i *Instance) Restart() RestartWhen { return cmp.Or(i.RestartWhen, RestartNever) }

func checkLifeCycle(restart RestartWhen, stopGrace *time.Duration) error {
	switch restart {
	case "", RestartNever, RestartOnFailure, RestartAlways:
	default:
		return InvalidField("restart", "%.80q is not a restart policy; use NEVER, ON_FAILURE or ALWAYS", restart)
	}
	return checkBetween("stopGrace", valueOr(stopGrace, 0), 0, MaxStopGrace)
}
