package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/internal/replace"
)

const (
	// commandLimit is the timeout of the commands before and after a backup.
	commandLimit = time.Hour
	// lastCommandLimit is the time that an agent which stops gives the command after a backup.
	lastCommandLimit = 5 * time.Second
	// owedFile, in the state directory, has the command after a backup until it has run. That command may have to undo
	// what the command before has done, so the next agent runs it if this one is killed.
	owedFile = "after-backup.json"
)

// backupCommand is a command that runs in a replica before or after a backup.
type backupCommand struct {
	Setting string           `json:"setting"`
	Service muster.ServiceID `json:"service"` // empty: no replica runs
	Words   []string         `json:"words"`   // empty: there is none
}

func (c backupCommand) absent() bool { return c.Service == "" || len(c.Words) == 0 }

func (a *Agent) owedPath() string { return filepath.Join(a.o.StateDir, owedFile) }

func (a *Agent) runCommand(ctx context.Context, c backupCommand) error {
	if c.absent() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commandLimit)
	defer cancel()
	if err := a.services.RunBeside(ctx, c.Service, c.Words); err != nil {
		return fmt.Errorf("the app's %s has failed: %w", c.Setting, err)
	}
	return nil
}

// beforeBackup runs the command before a backup. The caller must call after, which runs the other command even if the
// task was cancelled.
func (a *Agent) beforeBackup(ctx context.Context, t *volumeTask) (after func() error, err error) {
	owed := backupCommand{"afterBackup", t.Service, t.Policy.After}
	if text, _ := json.Marshal(owed); !owed.absent() { // cannot fail for strings
		if err := replace.File(a.owedPath(), text); err != nil { // a full disk is no reason to make no backup
			a.o.Logger.Warn("afterBackup will not run if the agent is killed now", "job", t.Job, "err", err)
		}
	}
	after = func() error {
		last, cancel := context.WithCancel(context.WithoutCancel(ctx))
		var watching sync.WaitGroup
		watching.Go(func() {
			select {
			case <-t.agentEnds:
				sleep(last, lastCommandLimit, nil)
				cancel()
			case <-last.Done():
			}
		})
		defer watching.Wait()
		defer cancel()
		return a.settleOwed(last, owed)
	}
	return after, a.runCommand(ctx, backupCommand{"beforeBackup", t.Service, t.Policy.Before})
}

// settleOwed runs the command after a backup. It stays owed if ctx ends first.
func (a *Agent) settleOwed(ctx context.Context, c backupCommand) error {
	err := a.runCommand(ctx, c)
	if !c.absent() && (err == nil || ctx.Err() == nil) {
		_ = os.Remove(a.owedPath()) // otherwise it runs once more
	}
	return err
}

// runOwedCommand runs the command after a backup that an earlier agent has begun, once the services are known.
func (a *Agent) runOwedCommand(ctx context.Context) {
	var c backupCommand
	if text, err := os.ReadFile(a.owedPath()); err != nil || json.Unmarshal(text, &c) != nil {
		return
	}
	if err := a.settleOwed(ctx, c); err != nil && ctx.Err() == nil {
		a.o.Logger.Warn("the command after an interrupted backup has failed", "service", c.Service, "err", err)
	}
}
