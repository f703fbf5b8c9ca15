package operations

import "github.com/muster-cloud/muster/model"

// MarshalProjectAppsInput writes the input with its duration as text.
func MarshalProjectAppsInput(in *model.ProjectAppsInput) ([]byte, error) { return marshal(in) }
