package outage

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
)

const (
	// addressBytes is the size of a stored address: its key, its successes, its flags, and two bytes for each pace.
	addressBytes = 10
	// storedSuccesses limits the stored count, so that the Memory of a site with regular visitors stops changing.
	storedSuccesses = 3
)

// The flags of a stored address.
const (
	flagFailing byte = 1 << iota
	flagPromptHeader
	flagPromptBody
	flagRedirects
)

// Memory is the state of a monitor that survives a restart. Other versions read it, so fields may be added but
// must keep their meaning.
type Memory struct {
	Addresses   []byte   `json:"addresses,omitempty"`
	HasServed   bool     `json:"hasServed,omitempty"`
	ProbeWorked bool     `json:"probeWorked,omitempty"`
	Baseline    Baseline `json:"baseline,omitzero"`
	// Counted is the fault that requests have shown.
	Counted routing.Cause `json:"counted,omitempty"`
	// Probed is the fault that probes of Front have shown. Explains reports that it has begun before Counted.
	Probed   routing.Fault `json:"probed,omitzero"`
	Front    Front         `json:"front,omitzero"`
	Explains bool          `json:"explains,omitempty"`
	// BrokenPaths has the hashes of the paths that keep failing, by those of their addresses.
	BrokenPaths map[uint32]uint32 `json:"brokenPaths,omitempty"`
	// Denied reports that all pages get 403 or 404.
	Denied bool `json:"denied,omitempty"`
}

// ExportMemory returns the addresses that have worked, and the present faults.
func (m *Monitor) ExportMemory() Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	memory := Memory{
		Addresses:   m.visits.known.encode(),
		HasServed:   m.visits.hasServed,
		ProbeWorked: m.visits.probeWorked,
		Baseline:    m.visits.rejections.baseline,
		Counted:     m.visits.tally.fault,
		Front:       m.visits.front,
		BrokenPaths: m.visits.paths.export(),
		Denied:      m.visits.denials.showFault(),
	}
	if m.reported.Cause != "" {
		memory.Probed, memory.Explains = m.reported, m.explains
	}
	return memory
}

// RestoreMemory lets an unused monitor continue the work of another. The faults hold until they end in the usual way.
func (m *Monitor) RestoreMemory(memory Memory) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.visits = visits{
		known:       decodeAddresses(memory.Addresses),
		hasServed:   memory.HasServed,
		probeWorked: memory.ProbeWorked,
		rejections:  rejections{baseline: memory.Baseline},
		front:       memory.Front,
		paths:       restoreBrokenPaths(memory.BrokenPaths, now),
		tally:       tally{fault: memory.Counted, failedAt: now, provenAt: now},
	}
	if memory.Denied {
		m.visits.denials = denials{first: now, last: now, isProven: true}
	}
	if memory.Counted == routing.Unconfirmed {
		m.visits.tally.provenAt = now.Add(-evidenceTime)
	}
	if memory.Probed.Cause == "" {
		return
	}
	m.fault, m.reported = memory.Probed, memory.Probed
	m.explains, m.seen = memory.Explains, now
	m.visits.recordDoubt(memory.Front)
	m.visits.excess = maxExcess // visitors have confirmed the fault already
	switch memory.Probed.Cause {
	case routing.Rejected:
		m.visits.rejections.rejected = maxExcess
	case routing.Loop:
		m.visits.rejections.redirected = maxExcess
	}
}

// encode returns equal bytes for equal addresses.
func (all addresses) encode() []byte {
	data := make([]byte, 0, len(all)*addressBytes)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		a := all[key]
		var flags byte
		if a.failing {
			flags |= flagFailing
		}
		if a.redirects {
			flags |= flagRedirects
		}
		if a.header.wasPrompt {
			flags |= flagPromptHeader
		}
		if a.body.wasPrompt {
			flags |= flagPromptBody
		}
		data = binary.BigEndian.AppendUint32(data, uint32(key))
		data = append(data, min(a.successes, storedSuccesses), flags)
		data = append(data, a.header.late, a.header.longest, a.body.late, a.body.longest)
	}
	return data
}

func decodeAddresses(data []byte) addresses {
	all := addresses{}
	for record := range slices.Chunk(data, addressBytes) {
		if len(record) < addressBytes || len(all) == maxAddresses {
			break
		}
		flags := record[5]
		all[addressKey(binary.BigEndian.Uint32(record))] = address{
			successes: record[4],
			failing:   flags&flagFailing != 0,
			redirects: flags&flagRedirects != 0,
			header:    pace{wasPrompt: flags&flagPromptHeader != 0, late: record[6], longest: record[7]},
			body:      pace{wasPrompt: flags&flagPromptBody != 0, late: record[8], longest: record[9]},
		}
	}
	return all
}
