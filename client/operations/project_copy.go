package operations

import "github.com/muster-cloud/muster/model"

// MarshalCopyProjectInput writes the input with its duration as text.
func MarshalCopyProjectInput(in *model.CopyProjectInput) ([]byte, error) { return marshal(in) }
