package nodelink

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
)

// refusalLasts is the time for which reports are complete after a server has refused one that had only changes.
const refusalLasts = time.Minute

// knownReport describes a report that the server has accepted.
type knownReport struct {
	incarnation, sequence int64
	machines              map[string]knownMachine // by name
	refusedAt             time.Time
}

// Report sends the changes since the last accepted report. If the server refuses them, it sends the whole report.
func (l *Link) Report(
	in model.ReportInstancesInput, send func(model.ReportInstancesInput) ([]string, error),
) (remove []string, err error) {
	last := l.reported.Swap(nil) // after a failure, it is unknown what the server has
	assigned := l.assigned.Load()
	next, changes := last.compare(in, assigned != nil && assigned.allowsPartial)
	remove, err = send(*cmp.Or(changes, &in))
	if code := model.CodeOf(err); changes != nil && (code == model.Conflict || code == model.Invalid) {
		next.refusedAt = time.Now()
		remove, err = send(in)
	}
	if err == nil {
		l.reported.Store(next)
	}
	return remove, err
}

// compare describes a report, and returns its changes since last, or nil if it has to be sent whole. last may be nil.
func (last *knownReport) compare(
	in model.ReportInstancesInput, allowsPartial bool,
) (*knownReport, *model.ReportInstancesInput) {
	last = cmp.Or(last, &knownReport{})
	next := &knownReport{
		incarnation: in.Incarnation,
		machines:    make(map[string]knownMachine, len(in.Instances)),
		refusedAt:   last.refusedAt,
	}
	if in.Epoch == "" || in.Since != 0 { // the agent has no assignments yet, or finds the changes itself
		return next, nil
	}
	next.sequence = in.Sequence
	changes := in
	changes.Since = last.sequence
	changes.Instances = []model.InstanceReportInput{}
	for _, machine := range in.Instances {
		before, now := last.machines[machine.Machine], describeMachine(machine)
		next.machines[machine.Machine] = now
		if before.own == now.own && maps.Equal(before.services, now.services) {
			continue
		}
		if allowsPartial && now.hasAllServicesOf(before) {
			isUnchanged := func(s model.ServiceReportInput) bool { return before.services[s.ID] == now.services[s.ID] }
			if slices.ContainsFunc(machine.Services, isUnchanged) {
				machine.Services = slices.DeleteFunc(slices.Clone(machine.Services), isUnchanged)
				changes.Partial = append(changes.Partial, machine.Machine)
			}
		}
		changes.Instances = append(changes.Instances, machine)
	}
	for name := range last.machines {
		if _, exists := next.machines[name]; !exists {
			changes.Gone = append(changes.Gone, name)
		}
	}
	if last.sequence == 0 || last.incarnation != in.Incarnation || time.Since(last.refusedAt) < refusalLasts {
		return next, nil
	}
	return next, &changes
}

// knownMachine has the checksums of a reported machine.
type knownMachine struct {
	own      [sha256.Size]byte // without its services
	services map[model.ServiceID]knownService
}

// knownService keeps the record out of the checksum, because it is most of the text and is cheaper to compare.
type knownService struct {
	status [sha256.Size]byte
	record string
}

func describeMachine(machine model.InstanceReportInput) knownMachine {
	services := make(map[model.ServiceID]knownService, len(machine.Services))
	for _, service := range machine.Services {
		record := service.Record
		service.Record = ""
		services[service.ID] = knownService{checksum(&service), record}
	}
	machine.Epoch = "" // it changes with each assignment to the node
	machine.Services = nil
	return knownMachine{checksum(&machine), services}
}

func checksum(value any) [sha256.Size]byte {
	text, _ := json.Marshal(value) // if that fails, so does sending it
	return sha256.Sum256(text)
}

func (m knownMachine) hasAllServicesOf(other knownMachine) bool {
	for id := range other.services {
		if _, exists := m.services[id]; !exists {
			return false
		}
	}
	return true
}
