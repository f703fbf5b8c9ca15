package operations

import "github.com/muster-cloud/muster/model"

// MarshalRehearseProjectInput writes what to rehearse.
func MarshalRehearseProjectInput(in *model.RehearseProjectInput) ([]byte, error) { return marshal(in) }

// MarshalRehearsal writes a rehearsal as it came.
func MarshalRehearsal(r *model.Rehearsal) ([]byte, error) { return marshal(r) }

// UnmarshalRehearsal reads a rehearsal.
func UnmarshalRehearsal(b []byte, r *model.Rehearsal) error { return unmarshal(b, r) }
