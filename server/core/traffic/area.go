package traffic

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/agentcalls"
	"github.com/muster-cloud/muster/server/resources/network"
)

// View is a short name for the parameter of mutations.
type View = state.View

// longestRest limits the time that a change waits for the next pass.
const longestRest = 100 * time.Millisecond

// Area streams the directory of owners and instances to the nodes, and diagnoses connections. Its methods are safe
// for concurrent use.
type Area struct {
	core       *base.Core
	network    *network.Area
	agentcalls *agentcalls.Area

	stream       stream
	addressesDue chan struct{}
}

// New returns the area. It starts nothing.
func New(c *base.Core, n *network.Area, calls *agentcalls.Area) *Area {
	return &Area{
		core:         c,
		network:      n,
		agentcalls:   calls,
		stream:       stream{changed: make(chan struct{})},
		addressesDue: make(chan struct{}, 1),
	}
}

// Run keeps the directory up to date until ctx ends.
func (r *Area) Run(ctx context.Context) error {
	p := &publisher{Area: r}
	pass := func(ctx context.Context) time.Duration {
		if wait := r.stream.untilNextUpdate(); wait > 0 {
			delay.Sleep(ctx, wait)
		}
		return p.publishChanges(ctx)
	}
	loop := controller.Loop{Hub: r.core.Hub, Pass: pass, LongestRest: longestRest, Prompt: true, Gap: longestGap}
	return loop.Run(ctx)
}

// AddressesDue receives a value when an owner lacks a usable address, and a change may have freed one.
func (r *Area) AddressesDue() <-chan struct{} { return r.addressesDue }
