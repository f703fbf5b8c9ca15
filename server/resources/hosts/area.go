package hosts

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/agentcalls"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// The stored kinds. The sealed part of a host is a hostSecrets, and that of the others a hostcert.Pair.
const (
	storedHosts  = state.Kind[model.Host](model.KindHost)
	certificates = state.Kind[certificate](model.KindCertificate)
	issuers      = state.Kind[issuer](model.KindIssuer)
)

// longestRest limits the time that a change waits for the next pass.
const longestRest = 100 * time.Millisecond

// Area manages domains and their certificates, and sends their routes to the nodes. Its methods are safe for concurrent
// use.
type Area struct {
	core     *base.Core
	agents   *agentcalls.Area
	feed     feed
	requests requestCounts
	atRisk   struct {
		sync.Mutex
		nameQueue
	}
}

// New returns the area. It starts nothing.
func New(c *base.Core, agents *agentcalls.Area) *Area {
	r := &Area{core: c, agents: agents}
	r.feed.changed = make(chan struct{})
	r.feed.reports = map[model.NodeUID]*model.ReportIngressInput{}
	r.feed.denials = map[model.NodeUID]denials{}
	r.feed.streams = map[model.NodeUID]int{}
	r.feed.challenges = map[string]string{}
	r.requests.byApp = map[model.AppID]*appCounts{}
	return r
}

// Run keeps certificates and the table up to date until ctx ends.
func (r *Area) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	p := &publisher{Area: r}
	n := &renewer{Area: r, workers: &workers, wake: make(chan struct{}, 1), pauses: map[string]pause{}}
	return base.RunAll(ctx,
		controller.Loop{Hub: r.core.Hub, Pass: p.publishChanges, LongestRest: longestRest}.Run,
		controller.Loop{Hub: r.core.Hub, Wake: n.wake, Pass: n.renewCertificates, LongestRest: longestRest}.Run)
}

func (r *Area) now() time.Time { return state.Stamp(r.core.Opts.Now()) }

func seal(secrets any) []byte {
	text, _ := json.Marshal(secrets) // cannot fail for these types
	return text
}

// unseal returns the zero value if there is no row.
func unseal[T any](row *model.Object) (secrets T) {
	if row != nil {
		_ = json.Unmarshal(row.Sealed, &secrets) // the objects of a past state have no sealed part
	}
	return secrets
}

func isOwnKind(c *model.Change) bool {
	return c.Kind == model.KindHost || c.Kind == model.KindCertificate || c.Kind == model.KindIssuer
}

// RowTypes returns the types of the rows that this area stores.
func RowTypes() []state.RowType {
	return []state.RowType{
		storedHosts.RowType(""),
		certificates.RowType(""),
		issuers.RowType(""),
		formerHosts.RowType(formerKey("")),
		pendingUpdates.RowType(updateKey("")),
		awaitedSafeguards.RowType(safeguardsKey("")),
		deferredHosts.RowType(deferredKey("")),
	}
}
