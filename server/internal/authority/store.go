package authority

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// Dir is the directory of the authority's files, in the data directory.
const Dir = "ca"

const (
	authorityFile = "ca.pem" // copy of the private key and the certificates in the database
	bundleFile    = "ca.crt" // certificates for clients, without the key
	// endWarning is the remaining validity below which the server logs a warning.
	endWarning = 365 * 24 * time.Hour
)

// Store stores the certificate authority in the database.
type Store interface {
	// Authority returns nil if there is none.
	Authority(ctx context.Context) ([]byte, error)
	SaveAuthority(ctx context.Context, pem []byte) error
}

// Open loads the certificate authority from the database. It creates a new one at the first start, or if replace is
// true.
//
// The file ca.pem has a copy. The first releases stored the authority only there, and a database that is restored from
// a backup can have an outdated authority or none. In both cases, Open takes the authority from the file.
func (a *Authority) Open(ctx context.Context, cluster string, replace bool) error {
	if err := os.MkdirAll(a.dir, 0o755); err != nil {
		return fmt.Errorf("make the directory of the certificate authority: %w", err)
	}
	var ca *auth.CA
	var err error
	if !replace {
		if ca, err = a.find(ctx, cluster); err != nil {
			return err
		}
	}
	if ca == nil {
		if ca, err = auth.NewCA(cluster, a.now()); err != nil {
			return err
		}
		a.log.Info("a certificate authority was created", "ends", ca.NotAfter())
	}
	if left := ca.NotAfter().Sub(a.now()); left < endWarning {
		a.log.Warn("the certificate authority expires soon: run muster ca rotate", "at", ca.NotAfter())
	}
	return a.save(ctx, ca)
}

// Follow activates the authority in the database of one of several servers, or that in the file until there is one.
// It does not write to the database.
func (a *Authority) Follow(ctx context.Context, cluster string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	ca, err := a.stored(ctx, cluster)
	if err == nil && ca == nil {
		ca, err = a.inFile(cluster, false)
	}
	switch {
	case err != nil:
		return err
	case ca == nil:
		return model.Errorf(model.Conflict, "%s is missing: remove this server with muster server remove, empty its "+
			"data directory, and join again", a.path())
	case a.ca != nil && a.ca.Pin() == ca.Pin():
		return nil
	}
	a.ca, a.own = ca, nil
	text, err := ca.Encode()
	if err == nil {
		err = errors.Join(os.MkdirAll(a.dir, 0o755), a.writeFiles(ca, text))
	}
	if err != nil {
		a.log.Warn("the files of the certificate authority were not written", "err", err)
	}
	return nil
}

// find returns the authority of the cluster, or nil if there is none yet.
func (a *Authority) find(ctx context.Context, cluster string) (*auth.CA, error) {
	stored, err := a.stored(ctx, cluster)
	if err != nil {
		return nil, err
	}
	inFile, err := a.inFile(cluster, stored != nil)
	if err != nil {
		return nil, err
	}
	if stored != nil && inFile == nil {
		a.log.Warn("the file of the certificate authority is written from the database, which is normal after a "+
			"restore; if you deleted it to replace the authority, start once with --new-ca",
			"file", a.path())
	}
	return newerAuthority(stored, inFile), nil
}

