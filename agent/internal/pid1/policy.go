package pid1

import "encoding/binary"

// Profile is the name of the AppArmor profile of instances.
const Profile = "muster-instance"

// Policy configures muster-init for an instance. A supervisor writes it beside its own copy of the program, so the
// format may change.
type Policy struct {
	Own            uint64 // capabilities that muster-init keeps
	Programs       uint64 // capabilities of the programs that it starts; a subset of Own
	Nested         bool   // the entrypoint and each service are process 1 of a PID namespace
	Terminal       bool   // the entrypoint and services get a terminal
	AppArmor       bool   // change to Profile
	IgnoresSignals bool   // it forwards none, and reacts only to Stop
	Filter         []byte // seccomp instructions, in the byte order of the machine
}

// Bytes returns the content of the policy's file.
func (p Policy) Bytes() []byte {
	b := make([]byte, policyHeader)
	binary.NativeEndian.PutUint64(b, p.Own)
	binary.NativeEndian.PutUint64(b[8:], p.Programs)
	b[16] = flag(p.AppArmor)
	b[17] = flag(p.Nested)
	b[18] = flag(p.Terminal)
	b[19] = flag(p.IgnoresSignals)
	return append(b, p.Filter...)
}

// policyHeader is the size of the fields before Filter, which has to be aligned.
const policyHeader = 24

// ParsePolicy is the inverse of Policy.Bytes.
func ParsePolicy(b []byte) (Policy, bool) {
	if len(b) < policyHeader {
		return Policy{}, false
	}
	return Policy{
		Own:            binary.NativeEndian.Uint64(b),
		Programs:       binary.NativeEndian.Uint64(b[8:]),
		AppArmor:       b[16] == 1,
		Nested:         b[17] == 1,
		Terminal:       b[18] == 1,
		IgnoresSignals: b[19] == 1,
		Filter:         b[policyHeader:],
	}, true
}
