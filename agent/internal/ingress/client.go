package ingress

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/companion"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/internal/applog"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/sys/replace"
)

// checkInterval is the time between two collections of records, and between two attempts after a failure.
const checkInterval = time.Second

// Host says how a node runs the process. All fields are required.
type Host struct {
	Dir     string // for the files of the ingress; created if missing
	Program string // the path of the binary; an ingress that runs another one is replaced
	// Start starts a process that calls Run with Dir. It returns the process if that is a child, else nil.
	Start func(ctx context.Context) (*os.Process, error)
	// Release removes what Start has created, after the end of the process.
	Release func()
	Logs    applog.Store
}

// Client keeps the ingress running while the node has hosts, and sends it the state. Only Run and Stop wait for the
// process, and must not overlap. The other methods are safe for concurrent use.
type Client struct {
	host Host
	log  *slog.Logger
	due  loop.Signal

	mu      sync.Mutex
	table   *routing.Table
	names   directory.Directory
	pending []*directory.Update // not yet sent

	pages pageSamples

	process      companion.Handle
	sent, stored state
	foreign      foreignPorts
	memory       storedMemory
}

// state has the settings and routes of the ingress or of its file. The table is nil if they are unknown.
type state struct {
	settings Settings
	table    *routing.Table
}

// NewClient returns a client. It starts nothing.
func NewClient(host Host, log *slog.Logger) *Client {
	return &Client{
		host: host,
		log:  log,
		due:  loop.NewSignal(),
		process: companion.Handle{
			Name:    "ingress",
			Dir:     host.Dir,
			Program: host.Program,
			Start:   host.Start,
			Logger:  log,
		},
	}
}

// LoadRoutes reads the routes that were stored for the node with a uid. Call it before Run.
func (c *Client) LoadRoutes(node string) {
	switch stored, ok := readState(c.host.Dir); {
	case ok && stored.Settings.Node == node:
		c.ApplyRoutes(stored.Routes)
		c.pages.load(c.host.Dir)
	case ok:
		c.ApplyRoutes(&routing.Update{Complete: true})
	}
}

// ApplyRoutes changes the routes. Run delivers them.
func (c *Client) ApplyRoutes(u *routing.Update) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.table = cmp.Or(c.table, &routing.Table{}).After(u)
	c.due.Raise()
}

// ApplyDirectory changes the replicas. It never fails: Run delivers them.
func (c *Client) ApplyDirectory(_ context.Context, _ string, u *directory.Update) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names.Apply(u)
	if c.table != nil {
		c.pending = append(c.pending, u)
		c.due.Raise()
	}
	return nil
}

// Run delivers changes, and replaces an ingress that has ended, is stuck or is outdated, until ctx ends. The ingress
// then continues. Run calls observe after each change, and each second while the node has hosts.
func (c *Client) Run(ctx context.Context, settings func() Settings, observe func(Status)) {
	defer c.process.Disconnect()
	var tick <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.due:
		case <-tick:
		}
		c.mu.Lock()
		table, changes := c.table, c.pending
		c.pending = nil
		if !c.process.Connected() && len(table.Sites) > 0 {
			changes = []*directory.Update{c.names.Snapshot()}
		}
		c.mu.Unlock()
		if len(table.Sites) == 0 {
			c.Stop()
			observe(Status{Table: table})
			continue
		}
		status := c.deliver(ctx, state{settings(), table}, changes)
		if ctx.Err() == nil || len(status.Requests) > 0 { // the ingress hands out each count only once
			observe(status)
		}
		tick = delay.Tick(checkInterval)
	}
}

// deliver brings file and process up to date.
func (c *Client) deliver(ctx context.Context, wanted state, changes []*directory.Update) Status {
	status := Status{HasHosts: true, Outages: c.memory.outages} // a crash of the ingress ends no outage
	if err := c.storeState(wanted); err != nil {
		status.setFailure("the ingress cannot store its routes, and would lack them after a boot", err)
	}
	c.process.ReapChildren()
	var startErr error
	if !c.process.Connected() {
		c.sent = state{}
		startErr = c.process.ConnectOrStart(ctx)
	}
	r := wanted.since(c.sent)
	r.Directory = changes
	r.Collect = true
	var answer response
	if err := c.process.Call(r, &answer); err != nil {
		if c.sent.table != nil { // it has just ended
			c.due.Raise()
		}
		status.Problem = status.setFailure("the ingress does not run; the agent retries", cmp.Or(startErr, err))
		return status
	}
	c.sent = wanted
	status.Table = wanted.table
	status.Unreachable = answer.Unreachable
	status.Outages = outageInputs(answer.Outages)
	status.Requests = c.storeRecords(answer.Records)
	c.openPorts(wanted.settings, answer.Listening, &status)
	c.storeMemory(status)
	c.pages.store(c.host.Dir, wanted.table)
	return status
}

// since returns the request that leads from an earlier state to s.
func (s state) since(earlier state) (r request) {
	if !reflect.DeepEqual(s.settings, earlier.settings) {
		r.Settings = &s.settings
	}
	if s.table != earlier.table {
		r.Routes = s.table.Since(earlier.table)
	}
	return r
}

func (c *Client) storeState(s state) error {
	if s.table == c.stored.table && reflect.DeepEqual(s.settings, c.stored.settings) {
		return nil
	}
	text, _ := json.Marshal(s.since(state{})) // cannot fail for these types
	err := os.MkdirAll(c.host.Dir, 0o700)
	if err == nil {
		err = replace.File(filepath.Join(c.host.Dir, stateFile), text)
	}
	if cause, ok := errors.AsType[unix.Errno](err); ok {
		return cause // without the temporary name: each new text of a condition costs a commit
	}
	if err == nil {
		c.stored = s
	}
	return err
}

// Stop ends the ingress, waits for that, and deletes its files.
func (c *Client) Stop() {
	if _, err := os.Stat(c.host.Dir); err != nil {
		return
	}
	c.process.Disconnect()
	c.process.Connect()
	var answer response
	if c.process.Call(request{Collect: true}, &answer) == nil {
		c.storeRecords(answer.Records)
	}
	c.process.EndProcess(unix.SIGTERM)
	c.process.Disconnect()
	c.process.ReapChildren()
	if err := os.RemoveAll(c.host.Dir); err != nil { // this also ends predecessors
		c.log.Warn("the files of the ingress cannot be removed", "err", err)
	}
	c.stored = state{}
	c.memory = storedMemory{}
	c.pages.forget()
	c.host.Release()
}
