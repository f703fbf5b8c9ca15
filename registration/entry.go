package registration

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// MaxEntryBytes is the maximum size of an entry's message. Larger messages of other publishers are skipped, because
// readers hold all entries in memory.
const MaxEntryBytes = 256 << 10

// wire is the JSON format of an entry. The order of its fields is part of the format.
type wire struct {
	Cluster     string            `json:"cluster"`
	Service     string            `json:"service"`
	Protocol    string            `json:"protocol"`
	Address     string            `json:"address"`
	Port        *int              `json:"port"`
	Priority    *int              `json:"priority"`
	Annotations map[string]string `json:"annotations,omitempty"`
	TTL         wireTTL           `json:"ttl,omitzero"`
}

// Encode returns the message of a valid entry.
func Encode(r *model.Registration) ([]byte, error) {
	return json.Marshal(wire{
		Cluster: r.Cluster, Service: r.Service, Protocol: r.Protocol,
		Address: r.Address, Port: r.Port, Priority: &r.Priority,
		Annotations: r.Annotations, TTL: wireTTL{r.TTL},
	})
}

// Decode parses a message of any publisher. It accepts unknown keys, a missing port or priority, and a TTL in
// nanoseconds, and normalises the address. It returns an error that names the field when the entry is invalid or does
// not match its subject.
func Decode(subject string, data []byte) (*model.Registration, error) {
	key, err := ParseSubject(subject)
	if err != nil {
		return nil, err
	}
	if len(data) > MaxEntryBytes {
		return nil, fmt.Errorf("it has %d bytes, at most %d are read", len(data), MaxEntryBytes)
	}
	var w wire
	if err := json.Unmarshal(data, &w); err != nil {
		return nil, fmt.Errorf("it is not an entry: %w", err)
	}
	if err := w.check(key); err != nil {
		return nil, err
	}
	r := &model.Registration{
		Cluster: w.Cluster, Protocol: w.Protocol, Service: w.Service, Address: key.Address.String(),
		Port: w.Port, Priority: model.DefaultPriority, Annotations: w.Annotations, TTL: w.TTL.Duration,
	}
	if w.Priority != nil {
		r.Priority = *w.Priority
	}
	return r, nil
}

// check validates the fields against the format and the subject, whose names are already validated.
func (w *wire) check(key Key) error {
	addr, err := netip.ParseAddr(w.Address)
	switch {
	case w.Cluster != key.Cluster:
		return fmt.Errorf("cluster: %.80q is not that of its subject, %.80q", w.Cluster, key.Cluster)
	case w.Protocol != key.Protocol:
		return fmt.Errorf("protocol: %.80q is not that of its subject, %.80q", w.Protocol, key.Protocol)
	case w.Service != key.Service:
		return fmt.Errorf("service: %.80q is not that of its subject, %.80q", w.Service, key.Service)
	case err != nil || addr != key.Address:
		return fmt.Errorf("address: %.80q is not that of its subject, %s", w.Address, key.Address)
	case w.Port != nil && (*w.Port < 1 || *w.Port > 65535):
		return fmt.Errorf("port: %d is not between 1 and 65535", *w.Port)
	case w.Priority != nil && (*w.Priority < 1 || *w.Priority > model.MaxPriority):
		return fmt.Errorf("priority: %d is not between 1 and %d", *w.Priority, model.MaxPriority)
	}
	for k, v := range w.Annotations {
		if k == "" || strings.ContainsRune(k, 0) || strings.ContainsRune(v, 0) {
			return fmt.Errorf("annotations: %.80q is empty or has a NUL", k)
		}
	}
	return nil
}
