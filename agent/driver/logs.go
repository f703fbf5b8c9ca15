package driver

import (
	"context"

	"github.com/muster-cloud/muster/model"
)

// Logs is the optional ability to read the console output of machines. A driver retains at least the last LogKept bytes
// for each machine, and not much more, so that a payload cannot fill the disk with its output.
type Logs interface {
	// ReadLog returns the available output from an offset on. It does not wait for more. Offsets count the bytes
	// written since the log began, and stay valid when older output is dropped. A machine continues the log of its
	// predecessor. The machine may have Exited. ErrNotFound: it does not exist.
	ReadLog(ctx context.Context, machine string, r LogRead) (LogPart, error)
}

// LogKept is the minimum number of bytes retained from the end of each log.
const LogKept = 256 << 10

// LogRead selects a part of a log.
type LogRead struct {
	Offset int64 // first byte to read; negative: start with the last Tail lines
	Tail   int   // number of lines, including an unfinished last one; negative: all that is retained
	Limit  int   // maximum number of bytes; at least 1
}

// LogPart is a part of a log.
type LogPart struct {
	Offset int64  // of the first byte; higher than requested if the output there was dropped
	Data   []byte // raw bytes, in any encoding
	End    int64  // offset after the newest available byte
	Ended  bool   // the machine has Exited, and no more output follows
	// FirstGeneration is that of the machine in which the log began. 0 means the machine that was asked for.
	FirstGeneration int64
}

// Next returns the offset after the part.
func (p *LogPart) Next() int64 { return p.Offset + int64(len(p.Data)) }

// AppLogs is the optional ability to store the output of replicas by app, beyond the removal of their processes.
type AppLogs interface {
	// ReadAppLog returns a part of a log without waiting. A log that does not exist is empty.
	ReadAppLog(r model.AppLogRequest) (*model.AppLogAnswerInput, error)
	// TrimAppLogs deletes the lines that exceed the driver's limits of size and age.
	TrimAppLogs() error
	// FreeAppLogSpace deletes the logs of removed apps if their disk is nearly full. selectRemoved returns those of
	// some keys whose apps were removed.
	FreeAppLogSpace(selectRemoved func(keys []string) ([]string, error)) error
	// IsUnrecorded reports whether a process exists that was started without an AppLog.
	IsUnrecorded(ref ProcessRef) bool
}

// LogLinks is the optional ability to give the logs of AppLogs stable paths, at which log shippers read them.
type LogLinks interface {
	// LinkAppLogs takes the keys of the logs in use by their paths; see model.ServiceAssignment.LogPath.
	LinkAppLogs(keys map[string]string) error
}

// AppLog says where and as whose output the lines of a process are stored. The zero value means nowhere.
type AppLog struct {
	Key     string `json:"key"` // see model.App.LogKey
	Replica string `json:"replica"`
	Release int    `json:"release"`
}
