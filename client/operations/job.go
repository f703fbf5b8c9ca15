package operations

import "github.com/muster-cloud/muster/model"

// MarshalJobInput writes the input with its durations as text.
func MarshalJobInput(in *model.JobInput) ([]byte, error) { return marshal(in) }

// UnmarshalJob reads a job whose durations are text.
func UnmarshalJob(b []byte, job *model.Job) error { return unmarshal(b, job) }
