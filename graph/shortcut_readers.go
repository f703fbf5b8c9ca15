package graph

import (
	"encoding/json/v2"
	"time"

	"github.com/muster-cloud/muster/graph/scalar"
	"github.com/muster-cloud/muster/model"
)

// These readers accept a part of what gqlgen accepts, with the same result. They refuse unknown and repeated members,
// missing values, and every value that gqlgen would convert, such as a number in quotes. A new field of an input
// therefore works without them, only more slowly. A required number is a pointer, to tell zero from a missing value.

// readInput decodes variables of which `input` is the only one.
func readInput[T any](text []byte) (T, bool) {
	var variables struct {
		Input T `json:"input"`
	}
	err := json.Unmarshal(text, &variables, json.RejectUnknownMembers(true))
	return variables.Input, err == nil
}

type timeJSON time.Time

func (t *timeJSON) UnmarshalText(text []byte) error {
	parsed, err := scalar.UnmarshalTime(string(text))
	*t = timeJSON(parsed)
	return err
}

type durationJSON time.Duration

func (d *durationJSON) UnmarshalText(text []byte) error {
	parsed, err := scalar.UnmarshalDuration(string(text))
	*d = durationJSON(parsed)
	return err
}

type heartbeatJSON struct {
	UID         model.NodeUID               `json:"uid"`
	Incarnation *int64                      `json:"incarnation"`
	SentAt      *timeJSON                   `json:"sentAt"`
	Stopping    bool                        `json:"stopping"`
	Usage       *usageJSON                  `json:"usage"`
	Conditions  *[]model.NodeConditionInput `json:"conditions"`
}

func readHeartbeat(variables []byte) (model.HeartbeatInput, bool) {
	given, ok := readInput[heartbeatJSON](variables)
	if !ok || given.UID == "" || given.Incarnation == nil {
		return model.HeartbeatInput{}, false
	}
	for _, condition := range value(given.Conditions) {
		if condition.Code == "" || condition.Message == "" {
			return model.HeartbeatInput{}, false
		}
	}
	usage, ok := given.Usage.convert()
	return model.HeartbeatInput{
		UID:         given.UID,
		Incarnation: *given.Incarnation,
		SentAt:      (*time.Time)(given.SentAt),
		Stopping:    given.Stopping,
		Usage:       usage,
		Conditions:  given.Conditions,
	}, ok
}

type usageJSON struct {
	CPUPercent *float64           `json:"cpuPercent"`
	MemoryMB   *int               `json:"memoryMb"`
	Machines   []machineUsageJSON `json:"machines"`
	Hardware   *hardwareJSON      `json:"hardware"`
}

type machineUsageJSON struct {
	Machine      string    `json:"machine"`
	CPUPercent   *float64  `json:"cpuPercent"`
	MemoryMB     *int      `json:"memoryMb"`
	MemoryPeakMB *int      `json:"memoryPeakMb"`
	CacheMB      *int      `json:"cacheMb"`
	DiskMB       *int      `json:"diskMb"`
	DiskAt       *timeJSON `json:"diskAt"`
}

func (u *usageJSON) convert() (_ *model.UsageInput, complete bool) {
	if u == nil {
		return nil, true
	}
	if u.CPUPercent == nil || u.MemoryMB == nil || u.Machines == nil {
		return nil, false
	}
	machines := make([]model.MachineUsageInput, len(u.Machines))
	for i, m := range u.Machines {
		if m.Machine == "" || m.CPUPercent == nil || m.MemoryMB == nil {
			return nil, false
		}
		machines[i] = model.MachineUsageInput{
			Machine:      m.Machine,
			CPUPercent:   *m.CPUPercent,
			MemoryMB:     *m.MemoryMB,
			MemoryPeakMB: m.MemoryPeakMB,
			CacheMB:      m.CacheMB,
			DiskMB:       m.DiskMB,
			DiskAt:       (*time.Time)(m.DiskAt),
		}
	}
	usage := &model.UsageInput{CPUPercent: *u.CPUPercent, MemoryMB: *u.MemoryMB, Machines: machines}
	usage.Hardware, complete = u.Hardware.convert()
	return usage, complete
}

type hardwareJSON struct {
	CPUCount   *int `json:"cpuCount"`
	MemoryMB   *int `json:"memoryMb"`
	DiskMB     *int `json:"diskMb"`
	DiskUsedMB *int `json:"diskUsedMb"`
}

func (h *hardwareJSON) convert() (_ *model.Hardware, complete bool) {
	if h == nil {
		return nil, true
	}
	if h.CPUCount == nil || h.MemoryMB == nil || h.DiskMB == nil || h.DiskUsedMB == nil {
		return nil, false
	}
	return &model.Hardware{
		CPUCount:   *h.CPUCount,
		MemoryMB:   *h.MemoryMB,
		DiskMB:     *h.DiskMB,
		DiskUsedMB: *h.DiskUsedMB,
	}, true
}

type registerJSON struct {
	Cluster     string         `json:"cluster"`
	Protocol    string         `json:"protocol"`
	Service     string         `json:"service"`
	Address     string         `json:"address"`
	Port        *int           `json:"port"`
	Priority    *int           `json:"priority"`
	Annotations map[string]any `json:"annotations"`
	TTL         *durationJSON  `json:"ttl"`
}

func readRegister(variables []byte) (model.RegisterInput, bool) {
	given, ok := readInput[registerJSON](variables)
	isComplete := given.Cluster != "" && given.Protocol != "" && given.Service != "" && given.Address != ""
	if !ok || !isComplete {
		return model.RegisterInput{}, false
	}
	in := model.RegisterInput{
		Cluster:  given.Cluster,
		Protocol: given.Protocol,
		Service:  given.Service,
		Address:  given.Address,
		Port:     given.Port,
		Priority: given.Priority,
		TTL:      (*time.Duration)(given.TTL),
	}
	var err error
	if given.Annotations != nil {
		in.Annotations, err = scalar.UnmarshalMap(given.Annotations)
	}
	return in, err == nil
}
