package restic

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// complaints sums up what restic writes to its standard error.
type complaints struct {
	dir   string    // in which restic runs
	since time.Time // its start

	vanished, others int // files that it could not read
	first, last      string
	wrongKey, full   bool
}

func (c *complaints) add(line string) {
	var message struct{ Item, Message string }
	_ = json.Unmarshal([]byte(line), &message) // most lines are plain text
	switch {
	case message.Item != "" && c.changed(message.Item):
		c.vanished++
		return
	case message.Item != "":
		c.others++
		line = fmt.Sprintf("it cannot read %q", message.Item)
	case message.Message != "":
		line, _, _ = strings.Cut(message.Message, "\n")
	}
	c.wrongKey = c.wrongKey || strings.Contains(line, "wrong password")
	c.full = c.full || strings.Contains(line, "no space left on device") || strings.Contains(line, "disk quota exceeded")
	if line = strings.TrimSpace(strings.TrimPrefix(line, "ignoring error for ")); strings.HasPrefix(line, "Fatal") {
		c.last = line
	} else {
		c.first = cmp.Or(c.first, line)
	}
}

// changed reports whether a file was deleted or replaced while restic ran. restic 0.14 does not say why it cannot read
// a file.
func (c *complaints) changed(item string) bool {
	if !filepath.IsAbs(item) {
		item = filepath.Join(c.dir, item)
	}
	var stat unix.Stat_t
	if err := unix.Lstat(item, &stat); err != nil {
		return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR)
	}
	return time.Unix(stat.Ctim.Unix()).After(c.since)
}

func (c *complaints) explain(r run, exit error, url string) error {
	switch {
	case c.wrongKey:
		return fmt.Errorf("the server's key does not open the backups of %s: give it the key that they were made "+
			"with, by muster volume key import --replace", r.volume)
	case c.full:
		return fmt.Errorf("the disk of the node is full: %w", unix.ENOSPC)
	case c.vanished > 0 && c.others == 0 && !r.live:
		return fmt.Errorf("files of %s changed during the pause: does the node itself write there?", r.volume)
	}
	text := strings.ReplaceAll(fmt.Sprintf("%.300s %.200s", c.first, c.last), url, "")
	return fmt.Errorf("restic %s has failed (%w): %s", r.args[0], exit, strings.TrimSpace(text))
}
