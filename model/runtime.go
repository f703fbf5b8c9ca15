package model

import "time"

// MaxStopGrace is the longest Runtime.StopGrace.
const MaxStopGrace = time.Hour

// Runtime has settings of a service or an app that its node applies. The struct travels whole from the input to the
// agent, and a change of any field replaces the replicas of an app.
//
// Every field is a pointer or a slice; nil means the default. The tag "feature" names the feature that an agent
// needs for the field. The tag "of" is "instance" for a field that applies only to a new instance.
type Runtime struct {
	// StopGrace is the time between the stop signal and the kill; nil: the agent's --stop-grace.
	StopGrace *time.Duration `json:"stopGrace,omitzero" feature:"stop-grace"`
	// Ports are the node ports of a service for which Publish is not enough.
	Ports []PortMapping `json:"ports,omitzero" feature:"port-lists"`
}

func (r Runtime) validate() error {
	if d := r.StopGrace; d != nil && (*d < 0 || *d > MaxStopGrace) {
		return InvalidField("runtime.stopGrace", "%s is not between 0s and %s", *d, MaxStopGrace)
	}
	return checkPorts("runtime.ports", r.Ports)
}

// StopGraceOr returns StopGrace, or fallback if it is not set.
func (r Runtime) StopGraceOr(fallback time.Duration) time.Duration {
	return valueOr(r.StopGrace, fallback)
}
