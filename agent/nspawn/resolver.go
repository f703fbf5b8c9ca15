package nspawn

import (
	"context"
	"fmt"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/net/nameserver"
	"github.com/muster-cloud/muster/internal/text/textfile"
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
	text, err := textfile.Read(d.opts.ResolvConf, machine.MaxResolvConf)
	if err != nil {
		return "", model.Errorf(model.Unavailable,
			"the resolv.conf for instances cannot be read: choose another file with --resolv-conf, or auto: %w", err)
	}
	return string(text), nil
}

// NameServers returns the name servers in the /etc/resolv.conf of a running machine. It has the errors of DialMachine.
func (d *Driver) NameServers(ctx context.Context, name string) ([]string, error) {
	_, p, err := d.runningMachine(ctx, name)
	if err != nil {
		return nil, err
	}
	// The machine's root is not mounted in the agent's namespace.
	root := machine.Rootfs(fmt.Sprintf("/proc/%d/root", p.Leader.PID))
	text, err := root.Text(machine.ResolvConf, machine.MaxResolvConf)
	return nameserver.ParseResolvConf(text).Servers, err
}
