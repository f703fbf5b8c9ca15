package generated

import "github.com/muster-cloud/muster/model"

// StopAppInput is the input of stopApp.
//
// Deprecated: Use model.StopAppInput.
type StopAppInput = model.StopAppInput
