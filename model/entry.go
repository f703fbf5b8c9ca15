package model

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// EntryStatus is the status of an entry in the discovery feed.
type EntryStatus string

// The statuses of entries.
const (
	EntryRegistered EntryStatus = "REGISTERED"
	// EntryStale: the entry may be out of date, because its node is silent while the brake holds.
	EntryStale EntryStatus = "STALE"
)

// Entry is a known entry of the discovery feed, published by this cluster or by others.
type Entry struct {
	Key          string `gorm:"column:key;primaryKey" json:"key"`
	Registration `gorm:"embedded"`
	// Own reports whether this cluster publishes the entry.
	Own bool `gorm:"column:own" json:"own"`
	// Origin is the uid of the cluster that published the entry; empty if unknown.
	Origin string `gorm:"column:origin" json:"origin"`
	// Subject is the subject of a foreign entry.
	Subject string `gorm:"column:subject" json:"subject,omitempty"`
	// Owners lists the ids of the services that the entry belongs to, or ManualOwner.
	Owners       []string    `gorm:"column:owners;serializer:json" json:"owners"`
	Status       EntryStatus `gorm:"column:status" json:"status"`
	RegisteredAt time.Time   `gorm:"column:registered_at" json:"registeredAt"`
	Revision     int64       `gorm:"column:revision" json:"revision"`
}

// ManualOwner is the owner of entries that were registered by hand.
const ManualOwner = "manual"

// TableName returns the name of the database table.
func (Entry) TableName() string { return "entries" }

// Clone returns a copy that may be modified.
func (e *Entry) Clone() *Entry {
	c := *e
	c.Owners = slices.Clone(e.Owners)
	c.Annotations = e.Annotations.Clone()
	return &c
}

// ObjectID returns the id of the entry in the change log.
func (e *Entry) ObjectID() string { return "registration/" + e.Key }

// DNSName returns the name under which DNS has the entry, without the final dot.
func (e *Entry) DNSName() string { return strings.ToLower(e.Service+"."+e.Cluster) + ".feed.internal" }

// OwnEntryKey returns the unique key of an entry of this cluster.
func OwnEntryKey(r *Registration) string {
	return strings.Join([]string{r.Cluster, r.Protocol, r.Service, r.Address, portText(r.Port)}, "/")
}

// ForeignEntryKey returns the unique key of a foreign entry on a subject.
func ForeignEntryKey(subject string) string { return "@" + subject }

func portText(port *int) string {
	if port == nil {
		return "-"
	}
	return strconv.Itoa(*port)
}

// CompareEntries orders entries by numeric address (IPv4 first), port and the remaining fields. Different entries never
// compare as equal.
func CompareEntries(a, b *Entry) int {
	x, _ := netip.ParseAddr(a.Address)
	y, _ := netip.ParseAddr(b.Address)
	if order := x.Compare(y); order != 0 { // IPv4 before IPv6
		return order
	}
	return cmp.Or(
		cmp.Compare(valueOr(a.Port, 0), valueOr(b.Port, 0)),
		cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Protocol, b.Protocol),
		cmp.Compare(a.Service, b.Service), cmp.Compare(a.Key, b.Key),
	)
}

// RegistrationFilter selects entries. An empty field or * matches any value.
type RegistrationFilter struct {
	Cluster  string `json:"cluster,omitempty"`
	Protocol string `json:"protocol,omitempty"`
	Service  string `json:"service,omitempty"`
	Address  string `json:"address,omitempty"`
	// Annotations must all be in the entry, with exactly these values. The pointer keeps filters comparable.
	Annotations *Map `json:"annotations,omitempty"`
}

// Normalise validates the filter, replaces * with an empty string and converts the address to its canonical form.
// Empty annotations become nil.
func (f *RegistrationFilter) Normalise() error {
	for field, value := range map[string]*string{"cluster": &f.Cluster, "protocol": &f.Protocol, "service": &f.Service} {
		if *value == "*" {
			*value = ""
		}
		if *value != "" {
			if err := CheckRegistrationName(field, *value); err != nil {
				return err
			}
		}
	}
	if f.Address == "*" {
		f.Address = ""
	}
	if f.Address != "" {
		addr, err := netip.ParseAddr(f.Address)
		if err != nil {
			return InvalidField("address", "%.80q is not an IP address; omit it for any", f.Address)
		}
		f.Address = addr.String()
	}
	if f.Annotations == nil || len(*f.Annotations) == 0 {
		f.Annotations = nil
		return nil
	}
	return CheckAnnotations("annotations", *f.Annotations)
}

