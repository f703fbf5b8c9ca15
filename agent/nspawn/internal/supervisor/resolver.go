package supervisor

import (
	"errors"
	"fmt"
	"os"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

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
