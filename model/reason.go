package model

import (
	"cmp"
	"fmt"
	"hash/crc32"
)

// ReasonCode tells programs what the sentence of a reason says. A reason on which no decision depends has the empty
// code. Later versions add codes; docs/reference/reasons.md describes them.
type ReasonCode string

// The codes of instances, services and conditions of nodes.
const (
	BecauseExited           ReasonCode = "EXITED"
	BecauseStopped          ReasonCode = "STOPPED"
	BecauseKilledAfterGrace ReasonCode = "KILLED_AFTER_GRACE"
	BecauseStartFailed      ReasonCode = "START_FAILED"
	BecauseOutOfMemory      ReasonCode = "OUT_OF_MEMORY"
	BecauseNodeOutOfMemory  ReasonCode = "NODE_OUT_OF_MEMORY"
	BecauseNodeRestarted    ReasonCode = "NODE_RESTARTED"
	BecauseLeaseExpired     ReasonCode = "LEASE_EXPIRED"
	BecauseNoNodePort       ReasonCode = "NO_NODE_PORT"
	BecauseNoSpace          ReasonCode = "NO_SPACE"  // subject: the directory
	BecauseNoInodes         ReasonCode = "NO_INODES" // subject: the directory
)

// The codes of the life cycle of instances, and of the services that wait for them.
const (
	// BecauseBooting: systemd runs in the instance, and has not completed the boot.
	BecauseBooting ReasonCode = "BOOTING"
	// BecauseRebooted: the system in the instance has shut down for a reboot.
	BecauseRebooted ReasonCode = "REBOOTED"
	// BecauseInstanceBusy: the instance of the service is starting or shutting down.
	BecauseInstanceBusy ReasonCode = "INSTANCE_BUSY"
	// BecauseInstanceIdle: the instance of the service was stopped on request, or is in rescue mode.
	BecauseInstanceIdle ReasonCode = "INSTANCE_IDLE"
)

// The codes of apps, of refusals by nodes, and of instances that stay in a drain.
const (
	BecauseNoRoom           ReasonCode = "NO_ROOM"       // subject: a node that only its cordon excludes, if any
	BecauseImageMissing     ReasonCode = "IMAGE_MISSING" // subject: the image
	BecauseCordoned         ReasonCode = "CORDONED"
	BecauseVolumeMissing    ReasonCode = "VOLUME_MISSING"   // subject: the volume
	BecauseVolumeLost       ReasonCode = "VOLUME_LOST"      // subject: the volume
	BecauseVolumeInUse      ReasonCode = "VOLUME_IN_USE"    // subject: the instance
	BecauseVolumeReleasing  ReasonCode = "VOLUME_RELEASING" // subject: the instance
	BecauseVolumeOnNode     ReasonCode = "VOLUME_ON_NODE"
	BecauseFormerReplica    ReasonCode = "FORMER_REPLICA" // subject: the instance
	BecauseNodeLost         ReasonCode = "NODE_LOST"
	BecausePinnedNodeLost   ReasonCode = "PINNED_NODE_LOST"
	BecauseReleaseFailed    ReasonCode = "RELEASE_FAILED"
	BecauseMigrationOverdue ReasonCode = "MIGRATION_OVERDUE"
	BecauseSlowStart        ReasonCode = "SLOW_START"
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

// ReasonCode returns the code of StatusReason.
func (i *Instance) ReasonCode() ReasonCode {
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

// reportedCode returns the code of an agent's report. It keeps unknown codes, because the agent can be newer, and drops
// malformed ones, which must not invalidate the whole report.
func reportedCode(code ReasonCode, text string) ReasonCode {
	if code != "" && CheckName("reasonCode", string(code)) != nil {
		code = ""
	}
	return ProcessReasonCode(code, text)
}
