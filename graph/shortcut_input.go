package graph

import (
	"time"

	"github.com/go-json-experiment/json"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph/scalar"
	"github.com/muster-cloud/muster/model"
)

// These readers accept a part of what gqlgen accepts, with the same result. They refuse unknown and repeated members,
// missing values, and every value that gqlgen would convert, such as a number in quotes. A new field of an input
// therefore works without them, only more slowly.

// readInput reads the variable `input`, or returns nil.
func readInput[T any](variables []byte) *T {
	var all struct {
		Input *T `json:"input"`
	}
	if json.Unmarshal(variables, &all, json.RejectUnknownMembers(true)) != nil {
		return nil
	}
	return all.Input
}

// reading records whether all values were valid.
type reading struct{ failed bool }

// need returns a value that must be present.
func need[T any](r *reading, p *T) T {
	r.failed = r.failed || p == nil
	return value(p)
}

// parsed converts an optional text with the function of its scalar.
func parsed[T any](r *reading, text *string, parse func(any) (T, error)) *T {
	if text == nil {
		return nil
	}
	v, err := parse(*text)
	r.failed = r.failed || err != nil
	return &v
}

type heartbeatJSON struct {
	UID         *model.NodeUID `json:"uid"`
	Incarnation *int64         `json:"incarnation"`
	SentAt      *string        `json:"sentAt"`
	Stopping    bool           `json:"stopping"`
	Usage       *struct {
		CPUPercent *float64       `json:"cpuPercent"`
		MemoryMB   *int           `json:"memoryMb"`
		Machines   *[]machineJSON `json:"machines"`
		Hardware   *hardwareJSON  `json:"hardware"`
	} `json:"usage"`
	Conditions *[]struct {
		Code    *string `json:"code"`
		Message *string `json:"message"`
		Fix     string  `json:"fix"`
		Object  string  `json:"object"`
		Notice  bool    `json:"notice"`
	} `json:"conditions"`
}

type hardwareJSON struct {
	CPUCount   *int `json:"cpuCount"`
	MemoryMB   *int `json:"memoryMb"`
	DiskMB     *int `json:"diskMb"`
	DiskUsedMB *int `json:"diskUsedMb"`
}

type machineJSON struct {
	Machine      *string  `json:"machine"`
	CPUPercent   *float64 `json:"cpuPercent"`
	MemoryMB     *int     `json:"memoryMb"`
	MemoryPeakMB *int     `json:"memoryPeakMb"`
	CacheMB      *int     `json:"cacheMb"`
	DiskMB       *int     `json:"diskMb"`
	DiskAt       *string  `json:"diskAt"`
}

func readHeartbeat(variables []byte) (in model.HeartbeatInput, ok bool) {
	sent, r := readInput[heartbeatJSON](variables), &reading{}
	if sent == nil {
		return in, false
	}
	in.UID, in.Incarnation, in.Stopping = need(r, sent.UID), need(r, sent.Incarnation), sent.Stopping
	in.SentAt = parsed(r, sent.SentAt, scalar.UnmarshalTime)
	if u := sent.Usage; u != nil {
		in.Usage = &model.UsageInput{CPUPercent: need(r, u.CPUPercent), MemoryMB: need(r, u.MemoryMB)}
		if h := u.Hardware; h != nil {
			in.Usage.Hardware = &model.Hardware{
				CPUCount:   need(r, h.CPUCount),
				MemoryMB:   need(r, h.MemoryMB),
				DiskMB:     need(r, h.DiskMB),
				DiskUsedMB: need(r, h.DiskUsedMB),
			}
		}
		in.Usage.Machines = make([]model.MachineUsageInput, len(need(r, u.Machines)))
		for k, m := range value(u.Machines) {
			in.Usage.Machines[k] = model.MachineUsageInput{
				Machine: need(r, m.Machine), CPUPercent: need(r, m.CPUPercent), MemoryMB: need(r, m.MemoryMB),
				MemoryPeakMB: m.MemoryPeakMB, DiskMB: m.DiskMB, DiskAt: parsed(r, m.DiskAt, scalar.UnmarshalTime),
				CacheMB: m.CacheMB,
			}
		}
	}
	if sent.Conditions != nil {
		in.Conditions = new(make([]model.NodeConditionInput, len(*sent.Conditions)))
		for k, c := range *sent.Conditions {
			(*in.Conditions)[k] = model.NodeConditionInput{
				Code: need(r, c.Code), Message: need(r, c.Message), Fix: c.Fix, Object: c.Object, Notice: c.Notice,
			}
		}
	}
	return in, !r.failed
}

type registerJSON struct {
	Cluster     *string            `json:"cluster"`
	Protocol    *string            `json:"protocol"`
	Service     *string            `json:"service"`
	Address     *string            `json:"address"`
	Port        *int               `json:"port"`
	Priority    *int               `json:"priority"`
	Annotations map[string]*string `json:"annotations"`
	TTL         *string            `json:"ttl"`
}

func readRegister(variables []byte) (in model.RegisterInput, ok bool) {
	sent, r := readInput[registerJSON](variables), &reading{}
	if sent == nil {
		return in, false
	}
	in = model.RegisterInput{
		Cluster: need(r, sent.Cluster), Protocol: need(r, sent.Protocol), Service: need(r, sent.Service),
		Address: need(r, sent.Address), Port: sent.Port, Priority: sent.Priority,
		TTL: parsed[time.Duration](r, sent.TTL, scalar.UnmarshalDuration),
	}
	if sent.Annotations != nil {
		in.Annotations = make(model.Map, len(sent.Annotations))
	}
	for name, text := range sent.Annotations {
		in.Annotations[name] = need(r, text)
	}
	return in, !r.failed
}

// lookUp has the arguments of the field registrations.
type lookUp struct {
	filter    model.RegistrationFilter
	preferred bool
}

// set sets an argument. It returns false for an unknown one, or a value of another type.
func (l *lookUp) set(name string, v any) (ok bool) {
	switch name {
	case "cluster":
		l.filter.Cluster, ok = v.(string)
	case "protocol":
		l.filter.Protocol, ok = v.(string)
	case "service":
		l.filter.Service, ok = v.(string)
	case "address":
		l.filter.Address, ok = v.(string)
	case "preferred":
		l.preferred, ok = v.(bool)
	}
	return ok
}

// lookUpReader returns a function that reads the arguments of registrations from variables, or nil.
func lookUpReader(field *ast.Field, definitions ast.VariableDefinitionList) func([]byte) (lookUp, bool) {
	type variable struct {
		argument, name string
		required       bool
	}
	var fixed lookUp
	var variables []variable
	for _, a := range field.Arguments {
		if a.Value.Kind != ast.Variable {
			if v, err := a.Value.Value(nil); err != nil || !fixed.set(a.Name, v) {
				return nil
			}
			continue
		}
		d := definitions.ForName(a.Value.Raw)
		if d.DefaultValue != nil || len(d.Directives) > 0 {
			return nil
		}
		variables = append(variables, variable{a.Name, d.Variable, d.Type.NonNull})
	}
	return func(text []byte) (lookUp, bool) {
		in, values := fixed, map[string]any(nil)
		if len(text) > 0 && json.Unmarshal(text, &values) != nil {
			return in, false
		}
		for _, v := range variables {
			if given := values[v.name]; (given != nil || v.required) && !in.set(v.argument, given) {
				return in, false
			}
		}
		return in, true
	}
}
