package machine

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// withDNS replaces the name servers, search domains and options of a resolv.conf if the settings have any.
func withDNS(text string, s model.Runtime) string {
	replace := func(values []string, separator string, keywords ...string) {
		if len(values) == 0 {
			return
		}
		var kept strings.Builder
		for line := range strings.Lines(text) {
			if words := strings.Fields(line); len(words) > 0 && !slices.Contains(keywords, words[0]) {
				kept.WriteString(strings.TrimSpace(line) + "\n")
			}
		}
		text = kept.String() + keywords[0] + " " + strings.Join(values, separator) + "\n"
	}
	replace(s.DNS, "\nnameserver ", "nameserver")
	replace(s.DNSSearch, " ", "search", "domain")
	replace(s.DNSOptions, " ", "options")
	return text
}

// WithSettings returns a resolv.conf of the record's kind with the machine's settings.
func (r Record) WithSettings(text string) string {
	if r.Names {
		return text
	}
	return withDNS(text, r.Spec.Runtime)
}

// Paths of a machine's /etc/resolv.conf and of the new file that replaces it.
const ResolvConf, newResolvConf = "etc/resolv.conf", "etc/.resolv.conf.muster"

// WriteResolver replaces /etc/resolv.conf below a root. The present file may be a link, such as to that of
// systemd-resolved. Links that lead out of the root are not followed.
func WriteResolver(root *os.Root, text string) error {
	if err := root.MkdirAll("etc", 0o755); err != nil {
		return err
	}
	if err := root.Remove(newResolvConf); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := root.OpenFile(newResolvConf, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Chmod(0o644), f.Close()); err == nil { // regardless of the umask
		err = root.Rename(newResolvConf, ResolvConf)
	}
	if errors.Is(err, fs.ErrExist) || errors.Is(err, unix.EISDIR) { // an empty directory, as some images have
		err = errors.Join(root.Remove(ResolvConf), root.Rename(newResolvConf, ResolvConf))
	}
	if err != nil {
		return errors.Join(err, root.Remove(newResolvConf))
	}
	return nil
}

// MaxResolvConf limits how much of a machine's /etc/resolv.conf is read, in bytes.
const MaxResolvConf = 64 << 10
