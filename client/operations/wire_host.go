package operations

import "github.com/muster-cloud/muster/model"

// MarshalHost writes a host as it came.
func MarshalHost(o *model.Host) ([]byte, error) { return marshal(o) }

// UnmarshalHost reads a host.
func UnmarshalHost(b []byte, o *model.Host) error { return unmarshal(b, o) }

// MarshalHostConnection writes a page of hosts as it came.
func MarshalHostConnection(o *model.HostConnection) ([]byte, error) { return marshal(o) }

// UnmarshalHostConnection reads a page of hosts.
func UnmarshalHostConnection(b []byte, o *model.HostConnection) error { return unmarshal(b, o) }
