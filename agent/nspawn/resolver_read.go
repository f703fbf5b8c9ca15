package nspawn

import (
	"context"
	"strings"
)

// NameServers returns the name servers in the /etc/resolv.conf of a running machine. It has the errors of DialMachine.
func (d *Driver) NameServers(ctx context.Context, name string) (servers []string, err error) {
	if _, _, err := d.runningMachine(ctx, name); err != nil {
		return nil, err
	}
	text, err := rootfs(d.machine(name).path("root")).text(resolvConf, maxResolvConf)
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "nameserver" {
			servers = append(servers, words[1])
		}
	}
	return servers, err
}
