package graph

import (
	"time"

	"github.com/muster-cloud/muster/graph/internal/plainjson"
	"github.com/muster-cloud/muster/graph/scalar"
	"github.com/muster-cloud/muster/model"
)

// These readers accept a part of what gqlgen accepts, with the same result. They refuse unknown and repeated members,
// missing values, and every value that gqlgen would convert, such as a number in quotes. A new field of an input
// therefore works without them, only more slowly.

func readHeartbeat(variables []byte) (model.HeartbeatInput, bool) {
	return readInput(variables, readHeartbeatInput)
}

func readRegister(variables []byte) (model.RegisterInput, bool) {
	return readInput(variables, readRegisterInput)
}

// readInput reads variables of which `input` is the only one.
func readInput[T any](variables []byte, read func(*plainjson.Reader) T) (in T, ok bool) {
	r := plainjson.NewReader(variables)
	r.Object(func(name []byte) {
		if string(name) != "input" {
			r.Fail()
		}
		in = read(r)
	}, "input")
	return in, r.Done()
}

func nullable[T any](r *plainjson.Reader, read func(*plainjson.Reader) T) *T {
	if r.Null() {
		return nil
	}
	return new(read(r))
}

func readList[T any](r *plainjson.Reader, read func(*plainjson.Reader) T) []T {
	list := []T{}
	r.Array(func() { list = append(list, read(r)) })
	return list
}

// readScalar reads null, or a text that the function of its scalar converts.
func readScalar[T time.Time | time.Duration](r *plainjson.Reader, parse func(any) (T, error)) *T {
	if r.Null() {
		return nil
	}
	v, err := parse(r.Text())
	if err != nil {
		r.Fail()
	}
	return &v
}

func readMap(r *plainjson.Reader) model.Map {
	m := model.Map{}
	r.Object(func(name []byte) { m[string(name)] = r.Text() })
	return m
}

func readHeartbeatInput(r *plainjson.Reader) (in model.HeartbeatInput) {
	r.Object(func(name []byte) {
		switch string(name) {
		case "uid":
			in.UID = model.NodeUID(r.Text())
		case "incarnation":
			in.Incarnation = int64(r.Int())
		case "sentAt":
			in.SentAt = readScalar(r, scalar.UnmarshalTime)
		case "stopping":
			in.Stopping = !r.Null() && r.Bool()
		case "usage":
			in.Usage = nullable(r, readUsage)
		case "conditions":
			in.Conditions = nullable(r, readConditions)
		default:
			r.Fail()
		}
	}, "uid", "incarnation")
	return in
}

func readUsage(r *plainjson.Reader) (in model.UsageInput) {
	r.Object(func(name []byte) {
		switch string(name) {
		case "cpuPercent":
			in.CPUPercent = r.Float()
		case "memoryMb":
			in.MemoryMB = r.Int()
		case "machines":
			in.Machines = readList(r, readMachineUsage)
		case "hardware":
			in.Hardware = nullable(r, readHardware)
		default:
			r.Fail()
		}
	}, "cpuPercent", "memoryMb", "machines")
	return in
}

func readHardware(r *plainjson.Reader) (in model.Hardware) {
	r.Object(func(name []byte) {
		switch string(name) {
		case "cpuCount":
			in.CPUCount = r.Int()
		case "memoryMb":
			in.MemoryMB = r.Int()
		case "diskMb":
			in.DiskMB = r.Int()
		case "diskUsedMb":
			in.DiskUsedMB = r.Int()
		default:
			r.Fail()
		}
	}, "cpuCount", "memoryMb", "diskMb", "diskUsedMb")
	return in
}

func readMachineUsage(r *plainjson.Reader) (in model.MachineUsageInput) {
	r.Object(func(name []byte) {
		switch string(name) {
		case "machine":
			in.Machine = r.Text()
		case "cpuPercent":
			in.CPUPercent = r.Float()
		case "memoryMb":
			in.MemoryMB = r.Int()
		case "memoryPeakMb":
			in.MemoryPeakMB = nullable(r, (*plainjson.Reader).Int)
		case "cacheMb":
			in.CacheMB = nullable(r, (*plainjson.Reader).Int)
		case "diskMb":
			in.DiskMB = nullable(r, (*plainjson.Reader).Int)
		case "diskAt":
			in.DiskAt = readScalar(r, scalar.UnmarshalTime)
		default:
			r.Fail()
		}
	}, "machine", "cpuPercent", "memoryMb")
	return in
}

func readConditions(r *plainjson.Reader) []model.NodeConditionInput {
	return readList(r, readCondition)
}

func readCondition(r *plainjson.Reader) (in model.NodeConditionInput) {
	r.Object(func(name []byte) {
		switch string(name) {
		case "code":
			in.Code = r.Text()
		case "message":
			in.Message = r.Text()
		case "fix":
			in.Fix = value(nullable(r, (*plainjson.Reader).Text))
		case "object":
			in.Object = value(nullable(r, (*plainjson.Reader).Text))
		case "notice":
			in.Notice = !r.Null() && r.Bool()
		case "reasonCode":
			in.ReasonCode = model.ReasonCode(value(nullable(r, (*plainjson.Reader).Text)))
		case "reasonSubject":
			in.ReasonSubject = value(nullable(r, (*plainjson.Reader).Text))
		default:
			r.Fail()
		}
	}, "code", "message")
	return in
}

func readRegisterInput(r *plainjson.Reader) (in model.RegisterInput) {
	r.Object(func(name []byte) {
		switch string(name) {
		case "cluster":
			in.Cluster = r.Text()
		case "protocol":
			in.Protocol = r.Text()
		case "service":
			in.Service = r.Text()
		case "address":
			in.Address = r.Text()
		case "port":
			in.Port = nullable(r, (*plainjson.Reader).Int)
		case "priority":
			in.Priority = nullable(r, (*plainjson.Reader).Int)
		case "annotations":
			in.Annotations = value(nullable(r, readMap))
		case "ttl":
			in.TTL = readScalar(r, scalar.UnmarshalDuration)
		default:
			r.Fail()
		}
	}, "cluster", "protocol", "service", "address")
	return in
}
