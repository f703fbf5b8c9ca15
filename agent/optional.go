package agent

import (
	"github.com/muster-cloud/muster/agent/artifact"
	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/client"
)

// The optional abilities of a Registry. Those of the other parts are in optional_test.go.
var (
	_ credentials.Renewer = (*client.Client)(nil)
	_ Requests            = (*client.Client)(nil)
	_ Sessions            = (*client.Client)(nil)
	_ artifact.Uploads    = (*client.Client)(nil)
	_ secretSource        = (*client.Client)(nil)
)
