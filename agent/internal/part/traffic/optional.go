package traffic

import "github.com/muster-cloud/muster/client"

// The optional abilities of a Registry.
var (
	_ directoryReporter = (*client.Client)(nil)
	_ directorySource   = (*client.Client)(nil)
	_ pathPlanner       = (*client.Client)(nil)
	_ peerFollower      = (*client.Client)(nil)
	_ routeSource       = (*client.Client)(nil)
)
