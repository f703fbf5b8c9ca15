package traffic

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// feedUse is what a service or an entry contributes to a name that instances resolve.
type feedUse struct {
	name, key string
	kind      useKind
	record    directory.FeedRecord
}

type useKind int

const (
	externalMember  useKind = iota // an external service in any state, without a record
	displacedMember                // the same for one whose default entry an app has taken
	manualEntry
	freshEntry // also of a healthy displaced service, which the feed lacks
	staleEntry
	replicaEntry
	doubtedService // a displaced service in doubt
	silentService  // also after its recovery, because its entry returns later
	useKinds
)

func usesOf(v View, user feedUser) []feedUse {
	if user.entry != "" {
		return usesOfEntry(v, v.Entry(user.entry))
	}
	return usesOfService(v, v.Service(user.service))
}

// usesOfService returns the names of an external service, and its records that the feed lacks. service may be nil.
func usesOfService(v View, service *model.Service) (uses []feedUse) {
	if service == nil || service.Gone() || service.External == nil {
		return nil
	}
	membership := externalMember
	if feedname.IsDisplaced(v, service) {
		membership = displacedMember
	}
	for _, spec := range service.RegisterWhenStable {
		name := directory.FeedName(spec.Cluster, cmp.Or(spec.Service, service.Name))
		uses = append(uses, feedUse{name: name, key: string(service.ID), kind: membership})
	}
	kind, hasRecords := kindOfUnpublished(service, membership == displacedMember)
	if !hasRecords {
		return uses
	}
	for _, entry := range discovery.UnpublishedEntries(v, service) {
		use := newFeedUse(string(service.ID)+" "+model.OwnEntryKey(entry), kind, entry)
		use.record.Stale = kind != freshEntry
		uses = append(uses, use)
	}
	return uses
}

func kindOfUnpublished(service *model.Service, isDisplaced bool) (kind useKind, hasRecords bool) {
	works := service.Health == model.HealthOK && service.Maintenance == nil
	switch {
	case isDisplaced && works:
		return freshEntry, true
	case isDisplaced && feedname.IsLastResort(service):
		return doubtedService, true
	case works:
		return silentService, service.External.WasSilent
	}
	return silentService, feedname.MayStillServe(service)
}

// usesOfEntry returns the record of an entry, which may be nil.
func usesOfEntry(v View, entry *model.Entry) []feedUse {
	if entry == nil {
		return nil
	}
	use := newFeedUse(entry.Key, freshEntry, &entry.Registration)
	use.record.Stale = entry.Status == model.EntryStale
	use.record.Foreign = !entry.Own
	isNoReplica := func(id model.ServiceID) bool {
		service := v.Service(id)
		return service != nil && service.Replica == nil
	}
	switch owners := discovery.OwningServices(entry); {
	case !entry.Own:
	case slices.Contains(entry.Owners, model.ManualOwner):
		use.kind = manualEntry
	case !slices.ContainsFunc(owners, isNoReplica):
		return usesOfReplicas(v, owners, use)
	case use.record.Stale:
		use.kind = staleEntry
	}
	return []feedUse{use}
}

// usesOfReplicas returns the records of an entry that was chosen for replicas. A default entry may share a name by
// accident.
func usesOfReplicas(v View, owners []model.ServiceID, plain feedUse) (uses []feedUse) {
	for _, id := range owners {
		service := v.Service(id)
		if service == nil {
			continue
		}
		if state.ChoosesEntries(v, service.Replica) {
			use := feedUse{name: plain.name, kind: replicaEntry}
			use.key, use.record = directory.ReplicaRecord(string(service.InstanceID), plain.key, plain.record)
			uses = append(uses, use)
		}
	}
	return uses
}

func newFeedUse(key string, kind useKind, entry *model.Registration) feedUse {
	address, _ := netip.ParseAddr(entry.Address) // nodes ignore a record without an address
	record := directory.FeedRecord{
		Name:     directory.FeedName(entry.Cluster, entry.Service),
		Protocol: entry.Protocol,
		Address:  address,
		Port:     base.ValueOrZero(entry.Port),
		Priority: entry.Priority,
		Weight:   directory.FeedWeight(entry.Annotations),
	}
	return feedUse{name: record.Name, key: key, kind: kind, record: record}
}
