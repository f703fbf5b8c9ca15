package identity

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// Identity is the state that an agent stores across restarts.
type Identity struct {
	UID         model.NodeUID `json:"uid"`        // issued by the registry; empty before the first registration
	Birth       string        `json:"birth"`      // secret by which a registry knows the agent before it has a UID
	ClusterUID  string        `json:"clusterUid"` // cluster of the registry that issued UID
	Epoch       string        `json:"epoch"`      // of recent assignments; empty: it has had none
	Incarnation int64         `json:"incarnation"`
	BootID      string        `json:"bootId"`
	// Revive are the machines that a restart of the host has ended and that have not been started again yet.
	Revive []string `json:"revive,omitempty"`
	// Former are the disks of machines from before the node joined again. The registry must not mistake these machines
	// for its own assignments to this node.
	Former []string `json:"former,omitempty"`
	// Port is the port to which the agent has moved, because a service asked for its first one.
	Port int `json:"port,omitempty"`
}

// Become makes this the identity of a node that joined as uid. Existing disks stay, but belong to another node.
func (is *Identity) Become(uid model.NodeUID, disks []string) {
	if uid == "" || is.UID == uid {
		return
	}
	is.Former = disks
	is.UID, is.Birth, is.ClusterUID, is.Epoch = uid, "", "", ""
}

// File stores an identity on disk. While it is open, the state directory is locked.
type File struct {
	Path   string
	lock   *os.File
	Damage error // why the file could not be read and its copy was used; nil: it could be read

	writing   sync.Mutex // held while writing to the disk; readers do not wait for it
	unwritten bool       // the last change is not on the disk; guarded by writing

	mu  sync.Mutex
	now Identity
}

// The files with the identity in a state directory. The copy is written first, so that it is never older than the
// original.
const (
	fileName = "agent.json"
	copyName = "agent.copy.json"
)

// lockFile is locked by the agent that uses the state directory.
const lockFile = "agent.lock"

// lockWait is the maximum time to wait for the lock. A child process that a killed agent had just started may still
// hold it for a moment.
const lockWait = 2 * time.Second

// Open locks the state directory, which it creates if it is missing, and reads the identity. CONFLICT: another
// agent uses the directory.
func Open(ctx context.Context, dir string) (*File, error) {
	if err := os.MkdirAll(dir, 0o711); err != nil {
		return nil, fmt.Errorf("create the agent's state directory: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the lock of the agent's state directory: %w", err)
	}
	if err := waitForLock(ctx, lock); err != nil {
		_ = lock.Close()
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("lock the agent's state directory: %w", err)
		}
		return nil, InUseError(dir)
	}
	f := &File{Path: filepath.Join(dir, fileName), lock: lock}
	f.now, err = readFile(f.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		self, copyErr := readFile(filepath.Join(dir, copyName))
		if copyErr == nil {
			f.now, f.Damage = self, err
			return f, nil
		}
		_ = lock.Close()
		return nil, fmt.Errorf("read the agent's identity %s: %w; remove the file, run muster node forget NAME and "+
			"muster token create with an ADMIN key, then muster agent --join TOKEN@HOST on this machine, and muster "+
			"instance adopt for its instances, which continue to run", f.Path, err)
	}
	return f, nil
}

// Peek returns the identity in a state directory without locking it. It is zero if the file cannot be read.
func Peek(dir string) Identity {
	self, _ := readFile(filepath.Join(dir, fileName))
	return self
}

func readFile(path string) (self Identity, err error) {
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &self)
	}
	return self, err
}

// ClusterOf returns the UID of the cluster in which a node was last registered, according to its state directory;
// empty: unknown.
func ClusterOf(dir string, uid model.NodeUID) string {
	for _, name := range []string{fileName, copyName} {
		if self, err := readFile(filepath.Join(dir, name)); err == nil && self.UID == uid {
			return self.ClusterUID
		}
	}
	return ""
}

// InUseError returns the CONFLICT for a state directory that another agent uses.
func InUseError(dir string) error {
	return model.Errorf(model.Conflict,
		"another agent uses the state directory %s: stop it, or choose another directory with --state-dir", dir)
}

// AtWork reports whether an agent uses a state directory. It is false if this user may not read the agent's lock.
func AtWork(dir string) bool {
	lock, err := os.Open(filepath.Join(dir, lockFile))
	if err != nil {
		return false
	}
	defer func() { _ = lock.Close() }() // unlocks it
	return errors.Is(syscall.Flock(int(lock.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}

func waitForLock(ctx context.Context, lock *os.File) error {
	for deadline := time.Now().Add(lockWait); ; {
		err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil || !time.Now().Before(deadline) || !delay.Sleep(ctx, 20*time.Millisecond) {
			return err
		}
	}
}

// Close unlocks the state directory.
func (f *File) Close() { _ = f.lock.Close() }

// Read returns a copy of the identity.
func (f *File) Read() Identity {
	f.mu.Lock()
	defer f.mu.Unlock()
	self := f.now
	self.Revive, self.Former = slices.Clone(self.Revive), slices.Clone(self.Former)
	return self
}

// Update changes the identity. If the change cannot be written, it is still valid in memory, and flush writes it later.
func (f *File) Update(change func(*Identity)) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	next := f.Read()
	change(&next)
	f.mu.Lock()
	f.now = next
	f.mu.Unlock()
	return f.writeLocked(next)
}

// Flush writes the changes that update could not write. It doesn't wait for a write in progress, which includes them.
func (f *File) Flush() error {
	if !f.writing.TryLock() {
		return nil
	}
	defer f.writing.Unlock()
	if !f.unwritten {
		return nil
	}
	return f.writeLocked(f.Read())
}

// writeLocked replaces both files and syncs their directory, because an incarnation must never decrease. The caller
// holds f.writing.
func (f *File) writeLocked(self Identity) error {
	f.unwritten = true
	text, err := json.MarshalIndent(self, "", "  ")
	if err != nil {
		return fmt.Errorf("write the agent's identity: %w", err)
	}
	for _, path := range []string{filepath.Join(filepath.Dir(f.Path), copyName), f.Path} {
		if err := replace.File(path, append(text, '\n')); err != nil {
			return fmt.Errorf("write the agent's identity: %w", err)
		}
	}
	if err := replace.SyncDir(filepath.Dir(f.Path)); err != nil {
		return fmt.Errorf("write the agent's identity: %w", err)
	}
	f.unwritten = false
	return nil
}
