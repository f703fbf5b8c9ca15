package nspawn

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/internal/textfile"
	"github.com/muster-cloud/muster/model"
)

// Values of Options.ResolvConf, besides the path of a file.
const (
	// ResolvAuto gives machines the host's name servers that they can reach. Without any, the file of the image
	// remains. With Options.Names, it gives them the name server of the node.
	ResolvAuto = "auto"
	// ResolvOff keeps the file of the image.
	ResolvOff = "off"
)

// Resolver returns the /etc/resolv.conf that a machine launched now would get without Options.Names. Empty means that
// the file of the image remains. UNAVAILABLE: the file of Options.ResolvConf cannot be read.
func (d *Driver) Resolver() (string, error) {
	switch d.opts.ResolvConf {
	case ResolvOff:
		return "", nil
	case ResolvAuto:
		return network.Resolver(network.ResolvConfs()...), nil
	}
	text, err := textfile.Read(d.opts.ResolvConf, maxResolvConf)
	if err != nil {
		return "", model.Errorf(model.Unavailable,
			"the resolv.conf for instances cannot be read: choose another file with --resolv-conf, or auto: %w", err)
	}
	return string(text), nil
}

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

// withSettings returns a resolv.conf of the record's kind with the machine's settings.
func (r record) withSettings(text string) string {
	if r.Names {
		return text
	}
	return withDNS(text, r.Spec.Runtime)
}

// setResolver writes the machine's /etc/resolv.conf. The machine's root has to be mounted.
func (m machine) setResolver(r record) error {
	text := r.ResolvConf
	if s := r.Spec.Runtime; text == "" && len(s.DNS)+len(s.DNSSearch)+len(s.DNSOptions) > 0 {
		text, _ = rootfs(m.path("root")).text(resolvConf, maxResolvConf) // an unreadable file is replaced
	}
	if text = r.withSettings(text); text == "" {
		return nil
	}
	root, err := os.OpenRoot(m.path("root"))
	if err == nil {
		err = errors.Join(writeResolver(root, text), root.Close())
	}
	if err != nil {
		return fmt.Errorf("write its /etc/resolv.conf: %w; with --resolv-conf off, the agent does not change it", err)
	}
	return nil
}

// Paths of a machine's /etc/resolv.conf and of the new file that replaces it.
const resolvConf, newResolvConf = "etc/resolv.conf", "etc/.resolv.conf.muster"

// writeResolver replaces /etc/resolv.conf below a root. The present file may be a link, such as to that of
// systemd-resolved. Links that lead out of the root are not followed.
func writeResolver(root *os.Root, text string) error {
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
		err = root.Rename(newResolvConf, resolvConf)
	}
	if errors.Is(err, fs.ErrExist) || errors.Is(err, unix.EISDIR) { // an empty directory, as some images have
		err = errors.Join(root.Remove(resolvConf), root.Rename(newResolvConf, resolvConf))
	}
	if err != nil {
		return errors.Join(err, root.Remove(newResolvConf))
	}
	return nil
}
