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
	// MountFiles lists files and directories from the server to mount.
	MountFiles []FileMount `json:"mountFiles,omitzero" feature:"mounted-files" of:"instance"`
	// Secrets lists files to mount from memory.
	Secrets []SecretMount `json:"secrets,omitzero" feature:"secrets" of:"instance"`
	// NamedSecrets lists secrets of the cluster to mount from memory.
	NamedSecrets []NamedSecret `json:"namedSecrets,omitzero" feature:"named-secrets" of:"instance"`
	// SecretEnv lists variables whose values are secrets of the cluster.
	SecretEnv []SecretVariable `json:"secretEnv,omitzero" feature:"named-secrets" of:"instance"`
	// VolumeFills lists files to copy into volumes that the instance mounts.
	VolumeFills []VolumeFill `json:"volumeFills,omitzero" feature:"volume-fills" of:"instance"`
	// Init says whether muster-init is process 1. If false, the program is. The default is true, except for images
	// with s6-overlay.
	Init *bool `json:"init,omitzero" feature:"container-settings" of:"instance"`
	// ReadOnly says whether the root file system is read-only.
	ReadOnly *bool `json:"readOnly,omitzero" feature:"container-settings" of:"instance"`
	// Tmpfs lists file systems in memory, as PATH[:OPTION,...].
	Tmpfs []string `json:"tmpfs,omitzero" feature:"container-settings" of:"instance"`
	// ShmSizeMB is the size of /dev/shm in MiB. The default is half of the memory.
	ShmSizeMB *int `json:"shmSizeMb,omitzero" feature:"container-settings" of:"instance"`
	// Devices lists devices of the node, as HOST_PATH[:PATH]. Its agent has to allow the host path.
	Devices []string `json:"devices,omitzero" feature:"container-settings" of:"instance"`
	// CapDrop lists default capabilities to drop, or ALL. Added capabilities remain.
	CapDrop []string `json:"capDrop,omitzero" feature:"container-settings" of:"instance"`
	// NoNewPrivileges says whether set-user-id bits and file capabilities are ignored.
	NoNewPrivileges *bool `json:"noNewPrivileges,omitzero" feature:"container-settings" of:"instance"`
	// GroupAdd lists additional groups of the user, by name or number.
	GroupAdd []string `json:"groupAdd,omitzero" feature:"container-settings" of:"instance"`
	// PidsLimit is the limit of processes and threads, from 8 to 1000000. The default is 4096.
	PidsLimit *int `json:"pidsLimit,omitzero" feature:"container-settings" of:"instance"`
	// Ulimits lists resource limits, as NAME=SOFT[:HARD]; -1 means no limit.
	Ulimits []string `json:"ulimits,omitzero" feature:"container-settings" of:"instance"`
	// Sysctls lists kernel parameters that an instance has for itself, as NAME=VALUE.
	Sysctls []string `json:"sysctls,omitzero" feature:"container-settings" of:"instance"`
	// TTY says whether the program runs on a terminal.
	TTY *bool `json:"tty,omitzero" feature:"container-settings" of:"instance"`
	// Hostname is the host name. The default is the name of the instance.
	Hostname *string `json:"hostname,omitzero" feature:"container-settings" of:"instance"`
	// ExtraHosts lists lines for /etc/hosts, as NAME:ADDRESS. The address host-gateway stands for the node.
	ExtraHosts []string `json:"extraHosts,omitzero" feature:"container-settings" of:"instance"`
	// DNS lists addresses of name servers, in place of the node's.
	DNS []string `json:"dns,omitzero" feature:"container-settings" of:"instance"`
	// DNSSearch lists search domains, in place of the node's.
	DNSSearch []string `json:"dnsSearch,omitzero" feature:"container-settings" of:"instance"`
	// DNSOptions lists options of /etc/resolv.conf, in place of the node's.
	DNSOptions []string `json:"dnsOptions,omitzero" feature:"container-settings" of:"instance"`
	// Aliases lists further names within the project.
	Aliases []string `json:"aliases,omitzero" feature:"names"`
	// Networks lists the networks of the project to join. The default is DefaultNetwork.
	Networks []string `json:"networks,omitzero" feature:"filter" of:"instance"`
	// Internal says whether connections from the instance to addresses outside of the cluster are refused.
	Internal *bool `json:"internal,omitzero" feature:"internal-networks" of:"instance"`
	// Ports are the node ports of a service for which Publish is not enough.
	Ports []PortMapping `json:"ports,omitzero" feature:"port-lists"`
	// PostStart lists commands that run after a requested start of the program. If one fails, so does the service.
	PostStart []Hook `json:"postStart,omitzero" feature:"hooks"`
	// PreStop lists commands that run before a requested stop of the program.
	PreStop []Hook `json:"preStop,omitzero" feature:"hooks"`
	// UnsetEnv lists variables of the image or of the service that the program does not get.
	UnsetEnv []string `json:"unsetEnv,omitzero" feature:"unset-env" of:"instance"`
	// RefreshVolumes lists volumes that get the files of a new image, if nothing has changed those of the former one.
	RefreshVolumes []string `json:"refreshVolumes,omitzero" feature:"refresh-volumes" of:"instance"`
	// UserNamespace says whether the users of the instance, including root, are unprivileged users on the node.
	UserNamespace *bool `json:"userNamespace,omitzero" feature:"user-namespace" of:"instance"`
}

func (r Runtime) validate() error {
	return first(checkBetween("runtime.stopGrace", r.StopGraceOr(0), 0, MaxStopGrace),
		r.validateValues(), r.validateLists(), checkPorts("runtime.ports", r.Ports),
		checkHooks("runtime.postStart", r.PostStart), checkHooks("runtime.preStop", r.PreStop))
}

// StopGraceOr returns StopGrace, or fallback if it is not set.
func (r Runtime) StopGraceOr(fallback time.Duration) time.Duration {
	return valueOr(r.StopGrace, fallback)
}
