package agent

import (
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn"
)

// The optional abilities of the real parts that the agent must not import.
var (
	_ Relauncher                   = (*nspawn.Driver)(nil)
	_ callerLister                 = (*nspawn.Driver)(nil)
	_ directoryConsumer            = (*nspawn.Driver)(nil)
	_ ingressHost                  = (*nspawn.Driver)(nil)
	_ prober                       = (*nspawn.Driver)(nil)
	_ resolverReader               = (*nspawn.Driver)(nil)
	_ directoryConsumer            = (*network.Router)(nil)
	_ pathInspector                = (*network.Router)(nil)
	_ pathRouter                   = (*network.Router)(nil)
	_ repairer                     = (*network.Router)(nil)
	_ watcher                      = (*network.Router)(nil)
	_ interface{ Removed() int64 } = (*image.Puller)(nil)
)
