// Package certfile reads the certificate of --tls-cert and --tls-key, and reads it again when the files change, so that
// a renewal needs no restart.
package certfile

import (
	"crypto/tls"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
)

// Certificate is the operator's certificate. It is reloaded when its files change.
type Certificate struct {
	cert, key string
	now       func() time.Time
	log       *slog.Logger

	mu      sync.Mutex
	loaded  *tls.Certificate
	version [2]fileVersion
	looked  time.Time
}

// fileVersion identifies a version of a file's content.
type fileVersion struct {
	changed time.Time
	size    int64
}

// lookEvery is the shortest interval between two checks of the files.
const lookEvery = time.Second

// Open reads both files. It returns INVALID if they are unusable, and FORBIDDEN if every user can read the key.
func Open(cert, key string, now func() time.Time, log *slog.Logger) (*Certificate, error) {
	c := &Certificate{cert: cert, key: key, now: now, log: log, looked: now()}
	version, err := c.versions()
	if err != nil {
		return nil, err
	}
	if err := c.loadLocked(version); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Certificate) loadLocked(version [2]fileVersion) error {
	pair, err := c.read()
	if err != nil {
		return model.Errorf(model.Invalid,
			"the certificate %s with the key %s cannot be used: %w", c.cert, c.key, err)
	}
	c.loaded, c.version = &pair, version
	return nil
}

func (c *Certificate) read() (tls.Certificate, error) {
	const limit = 4 << 20
	chain, err := textfile.Read(c.cert, limit)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.Read(c.key, limit)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(chain, key)
}

func (c *Certificate) versions() (v [2]fileVersion, err error) {
	for i, path := range []string{c.cert, c.key} {
		info, err := os.Stat(path)
		if err != nil {
			return v, model.Errorf(model.Invalid, "%s cannot be read: %w; see --tls-cert and --tls-key", path, err)
		}
		if i == 1 && info.Mode().Perm()&0o007 != 0 {
			return v, model.Errorf(model.Forbidden, "%s is readable by every user (mode %04o): run chmod 600 %s, and replace the key if others may have read it",
				path, info.Mode().Perm(), path)
		}
		v[i] = fileVersion{info.ModTime(), info.Size()}
	}
	return v, nil
}

// Current returns the latest usable certificate.
func (c *Certificate) Current() *tls.Certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	if now.Sub(c.looked) < lookEvery && !now.Before(c.looked) {
		return c.loaded
	}
	c.looked = now
	version, err := c.versions()
	if err == nil && version != c.version {
		err = c.loadLocked(version) // the files may be in the middle of a replacement: retry later
	}
	if err != nil {
		c.log.Warn("the new certificate is unusable; the previous one remains in use", "err", err)
	}
	return c.loaded
}
