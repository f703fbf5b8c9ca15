package credentials

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"

	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/model"
)

// credentialsCopy has a second copy of all files of a node that has joined, by their names. Without its credentials, a
// node could only join again, and an ADMIN would have to forget it first.
const credentialsCopy = "credentials.copy.json"

// read passes the content of a file to use, which checks it. If the file is damaged, it uses the copy instead.
func (c *Credentials) read(file string, use func(text []byte) error) error {
	text, err := keyfile.Read(filepath.Join(c.dir, file))
	if err == nil {
		err = use(text)
	}
	if err != nil {
		second, ok := readCredentialsCopy(c.dir)[file]
		if model.CodeOf(err) == model.Forbidden || !ok || use([]byte(second)) != nil {
			return c.broken(file, err)
		}
		c.damage[file], text = err, []byte(second)
	}
	c.files[file] = string(text)
	return nil
}

// readCredentialsCopy returns no files if the copy is missing or damaged.
func readCredentialsCopy(dir string) (files map[string]string) {
	text, err := keyfile.Read(filepath.Join(dir, credentialsCopy))
	if err != nil || json.Unmarshal(text, &files) != nil {
		return nil
	}
	return files
}

// Mend replaces damaged files of the credentials from their copy, and updates the copy. It does nothing for nil.
func (c *Credentials) Mend(log *slog.Logger) {
	if c == nil {
		return
	}
	stored, err := Open(c.dir)
	if err == nil {
		for _, file := range slices.Sorted(maps.Keys(stored.damage)) {
			path := filepath.Join(c.dir, file)
			log.Warn("a file of the node's credentials is damaged; restoring it from its copy",
				"file", path, "err", stored.damage[file])
			err = errors.Join(err, keyfile.Write(path, []byte(stored.files[file])))
		}
		err = errors.Join(err, stored.writeCopy())
	}
	if err != nil { // the next start retries
		log.Warn("the files of the node's credentials and their copy cannot be written", "err", err)
	}
}

// updateCopy updates the copy after a change. If that fails, the next start of the agent does it.
func (c *Credentials) updateCopy() {
	if stored, err := Open(c.dir); err == nil {
		_ = stored.writeCopy()
	}
}

func (c *Credentials) writeCopy() error {
	text, err := json.MarshalIndent(c.files, "", "  ")
	if err != nil {
		return fmt.Errorf("copy the node's credentials: %w", err)
	}
	path := filepath.Join(c.dir, credentialsCopy)
	if now, err := keyfile.Read(path); err == nil && bytes.Equal(now, text) {
		return nil
	}
	return keyfile.Write(path, text)
}
