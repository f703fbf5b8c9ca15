package traffic

import (
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn"
)

// The optional abilities of the real driver and router, which this package must not import.
var (
	_ callerLister      = (*nspawn.Driver)(nil)
	_ ingressHost       = (*nspawn.Driver)(nil)
	_ lookupLister      = (*nspawn.Driver)(nil)
	_ escapeLister      = (*network.Router)(nil)
	_ prober            = (*nspawn.Driver)(nil)
	_ writeInspector    = (*nspawn.Driver)(nil)
	_ nodeDialer        = (*nspawn.Driver)(nil)
	_ resolverReader    = (*nspawn.Driver)(nil)
	_ DirectoryConsumer = (*nspawn.Driver)(nil)
	_ DirectoryConsumer = (*network.Router)(nil)
	_ pathInspector     = (*network.Router)(nil)
	_ pathRouter        = (*network.Router)(nil)
	_ repairer          = (*network.Router)(nil)
	_ watcher           = (*network.Router)(nil)
)
