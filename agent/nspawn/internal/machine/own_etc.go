package machine

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// writtenFile is in /etc, so that it travels with backups, moves and exports. It has the texts that muster last wrote
// to each file, the newest first.
const writtenFile = ".muster-written"

func (r Rootfs) readWritten() map[string][]string {
	var written map[string][]string
	text, _ := r.Text("/etc/"+writtenFile, 8*MaxResolvConf)
	if json.Unmarshal([]byte(text), &written) != nil || written == nil {
		return map[string][]string{}
	}
	return written
}

// SetOwnHostname writes /etc/hostname unless the owner has changed it. Under another name than before, the system is a
// clone, and gets that name in any case.
func (r Rootfs) SetOwnHostname(name string) error {
	texts := r.readWritten()["hostname"]
	isClone := len(texts) > 0 && texts[0] != name+"\n"
	return r.replaceOwn("hostname", name+"\n", isClone)
}

// SetOwnResolver writes /etc/resolv.conf unless the owner has changed it.
func (r Rootfs) SetOwnResolver(text string) error { return r.replaceOwn("resolv.conf", text, false) }

func (r Rootfs) replaceOwn(name, text string, isForced bool) error {
	written := r.readWritten()
	present, isPlain := r.readPlain(name)
	isUnchanged := isPlain && (present == "" || slices.Contains(written[name], present))
	if len(written[name]) > 0 && !isUnchanged && !isForced {
		return nil
	}
	if present != text {
		// Both texts are recorded before the change, so that either is recognised after a crash.
		if err := r.recordWritten(written, name, text, present); err != nil {
			return err
		}
		if err := r.replaceDurably(name, text); err != nil {
			return err
		}
	}
	return r.recordWritten(written, name, text)
}

func (r Rootfs) recordWritten(written map[string][]string, name string, texts ...string) error {
	if slices.Equal(written[name], texts) {
		return nil
	}
	written[name] = texts
	record, _ := json.Marshal(written) // cannot fail for strings
	return r.replaceDurably(writtenFile, string(record))
}

func (r Rootfs) replaceDurably(name, text string) error {
	if err := r.ReplaceFile("/etc", name, text, 0o644); err != nil {
		return err
	}
	return r.SyncFile("/etc/" + name)
}

// readPlain returns the text of a file in /etc, or "" if it is missing. isPlain is false for anything else, such as the
// link that systemd-resolved installs.
func (r Rootfs) readPlain(name string) (text string, isPlain bool) {
	etc, _ := r.Dir("/etc")
	if etc == nil {
		return "", false
	}
	defer etc.Close()
	info, err := etc.Lstat(name)
	if err != nil || !info.Mode().IsRegular() {
		return "", errors.Is(err, fs.ErrNotExist)
	}
	text, err = r.Text("/etc/"+name, MaxResolvConf)
	return text, err == nil
}

// SyncFile makes a file or the entries of a directory survive a power failure.
func (r Rootfs) SyncFile(name string) error {
	located, err := r.Locate(name)
	if err != nil {
		return err
	}
	defer located.Close()
	if info, err := located.Stat(); err != nil || info.Mode().Type()&^fs.ModeDir != 0 { // a running machine may have put a pipe there
		return err
	}
	f, err := os.Open(DescriptorPath(int(located.Fd())))
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// OwnHostname returns the name in /etc/hostname, or "" if that has no valid one.
func (r Rootfs) OwnHostname() string {
	text, _ := r.Text("/etc/hostname", 1<<10)
	for line := range strings.Lines(text) { // it may have comments
		if name := strings.TrimSpace(line); IsHostname(name) {
			return name
		}
	}
	return ""
}
