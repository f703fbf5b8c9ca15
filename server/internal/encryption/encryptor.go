package encryption

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/backups"
)

// eraseTimeout limits encrypting and erasing on all servers.
const eraseTimeout = 10 * time.Minute

// Encryptor controls encryption at rest for the registry of a term. All fields are required.
type Encryptor struct {
	Self    Member
	Peers   Peers
	Name    string        // of this server
	Cluster func() string // returns its uid
	Backups *backups.Backups
	// Admitting is held while a server joins, which must not miss the key.
	Admitting sync.Locker
	// AtShutdown calls a function when the shutdown of this server begins, unless stop is called before.
	AtShutdown func(func()) (stop func() bool)
	Logger     *slog.Logger
}

// orderAll has each member execute an order. This server is the last, because the others may still need its log.
func (e Encryptor) orderAll(ctx context.Context, o order) error {
	for _, p := range e.Peers.Membership.Others() {
		if _, err := e.Peers.send(ctx, p, o); err != nil {
			return err
		}
	}
	return e.Self.execute(ctx, o)
}

// State returns whether the database is encrypted.
func (e Encryptor) State(ctx context.Context) (*model.Encryption, error) {
	return e.Self.Store.Encryption(ctx)
}

// Check returns CONFLICT unless all servers are ready for Enable.
func (e Encryptor) Check(ctx context.Context) error {
	return notReady(e.orderAll(ctx, order{}))
}

func notReady(err error) error {
	if err == nil {
		return nil
	}
	return model.Errorf(model.Conflict, "nothing was changed, because not all servers are ready: %v; start, upgrade "+
		"or remove it, and try again", err)
}

// Enable gives all servers the key, encrypts the database, and erases the plain values on all servers.
func (e Encryptor) Enable(ctx context.Context) error {
	e.Admitting.Lock()
	defer e.Admitting.Unlock()
	// A large database may take longer than a request.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), eraseTimeout)
	defer cancel()
	defer e.AtShutdown(cancel)()
	if state, err := e.State(ctx); err != nil || state.Status == model.EncryptionOn {
		return err
	}
	key, err := e.Self.Store.EnsureKey(ctx)
	if err != nil {
		return err
	}
	if err := e.orderAll(ctx, order{Key: key}); err != nil {
		return notReady(err)
	}
	if err := e.Self.Store.EncryptAll(ctx); err != nil {
		return err
	}
	if err := e.orderAll(ctx, order{Erase: true, Entry: e.Self.Store.Applied()}); err != nil {
		return model.Errorf(model.Unavailable,
			"encryption is on, but the plain values were not erased: %v; run muster encryption enable again", err)
	}
	e.Logger.Info("encryption at rest is on")
	return e.Self.Store.MarkErased(ctx)
}

// FindCopies lists the copies of the database that may have plain values, on all servers and in the backups.
func (e Encryptor) FindCopies(ctx context.Context, state *model.Encryption) []string {
	found := []string{}
	add := func(place string, err error, copies ...fileCopy) {
		if err != nil {
			found = append(found, fmt.Sprintf("unknown: %v", err))
		}
		for _, c := range copies {
			if state.Since == nil || c.At.Before(*state.Since) {
				found = append(found, place+c.Path)
			}
		}
	}
	add(e.Name+":", nil, e.Self.localCopies()...)
	for _, p := range e.Peers.Membership.Others() {
		copies, err := e.Peers.send(ctx, p, order{})
		add(p.ID.Name()+":", err, copies...)
	}
	if target := e.Backups.Target(); target != nil {
		stored, err := backup.List(ctx, target, e.Cluster())
		add("", err)
		for _, b := range stored {
			if !backup.IsEncrypted(ctx, target, b.Name) {
				add(target.String()+"/", nil, fileCopy{b.Name, b.At})
			}
		}
	}
	if last := e.Backups.Last(); last != nil && !strings.Contains(last.Target, "/") {
		name := "the file from " + last.Target + " at " + last.At.Format(time.RFC3339) + ", unless it is encrypted"
		add("", nil, fileCopy{name, last.At})
	}
	return found
}
