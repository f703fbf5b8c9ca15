package model

import (
	"cmp"
	"fmt"
	"hash/crc32"
)

// ReasonCode tells programs what the sentence of a reason says. A reason on which no decision depends has the empty
// code. Later versions add codes; docs/reference/codes.md describes them.
type ReasonCode string

// The codes of instances, services and conditions of nodes.
const (
	// BecauseExited: the program exited by itself; see `exitCode`.
	BecauseExited ReasonCode = "EXITED"
	// BecauseStopped: the program was stopped on request.
	BecauseStopped ReasonCode = "STOPPED"
	// BecauseKilledAfterGrace: the program was killed, because it did not exit after its stop signal.
	BecauseKilledAfterGrace ReasonCode = "KILLED_AFTER_GRACE"
	// BecauseStartFailed: the program could not be started.
	BecauseStartFailed ReasonCode = "START_FAILED"
	// BecauseOutOfMemory: the kernel killed the program for lack of memory.
	BecauseOutOfMemory ReasonCode = "OUT_OF_MEMORY"
	// BecauseNodeOutOfMemory: the node ran out of memory, although the instance stayed below its limit.
	BecauseNodeOutOfMemory ReasonCode = "NODE_OUT_OF_MEMORY"
	// BecauseNodeRestarted: the node was rebooted.
	BecauseNodeRestarted ReasonCode = "NODE_RESTARTED"
	// BecauseLeaseExpired: the server did not renew the lease of an exclusive replica.
	BecauseLeaseExpired ReasonCode = "LEASE_EXPIRED"
	// BecauseNoNodePort: the node cannot forward the service's port.
	BecauseNoNodePort ReasonCode = "NO_NODE_PORT"
	// BecauseCheckUnknown: a check of the service has had time to run, and its status is UNKNOWN.
	BecauseCheckUnknown ReasonCode = "CHECK_UNKNOWN"
	// BecauseNoSpace: a disk has too few free bytes. Subject: the directory.
	BecauseNoSpace ReasonCode = "NO_SPACE"
	// BecauseNoInodes: a disk has too few free inodes. Subject: the directory.
	BecauseNoInodes ReasonCode = "NO_INODES"
	// BecauseSpaceExhausted: a disk has no bytes left for the files of instances. Subject: the directory.
	BecauseSpaceExhausted ReasonCode = "SPACE_EXHAUSTED"
	// BecauseInodesExhausted: a disk has no inodes left for the files of instances. Subject: the directory.
	BecauseInodesExhausted ReasonCode = "INODES_EXHAUSTED"
)

// The codes of the life cycle of instances, and of the services that wait for them.
const (
	// BecauseBooting: systemd runs in the instance, and has not completed the boot.
	BecauseBooting ReasonCode = "BOOTING"
	// BecauseRebooted: the system in the instance has shut down for a reboot.
	BecauseRebooted ReasonCode = "REBOOTED"
	// BecauseLifetimeExpired: an ephemeral instance has reached its `maxLifetime`.
	BecauseLifetimeExpired ReasonCode = "LIFETIME_EXPIRED"
	// BecauseQueueTimeout: no node had capacity for an ephemeral instance within its `queueTimeout`.
	BecauseQueueTimeout ReasonCode = "QUEUE_TIMEOUT"
	// BecauseQueued: an ephemeral instance waits its turn: a healthy node can take it when others have ended.
	BecauseQueued ReasonCode = "QUEUED"
	// BecauseInstanceLost: an ephemeral instance was lost with its node, or the result of its command is unknown.
	BecauseInstanceLost ReasonCode = "INSTANCE_LOST"
	// BecauseMountsUnknown: the server was restored, and the instance's volumes may have changed since that backup.
	BecauseMountsUnknown ReasonCode = "MOUNTS_UNKNOWN"
	// BecauseInstanceBusy: the instance of the service is starting or shutting down.
	BecauseInstanceBusy ReasonCode = "INSTANCE_BUSY"
	// BecauseInstanceIdle: the instance of the service was stopped on request, or is in rescue mode.
	BecauseInstanceIdle ReasonCode = "INSTANCE_IDLE"
)

