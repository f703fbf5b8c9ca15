package state

import (
	"cmp"
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
)

const (
	byFreshName  = "fresh name"  // of the entries that are not STALE
	byStaleName  = "stale name"  // of the other entries
	bySilentName = "silent name" // of the silent services
	byFailedName = "failed name" // of the services outside apps that have a problem, with its severity
)

// EntryName is what a client of the discovery feed looks up: CLUSTER/PROTOCOL/SERVICE.
type EntryName string

func entryName(cluster, protocol, service string) EntryName {
	return EntryName(cluster + "/" + protocol + "/" + service)
}

// NameOfEntry returns the name of an entry.
func NameOfEntry(entry *model.Registration) EntryName {
	return entryName(entry.Cluster, entry.Protocol, entry.Service)
}

// NameOfSpec returns the name of an entry that a service asks for.
func NameOfSpec(service *model.Service, spec model.RegistrationSpec) EntryName {
	return entryName(spec.Cluster, spec.Protocol, cmp.Or(spec.Service, service.Name))
}

func freshName(entry *model.Entry) EntryName {
	if entry.Status == model.EntryStale {
		return ""
	}
	return NameOfEntry(&entry.Registration)
}

// FreshEntries walks the entries of a name that are not STALE, including manual and foreign ones.
func FreshEntries(v View, name EntryName) iter.Seq[*model.Entry] {
	return tableEntry.all(v, byFreshName, name)
}

func staleName(entry *model.Entry) EntryName {
	if entry.Status != model.EntryStale {
		return ""
	}
	return NameOfEntry(&entry.Registration)
}

// StaleEntries walks the STALE entries of a name.
func StaleEntries(v View, name EntryName) iter.Seq[*model.Entry] {
	return tableEntry.all(v, byStaleName, name)
}

func silentNames(service *model.Service) []string {
	if !IsSilent(service) || service.Gone() {
		return nil
	}
	return entryNames(service)
}

// entryNames returns the names of the entries that a service asks for, sorted and each once.
func entryNames(service *model.Service) (names []string) {
	for _, spec := range service.RegisterWhenStable {
		names = append(names, string(NameOfSpec(service, spec)))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// SilentServicesOf walks the silent services that ask for an entry with a name. It ignores the scope.
func SilentServicesOf(v View, name EntryName) iter.Seq[*model.Service] {
	return tableService.all(v, bySilentName, string(name))
}

func failedName(name EntryName, severity model.Severity) string {
	return string(severity) + " " + string(name)
}

func failedNames(service *model.Service) (keys []string) {
	severity := ServiceRecordVerdict(service).Severity
	if service.Replica != nil || service.Status != model.ServiceRunning || !severity.IsProblem() {
		return nil
	}
	for _, spec := range service.RegisterWhenStable {
		keys = append(keys, failedName(NameOfSpec(service, spec), severity))
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// FirstFailedService returns the oldest running service of a name whose checks give it a severity, or nil. It ignores
// replicas and the scope.
func FirstFailedService(v View, name EntryName, severity model.Severity) *model.Service {
	return tableService.get(v, byFailedName, failedName(name, severity))
}

// NextFailedService is FirstFailedService among the services that are newer than the one with an id.
func NextFailedService(v View, name EntryName, severity model.Severity, after model.ServiceID) *model.Service {
	return tableService.firstFrom(v, byFailedName, failedName(name, severity), string(sequenced(after))+"\x00")
}
