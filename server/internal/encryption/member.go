package encryption

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/datadir"
	"github.com/muster-cloud/muster/server/internal/ha"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/internal/respond"
)

// Path is the call of the leader with an order. No member can ask for the key: a mere voter
// could pose as another.
const Path = quorum.Prefix + "encryption"

// order tells a server what to do. The answer lists its earlier copies of the database.
type order struct {
	Key   []byte // to store; nil: none
	Erase bool   // the remains of plain values
	Entry uint64 // of the replicated log, from which on all are encrypted
}

// Store is the database of a server.
type Store interface {
	AcceptKey(ctx context.Context, key []byte) error
	EnsureKey(ctx context.Context) ([]byte, error)
	Encryption(ctx context.Context) (*model.Encryption, error)
	EncryptAll(ctx context.Context) error
	Vacuum(ctx context.Context) error
	MarkErased(ctx context.Context) error
	Applied() uint64
}

// Member executes the leader's orders on this server.
type Member struct {
	Membership *ha.Membership
	DataDir    string
	Database   string // the name of its file in DataDir
	Store      Store  // nil: the server only votes
}

// ServeHTTP executes the order in a call to Path.
func (m Member) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	var o order
	err := json.NewDecoder(r.Body).Decode(&o)
	if err == nil {
		err = m.execute(r.Context(), o)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	respond.Result(w, m.localCopies(), nil)
}

func (m Member) execute(ctx context.Context, o order) error {
	if o.Key != nil && m.Store != nil {
		return m.Store.AcceptKey(ctx, o.Key)
	}
	if !o.Erase {
		return datadir.CheckWritable(m.DataDir)
	}
	if g := m.Membership.Group(); g != nil {
		if err := g.EraseLog(ctx, o.Entry); err != nil || m.Store == nil {
			return err
		}
	}
	return m.Store.Vacuum(ctx)
}

// fileCopy is a copy of the database or of the replicated log.
type fileCopy struct {
	Path string
	At   time.Time
}

// localCopies returns what migrations, recoveries, restores and operators have left in and beside the data directory.
func (m Member) localCopies() (copies []fileCopy) {
	dir, _ := filepath.Abs(m.DataDir) // the server has opened it
	paths := []string{filepath.Join(dir+".old", m.Database), filepath.Join(dir, quorum.FormerDir)}
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		suffix, isDatabase := strings.CutPrefix(entry.Name(), m.Database)
		if isDatabase && !slices.Contains([]string{"", "-wal", "-shm"}, suffix) || filepath.Ext(suffix) == ".backup" {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			copies = append(copies, fileCopy{path, info.ModTime()})
		}
	}
	return copies
}