// The codes of apps, of refusals by nodes, and of instances that stay in a drain.
const (
	// BecauseNoRoom: no node accepts a replica. Subject: a cordoned node on which the replica would fit, if any.
	BecauseNoRoom ReasonCode = "NO_ROOM"
	// BecauseImageMissing: a node refuses an instance because it lacks the image. Subject: the image.
	BecauseImageMissing ReasonCode = "IMAGE_MISSING"
	// BecauseCordoned: the node accepts no new instances.
	BecauseCordoned ReasonCode = "CORDONED"
	// BecauseVolumeMissing: a healthy node lacks its volume; a disk may not be mounted. Subject: the volume.
	BecauseVolumeMissing ReasonCode = "VOLUME_MISSING"
	// BecauseVolumeLost: a volume is on no healthy node. Subject: the volume.
	BecauseVolumeLost ReasonCode = "VOLUME_LOST"
	// BecauseVolumeInUse: another instance has a volume that the image declares. Subject: that instance.
	BecauseVolumeInUse ReasonCode = "VOLUME_IN_USE"
	// BecauseVolumeReleasing: an instance that is being removed still has the volume. Subject: that instance.
	BecauseVolumeReleasing ReasonCode = "VOLUME_RELEASING"
	// BecauseVolumeOnNode: a volume keeps the app or job on a node that is being drained.
	BecauseVolumeOnNode ReasonCode = "VOLUME_ON_NODE"
	// BecauseFormerReplica: an instance outside of the app may be a previous replica. Subject: that instance.
	BecauseFormerReplica ReasonCode = "FORMER_REPLICA"
	// BecauseNodeLost: a replica on a silent node is not replaced until its app or project is recovered.
	BecauseNodeLost ReasonCode = "NODE_LOST"
	// BecausePinnedNodeLost: the only node on which the app may run is silent.
	BecausePinnedNodeLost ReasonCode = "PINNED_NODE_LOST"
	// BecauseReleaseFailed: the latest release has failed.
	BecauseReleaseFailed ReasonCode = "RELEASE_FAILED"
	// BecauseRouteFailed: a domain keeps its previous route, because the new one has not answered within the deadline.
	// Subject: the domain.
	BecauseRouteFailed ReasonCode = "ROUTE_FAILED"
	// BecauseMigrationOverdue: a migration still runs after the deadline. Subject: its instance.
	BecauseMigrationOverdue ReasonCode = "MIGRATION_OVERDUE"
	// BecauseSlowStart: a new replica may be migrating data, and gets more time than the deadline.
	BecauseSlowStart ReasonCode = "SLOW_START"
	// BecauseCrashing: a replica of a release that is being rolled out has crashed, and is started again.
	BecauseCrashing ReasonCode = "CRASHING"
	// BecauseUnavailable: a new replica answers its front page with status 503, and without Retry-After.
	BecauseUnavailable ReasonCode = "PAGE_UNAVAILABLE"
	// BecauseWatched: a new replica is healthy, and the rollout waits for `stableFor`.
	BecauseWatched ReasonCode = "WATCHED"
)

// The codes of failed volume jobs.
const (
	// BecauseDiskFull: the files of a volume job do not fit on its node.
	BecauseDiskFull ReasonCode = "DISK_FULL"
	// BecauseNodeReturned: a recovery was not needed, because the lost node has returned with its data.
	BecauseNodeReturned ReasonCode = "NODE_RETURNED"
	// BecauseTaskFailed: a step of a volume job has failed on its node for another reason than disk space.
	BecauseTaskFailed ReasonCode = "TASK_FAILED"
)

// LacksRoom reports whether no node accepts a replica.
func (c ReasonCode) LacksRoom() bool { return c == BecauseNoRoom || c == BecauseImageMissing }

// LacksMemory reports whether the kernel has killed a process for lack of memory.
func (c ReasonCode) LacksMemory() bool { return c == BecauseOutOfMemory || c == BecauseNodeOutOfMemory }

// AwaitsRecovery reports whether an app waits for a node or a disk, until it or its project is recovered.
func (c ReasonCode) AwaitsRecovery() bool {
	return c == BecauseVolumeMissing || c == BecauseVolumeLost || c == BecauseNodeLost
}

// Reason is a sentence for people, with its meaning for programs.
type Reason struct {
	Code    ReasonCode
	Subject string // the argument of the code, if it has one
	Text    string
	Output  string // the part of Text that a program has printed
}

// Reasonf returns a reason without a subject.
func Reasonf(code ReasonCode, format string, args ...any) Reason {
	return Reason{Code: code, Text: fmt.Sprintf(format, args...)}
}

// ReasonAbout returns a reason whose subject is the first operand of format.
func ReasonAbout(code ReasonCode, format, subject string, args ...any) Reason {
	return Reason{Code: code, Subject: subject, Text: fmt.Sprintf(format, append([]any{subject}, args...)...)}
}

// Prefixed returns the same reason as the end of a longer sentence.
func (r Reason) Prefixed(format string, args ...any) Reason {
	r.Text = fmt.Sprintf(format, args...) + r.Text
	return r
}

