// Package servicerecords keeps the settings of a node's services as the server has sent them, and returns them in
// reports. A server that was restored from an older backup learns from these records of the services that it has lost.
package servicerecords

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/internal/reporting"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// recordsName is the file with the records of services in a state directory.
const recordsName = "services.json"

// serviceRecord is the last record that the registry has sent for a service. The agent returns it in reports, so that a
// registry that was restored from a backup can list a service that it has lost.
type serviceRecord struct {
	Disk       string `json:"disk"` // of its instance
	Generation int64  `json:"generation"`
	Record     string `json:"record"`

	encodedBytes int // the size of Record in a report
}

// serviceRecords are the records of the services on a node.
type serviceRecords map[model.ServiceID]serviceRecord

// readRecords reads the records that an earlier agent stored in a state directory.
func readRecords(dir string) (serviceRecords, error) {
	records := serviceRecords{}
	file := filepath.Join(dir, recordsName)
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return records, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &records)
	}
	if err != nil {
		return serviceRecords{}, fmt.Errorf("read the records of services in %s: %w", file, err)
	}
	records.measure(nil)
	return records, nil
}

// measure sets the size of each record. It takes those of unchanged records from previous.
func (records serviceRecords) measure(previous serviceRecords) {
	for id, record := range records {
		record.encodedBytes = previous[id].encodedBytes
		if record.Record != previous[id].Record {
			record.encodedBytes = reporting.JSONLength(record.Record)
		}
		records[id] = record
	}
}

// recordsIn returns the records that come with assignments.
func recordsIn(desired *model.Assignments) serviceRecords {
	records := serviceRecords{}
	for _, instance := range desired.Instances {
		for _, service := range instance.Services {
			if service.Record != "" && service.Desired != model.WantTerminated {
				records[service.ID] = serviceRecord{
					Disk:       steps.DiskOf(instance.Machine),
					Generation: service.Generation,
					Record:     service.Record,
				}
			}
		}
	}
	return records
}

// recordsGap is the least time between two writes of the file while programs only register services. Each write has all
// records and waits for the disk, and the server has stored these services already.
const recordsGap = time.Second

// Store keeps the records in memory and in a file. AddTo is safe for concurrent use. One goroutine calls the other
// methods.
type Store struct {
	dir string
	log *slog.Logger

	isOutdated bool      // the file has to be written
	notBefore  time.Time // when it may be written

	mu      sync.Mutex
	records serviceRecords // from the last assignments, or from an earlier agent
}

// NewStore returns the store of a state directory, without records.
func NewStore(dir string, log *slog.Logger) *Store { return &Store{dir: dir, log: log} }

// Load reads the records that an earlier agent has stored. If that fails, it logs a warning and has none.
func (s *Store) Load() {
	records, err := readRecords(s.dir)
	if err != nil {
		s.log.Warn("the records of services cannot be read; a server restored from a backup may not list them",
			"err", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records = records
}

// Update replaces the records by those of new assignments. The agent has already reported the previous ones,
// because it registers before it fetches assignments. With canWait, the file may be written after recordsGap.
func (s *Store) Update(desired *model.Assignments, canWait bool) {
	records := recordsIn(desired)
	s.mu.Lock()
	records.measure(s.records)
	same := maps.Equal(s.records, records)
	s.records = records
	s.mu.Unlock()
	s.isOutdated = s.isOutdated || !same
	if !canWait {
		s.notBefore = time.Time{}
	}
}

// FlushIfDue returns the time after which it has to be called again; 0: the file is up to date.
func (s *Store) FlushIfDue() time.Duration {
	if wait := time.Until(s.notBefore); s.isOutdated && wait > 0 {
		return wait
	}
	s.Flush()
	return 0
}

// Flush writes the file if it is outdated.
func (s *Store) Flush() {
	if !s.isOutdated {
		return
	}
	s.isOutdated, s.notBefore = false, time.Now().Add(recordsGap)
	s.mu.Lock()
	records := s.records
	s.mu.Unlock()
	text, err := json.Marshal(records)
	if len(text) > maxRecords {
		s.log.Warn("the settings of this node's services do not fit into one report; " +
			"a server that is restored from an older backup cannot restart some of them")
	}
	if err == nil {
		err = replace.File(filepath.Join(s.dir, recordsName), text)
	}
	if err != nil {
		s.log.Warn(
			"the records of services were not stored; a server restored from a backup may not list these services",
			"err", err)
	}
}

// maxRecords limits the records in one report, together with the output of ended machines, in bytes of JSON.
const maxRecords = reporting.MaxOutputs + 192<<10

// AddTo adds the records to the reported services. Before the agent has assignments, it also reports
// services that it knows only from records, as PENDING. This says nothing about their processes.
//
// If onlyMachine is set, the other machines have their records already, and are not modified.
func (s *Store) AddTo(reports []model.InstanceReportInput, onlyMachine string, hasAssignments bool) {
	s.mu.Lock()
	records := s.records
	s.mu.Unlock()
	total := 0
	for k := range reports {
		total += reporting.JSONLength(reports[k].Output)
		for i := range reports[k].Services {
			if service := &reports[k].Services[i]; service.Record != "" {
				total += records[service.ID].encodedBytes
			}
		}
	}
	var unassigned map[string][]model.ServiceID
	if !hasAssignments {
		unassigned = records.idsByDisk()
	}
	for k := range reports {
		report := &reports[k]
		if onlyMachine != "" && report.Machine != onlyMachine {
			continue
		}
		disk := steps.DiskOf(report.Machine)
		takeRecord := func(id model.ServiceID) string {
			record := records[id]
			if record.Disk != disk || total+record.encodedBytes > maxRecords {
				return ""
			}
			total += record.encodedBytes
			return record.Record
		}
		for i := range report.Services {
			report.Services[i].Record = takeRecord(report.Services[i].ID)
		}
		for _, id := range unassigned[disk] {
			isSame := func(service model.ServiceReportInput) bool { return service.ID == id }
			if slices.ContainsFunc(report.Services, isSame) {
				continue
			}
			if record := takeRecord(id); record != "" {
				report.Services = append(report.Services, model.ServiceReportInput{
					ID:         id,
					Generation: records[id].Generation,
					Status:     model.ServicePending,
					Health:     model.HealthUnknown,
					Record:     record,
				})
			}
		}
	}
}

// idsByDisk returns the sorted ids of the services on each disk.
func (records serviceRecords) idsByDisk() map[string][]model.ServiceID {
	byDisk := map[string][]model.ServiceID{}
	for _, id := range slices.Sorted(maps.Keys(records)) {
		byDisk[records[id].Disk] = append(byDisk[records[id].Disk], id)
	}
	return byDisk
}