// Reserve stores an authority in the database of a server without TLS: the one in ca.pem, or a new one. Every backup
// then has the authority that nodes will trust once the server uses TLS.
func (a *Authority) Reserve(ctx context.Context, cluster string) error {
	ca, err := a.find(ctx, cluster)
	if err != nil {
		a.log.Warn("the certificate authority cannot be read; backups may lack it", "err", err)
		return nil
	}
	if ca == nil {
		if ca, err = auth.NewCA(cluster, a.now()); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(a.dir, 0o755); err != nil {
		return fmt.Errorf("make the directory of the certificate authority: %w", err)
	}
	return a.save(ctx, ca)
}

func (a *Authority) path() string { return filepath.Join(a.dir, authorityFile) }

// stored returns the authority in the database, or nil if there is none.
func (a *Authority) stored(ctx context.Context, cluster string) (*auth.CA, error) {
	text, err := a.store.Authority(ctx)
	if err != nil || text == nil {
		return nil, err
	}
	ca, err := auth.DecodeCA(text)
	if err != nil {
		return nil, model.Errorf(model.Invalid,
			"the certificate authority in the database cannot be read: %w; restore a backup, or start with --new-ca and let every node join again", err)
	}
	if ca.ClusterUID() != cluster {
		return nil, model.Errorf(model.Conflict,
			"the certificate authority in the database belongs to another cluster: restore a backup, "+
				"or start with --new-ca and let every node join again")
	}
	return ca, nil
}

// inFile returns the authority in ca.pem, or nil if the file does not exist. If spare is true, the database has the
// authority as well.
func (a *Authority) inFile(cluster string, spare bool) (*auth.CA, error) {
	text, err := keyfile.Read(a.path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	remedy := "restore it from a backup, or remove the file and let every node join again"
	if spare {
		remedy = "remove the file; it is written again from the database, which is part of each backup"
	}
	ca, err := auth.DecodeCA(text)
	if err != nil {
		return nil, model.Errorf(model.Invalid,
			"the certificate authority %s cannot be read: %w; %s", a.path(), err, remedy)
	}
	if ca.ClusterUID() != cluster {
		return nil, model.Errorf(model.Conflict,
			"%s is the certificate authority of another cluster than the database beside it: %s", a.path(), remedy)
	}
	return ca, nil
}

// newerAuthority returns the authority in the database, unless the file has a later rotation of it. That happens after
// an older database was restored.
func newerAuthority(stored, inFile *auth.CA) *auth.CA {
	if stored == nil {
		return inFile
	}
	if inFile == nil {
		return stored
	}
	newest := stored.Roots()[0]
	older := inFile.Roots()[1:]
	if slices.ContainsFunc(older, func(c *x509.Certificate) bool { return c.Equal(newest) }) {
		return inFile
	}
	return stored
}

// save stores an authority and then activates it. The database is written first because it is authoritative.
func (a *Authority) save(ctx context.Context, ca *auth.CA) error {
	text, err := ca.Encode()
	if err != nil {
		return err
	}
	before, err := a.store.Authority(ctx)
	if err != nil {
		return err
	}
	if !bytes.Equal(before, text) {
		if err := a.store.SaveAuthority(ctx, text); err != nil {
			return err
		}
	}
	a.ca, a.own = ca, nil
	return a.writeFiles(ca, text)
}

// BundlePath returns the path of the file with the certificates for clients.
func (a *Authority) BundlePath() string { return filepath.Join(a.dir, bundleFile) }

// CreateFiles writes the authority that a joining server has received, for Follow to read. text is its encoding.
func (a *Authority) CreateFiles(ca *auth.CA, text []byte) error {
	if err := os.MkdirAll(a.dir, 0o755); err != nil {
		return err
	}
	return a.writeFiles(ca, text)
}

// writeFiles writes the copy in ca.pem, and ca.crt for clients.
func (a *Authority) writeFiles(ca *auth.CA, text []byte) error {
	if before, err := keyfile.Read(a.path()); err != nil || !bytes.Equal(before, text) {
		if err := keyfile.Write(a.path(), text); err != nil {
			return fmt.Errorf("write the copy of the certificate authority: %w", err)
		}
	}
	path, bundle := a.BundlePath(), auth.EncodeBundle(ca.Roots())
	if before, _ := os.ReadFile(path); bytes.Equal(before, bundle) {
		return nil // the disk may be full
	}
	if err := replace.Atomically(path, bundle, 0o644); err != nil {
		return fmt.Errorf("write the authority's certificates: %w", err)
	}
	return nil
}
