package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/model"
)

// secureRoot removes the links through which systemd-nspawn would leave the root, and tells the owner of a rescued one.
func (s *supervisor) secureRoot(root machine.Rootfs) error {
	renamed, err := mounts.SecureRoot(root, s.record)
	if len(renamed) == 0 {
		return err
	}
	id := s.record.Spec.Instance
	message := "in the rescue of instance " + id + ", " + strings.Join(renamed, "; ")
	s.progress.Problems = append(s.progress.Problems,
		model.NodeConditionInput{Code: model.LinkRenamed, Object: id, Message: message, Notice: true})
	if log, err := s.Files().OpenLog(); err == nil {
		_, _ = fmt.Fprintln(log, "muster:", message) // a machine must start with a full disk too
		_ = log.Close()
	}
	return err
}

// completeRoot adds to the mounted root of a machine the files that its image cannot bring or may lack.
func completeRoot(m machine.Machine, launch machine.Record) error {
	r := machine.Rootfs(m.Path("root"))
	if launch.HasTmpOnDisk() && os.Mkdir(string(r)+"/tmp", 0o700) == nil {
		if err := os.Chmod(string(r)+"/tmp", fs.ModeSticky|0o777); err != nil {
			return err
		}
	}
	if launch.IsContainer() {
		return completeContainer(r)
	}
	if launch.HasTmpOnDisk() {
		shareTmp(r)
	}
	switch {
	case launch.Spec.Root != nil && !launch.Spec.Rescue:
		return completeRootVolume(m, launch)
	case launch.Boot:
		return applyFirstBoot(r, launch)
	case launch.Spec.Rescue:
		return repairMachineID(r)
	}
	return nil
}

// shareTmp lets all users write to /tmp, as to the file system of systemd-nspawn, on which system images may rely.
func shareTmp(r machine.Rootfs) {
	if tmp, _ := r.Dir("/tmp"); tmp != nil {
		_ = tmp.Chmod(".", fs.ModeSticky|0o777) // a machine must start with a full disk too
		_ = tmp.Close()
	}
}

// machineID matches the contents of /etc/machine-id that systemd-nspawn accepts, and one of only zeros.
var machineID = lazy.Regexp(`^(|[0-9a-f]{32}\n?)$`)

// completeContainer creates the files that Docker adds to an image.
func completeContainer(r machine.Rootfs) error {
	// These may exist, and a machine must start with a full disk too.
	_ = unix.Mknod(string(r)+"/.dockerenv", unix.S_IFREG|0o644, 0)
	if etc, _ := r.Dir("/etc"); etc != nil {
		_ = etc.Symlink("/proc/mounts", "mtab")
		_ = etc.Close()
	}
	return repairMachineID(r)
}

// repairMachineID empties a machine ID that systemd-nspawn would refuse.
func repairMachineID(r machine.Rootfs) error {
	id, err := r.Text("/etc/machine-id", 64)
	if err != nil || !machineID().MatchString(id) || strings.HasPrefix(id, strings.Repeat("0", 32)) {
		return r.ReplaceFile("/etc", "machine-id", "", 0o444)
	}
	return nil
}

// setResolver writes the machine's /etc/resolv.conf. The machine's root has to be mounted.
func setResolver(m machine.Machine, r machine.Record) error {
	text := r.ResolvConf
	if s := r.Spec.Runtime; text == "" && len(s.DNS)+len(s.DNSSearch)+len(s.DNSOptions) > 0 {
		root := machine.Rootfs(m.Path("root"))
		text, _ = root.Text(machine.ResolvConf, machine.MaxResolvConf) // an unreadable file is replaced
	}
	if text = r.WithSettings(text); text == "" {
		return nil
	}
	if r.HasOwnEtc() {
		if err := machine.Rootfs(m.Path("root")).SetOwnResolver(text); err != nil { // the owner may have locked it
			fmt.Fprintln(os.Stderr, "/etc/resolv.conf was not written:", err)
		}
		return nil
	}
	root, err := os.OpenRoot(m.Path("root"))
	if err == nil {
		err = errors.Join(machine.WriteResolver(root, text), root.Close())
	}
	if err != nil {
		return fmt.Errorf("write its /etc/resolv.conf: %w; with --resolv-conf off, the agent does not change it", err)
	}
	return nil
}