// Matches reports whether a normalised filter selects an entry.
func (f *RegistrationFilter) Matches(r *Registration) bool {
	if f.Annotations != nil && !r.Annotations.Matches(*f.Annotations) {
		return false
	}
	return (f.Cluster == "" || f.Cluster == r.Cluster) && (f.Protocol == "" || f.Protocol == r.Protocol) &&
		(f.Service == "" || f.Service == r.Service) && (f.Address == "" || f.Address == r.Address)
}

// Registrations is the result of a lookup.
type Registrations struct {
	Entries []*Entry
	// Complete reports whether foreign entries are current. If the feed is unreachable, they are those known at AsOf.
	Complete bool
	AsOf     time.Time
	Revision int64
}

// RegisterInput is an entry to register by hand.
type RegisterInput struct {
	Cluster     string         `json:"cluster"`
	Protocol    string         `json:"protocol"`
	Service     string         `json:"service"`
	Address     string         `json:"address"`
	Port        *int           `json:"port,omitempty"`
	Priority    *int           `json:"priority,omitempty"` // nil: DefaultPriority
	Annotations Map            `json:"annotations,omitempty"`
	TTL         *time.Duration `json:"ttl,omitempty"`
}

// Validate checks the priority. Registration.Validate checks the other fields.
func (in *RegisterInput) Validate() error { return checkPriority("priority", in.Priority) }

// Registration returns the entry with defaults.
func (in *RegisterInput) Registration() Registration {
	return Registration{
		Cluster: in.Cluster, Protocol: in.Protocol, Service: in.Service, Address: in.Address, Port: in.Port,
		Priority: valueOr(in.Priority, DefaultPriority), Annotations: in.Annotations, TTL: in.TTL,
	}
}

// DeregisterInput identifies an entry that was registered by hand.
type DeregisterInput struct {
	Cluster  string `json:"cluster"`
	Protocol string `json:"protocol"`
	Service  string `json:"service"`
	Address  string `json:"address"`
	Port     *int   `json:"port,omitempty"`
}

// FeedFinding is a difference between the discovery feed and the entries that this cluster should have there.
type FeedFinding struct {
	Subject string `json:"subject"`
	Damage  string `json:"damage"`
}

// DistinctEntries returns one entry for each endpoint, and prefers the entry of this cluster to foreign ones. The input
// must be in the order of CompareEntries and is not modified.
func DistinctEntries(sorted []*Entry) []*Entry {
	out := make([]*Entry, 0, len(sorted))
	for _, e := range sorted {
		last := len(out) - 1
		switch {
		case last < 0 || !samePlace(&out[last].Registration, &e.Registration):
			out = append(out, e)
		case e.Own:
			out[last] = e
		}
	}
	return out
}

func samePlace(a, b *Registration) bool {
	return a.Cluster == b.Cluster && a.Protocol == b.Protocol && a.Service == b.Service &&
		a.Address == b.Address && portText(a.Port) == portText(b.Port)
}

// PreferredEntries returns the entries with the best priority among those that are not stale, or among all if every
// entry is stale. The input is not modified.
func PreferredEntries(entries []*Entry) []*Entry {
	sure := slices.DeleteFunc(slices.Clone(entries), func(e *Entry) bool { return e.Status == EntryStale })
	if len(sure) == 0 {
		sure = slices.Clone(entries)
	}
	if len(sure) == 0 {
		return sure
	}
	top := slices.MinFunc(sure, func(a, b *Entry) int { return cmp.Compare(a.Priority, b.Priority) }).Priority
	return slices.DeleteFunc(sure, func(e *Entry) bool { return e.Priority != top })
}
