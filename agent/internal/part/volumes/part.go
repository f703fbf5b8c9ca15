package volumes

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/agent/internal/restic"
	"github.com/muster-cloud/muster/internal/backup/snapshot"
	"github.com/muster-cloud/muster/model"
)

// Node is the rest of the agent. What it returns must not be changed.
type Node interface {
	// Assignments returns the last assignments; nil: there are none yet.
	Assignments() (desired *model.Assignments, fetched time.Time)
	// AcceptedReport returns the last report that the server has accepted; nil: unknown.
	AcceptedReport() *model.ReportInstancesInput
	// Launches returns the instances that are being launched.
	Launches() []*model.Assignment
	// Wants reports whether a machine should run.
	Wants(machine string) bool
	// Interval returns the time between heartbeats.
	Interval() time.Duration
	// TriggerFetch has the assignments fetched.
	TriggerFetch()
	// TriggerReport has a report sent. It must take no lock.
	TriggerReport()
}

// Services runs the commands around backups, as deploy.Manager does.
type Services interface {
	RunBeside(ctx context.Context, id model.ServiceID, command []string) error
	Reports(machine string) []model.ServiceReportInput
}

// Images downloads the images of apps that move to the node.
type Images interface {
	Has(digest string) bool
	Pull(ctx context.Context, name, digest string) error
}

// Options configures a Part. All fields but Images are required.
type Options struct {
	ID       model.NodeID
	StateDir string
	Driver   driver.Driver
	Registry any // only its optional abilities are used
	Services Services
	Images   Images
	Logger   *slog.Logger
}

// Part has the agent's knowledge of the node's volumes.
type Part struct {
	node     Node
	o        Options
	tasksDue loop.Signal

	changes  sync.Mutex  // held while a directory is created, marked or renamed
	removing atomic.Bool // volumes are being removed
	stuck    sync.Map    // the paths of the directories that do not answer
	sizes    sync.Map    // the volumeSize by name
	fills    sync.Map    // by name, the semaphore that is held during a fill
	states   sync.Map    // by key, the descriptions that the server reads in pieces
	imports  sync.Map    // by job, the channel of its importStream
	held     sync.Map    // the heldCopy values that wait for a restore
	uses     volumeUses
	pauses   pauseGate

	withheld map[string][]model.NodeConditionInput // by machine; only FindWithheld uses it

	mu      sync.Mutex                        // guards results; taken after the agent's lock
	results map[taskID]model.VolumeTaskResult // of the assigned tasks that have ended
}

// New returns a Part. Run starts its work.
func New(node Node, o Options) *Part {
	return &Part{
		node:     node,
		o:        o,
		tasksDue: loop.NewSignal(),
		withheld: map[string][]model.NodeConditionInput{},
		results:  map[taskID]model.VolumeTaskResult{},
	}
}

// Run runs tasks, and watches and measures the volumes. It returns nil after ctx and all tasks have ended.
func (p *Part) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { p.runVolumeTasks(ctx) })
	loops.Go(func() { p.watchVolumes(ctx) })
	loops.Go(func() { p.measureVolumes(ctx) })
	loops.Wait()
	return nil
}

// NoteAssignments has tasks started and cancelled. Call it after each fetch of the assignments.
func (p *Part) NoteAssignments() { p.tasksDue.Raise() }

// Features returns the node's features that concern volumes.
func (p *Part) Features() []string {
	if _, ok := p.o.Driver.(volumeHost); !ok {
		return nil
	}
	features := []string{model.FeatureVolumeIDs, model.FeatureProjectData, model.FeatureVolumeFiles}
	if _, hasRoots := p.o.Driver.(driver.Roots); hasRoots {
		features = append(features, model.FeatureRootVolumes, model.FeatureKeysAside)
	}
	if _, hasRepositories := p.o.Registry.(snapshot.Opener); hasRepositories || restic.Installed() {
		features = append(features, model.FeatureRestic, model.FeatureBackupRepair)
	}
	return features
}

// desired returns the last assignments, or empty ones.
func (p *Part) desired() *model.Assignments {
	if desired, _ := p.node.Assignments(); desired != nil {
		return desired
	}
	return &model.Assignments{}
}

func (p *Part) newFailureLog(text string) *loop.FailureLog {
	return loop.NewFailureLog(p.o.Logger.With("node", p.o.ID), text)
}
