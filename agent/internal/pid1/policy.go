package pid1

import "encoding/binary"

// Profile is the name of the AppArmor profile of instances.
const Profile = "muster-instance"

// Policy is what muster-init applies to an instance. A supervisor writes it beside its own copy of the program, so the
// format may change.
type Policy struct {
	Own      uint64 // capabilities that muster-init keeps
	AppArmor bool   // change to Profile
	Filter   []byte // seccomp instructions, in the byte order of the machine
}

// Bytes returns the content of PolicyFile.
func (p Policy) Bytes() []byte {
	b := make([]byte, policyHeader)
	binary.NativeEndian.PutUint64(b, p.Own)
	b[16] = flag(p.AppArmor)
	return append(b, p.Filter...)
}

// policyHeader is the size of the fields before Filter, which has to be aligned.
const policyHeader = 24

// ParsePolicy is the inverse of Policy.Bytes.
func ParsePolicy(b []byte) (Policy, bool) {
	if len(b) <= policyHeader {
		return Policy{}, false
	}
	return Policy{
		Own:      binary.NativeEndian.Uint64(b),
		AppArmor: b[16] == 1,
		Filter:   b[policyHeader:],
	}, true
}