// StoredCode is the code of a reason, stored beside its sentence. It applies to that sentence only, so whoever writes
// another StatusReason need not clear it.
type StoredCode struct {
	Code    ReasonCode `json:"code,omitempty"`
	Subject string     `json:"subject,omitempty"`
	Sum     int64      `json:"sum"` // CRC-32 of the sentence
	Output  string     `json:"output,omitempty"`
}

func sumOf(text string) int64 { return int64(crc32.ChecksumIEEE([]byte(text))) }

func storeCode(r Reason) *StoredCode {
	if r.Text == "" {
		return nil
	}
	return &StoredCode{r.Code, r.Subject, sumOf(r.Text), r.Output}
}

// reason returns a sentence with its code. parse reads a sentence that was stored without one.
func (c *StoredCode) reason(text string, parse func(string) Reason) Reason {
	switch {
	case text == "":
		return Reason{}
	case c == nil || c.Sum != sumOf(text):
		return parse(text)
	}
	return Reason{c.Code, c.Subject, text, c.Output}
}

// Reason returns StatusReason with its code.
func (a *App) Reason() Reason { return a.StoredCode.reason(a.StatusReason, parseAppReason) }

// ReasonCode returns the code of StatusReason.
func (a *App) ReasonCode() ReasonCode { return a.Reason().Code }

// ReasonSubject returns the argument of ReasonCode.
func (a *App) ReasonSubject() string { return a.Reason().Subject }

// SetReason sets StatusReason, shortened to MaxReasonBytes, with its code. It changes nothing if the app has that
// reason.
func (a *App) SetReason(r Reason) {
	r.Text = Printable(r.Text, MaxReasonBytes)
	if r != a.Reason() {
		a.StatusReason, a.StoredCode = r.Text, storeCode(r)
	}
}

// ReasonCode returns the code of StatusReason, or BecauseMountsUnknown for as long as that keeps the instance down.
func (i *Instance) ReasonCode() ReasonCode {
	isDown := i.Status == Stopped || i.Status == Failed
	if isDown && i.HasUnknownMounts() {
		return BecauseMountsUnknown
	}
	return i.StoredCode.reason(i.StatusReason, parseProcessReason).Code
}

// SetReasonCode gives the present StatusReason a code.
func (i *Instance) SetReasonCode(code ReasonCode) {
	i.StoredCode = storeCode(Reason{Code: code, Text: i.StatusReason})
}

// ReasonCode returns the code of StatusReason, or that of HealthReason if the former is empty.
func (s *Service) ReasonCode() ReasonCode { return s.Reason().Code }

// SetReasonCode gives the present StatusReason a code, or HealthReason if the former is empty.
func (s *Service) SetReasonCode(code ReasonCode) {
	s.StoredCode = storeCode(Reason{Code: code, Text: cmp.Or(s.StatusReason, s.HealthReason)})
}

// Reason returns StatusReason with its code, or HealthReason if the former is empty.
func (s *Service) Reason() Reason {
	return s.StoredCode.reason(cmp.Or(s.StatusReason, s.HealthReason), parseProcessReason)
}

// SetReason sets StatusReason, shortened to MaxReasonBytes. If that is empty, the code is that of HealthReason.
func (s *Service) SetReason(r Reason) {
	s.StatusReason = Printable(r.Text, MaxReasonBytes)
	r.Text = cmp.Or(s.StatusReason, s.HealthReason)
	s.StoredCode = storeCode(r)
}

// Reason returns Message with its code.
func (c NodeCondition) Reason() Reason {
	return Reason{Code: c.ReasonCode, Subject: c.ReasonSubject, Text: c.Message}
}

// FailureCode returns the code of a failed job, also of one that an older server has ended, and "" for other jobs.
func (j *VolumeJob) FailureCode() ReasonCode {
	if j.Status != JobFailed {
		return ""
	}
	if j.ReasonCode != "" {
		return j.ReasonCode
	}
	return parseJobFailure(j.StatusReason)
}

// IsWithdrawn reports whether the job of a recovery has ended because the lost node returned in time.
func (j *VolumeJob) IsWithdrawn() bool { return j.FailureCode() == BecauseNodeReturned }

// reportedCode returns the code of an agent's report. It keeps unknown codes, because the agent can be newer, and drops
// malformed ones, which must not invalidate the whole report.
func reportedCode(code ReasonCode, text string) ReasonCode {
	if code != "" && CheckName("reasonCode", string(code)) != nil {
		code = ""
	}
	return ProcessReasonCode(code, text)
}
