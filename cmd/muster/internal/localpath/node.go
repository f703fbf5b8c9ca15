package localpath

import (
	"context"
	"os"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// FindNodes returns the nodes that run on this machine. The boot id alone would also match in a container.
func FindNodes(ctx context.Context, api *client.Client) (here []*client.Node, _ error) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil { // it is not Linux
		return nil, nil
	}
	hostname, _ := os.Hostname()
	for n, err := range api.AllNodes(ctx, nil) {
		if err != nil {
			return nil, err
		}
		isHere := n.BootID == strings.TrimSpace(string(boot)) && strings.EqualFold(n.Hostname, hostname)
		if isHere && n.Status != model.Pruned {
			here = append(here, n)
		}
	}
	return here, nil
}

// InPlaceAdvice returns a sentence on up --in-place if this machine is a node, and otherwise "".
func InPlaceAdvice(ctx context.Context, api *client.Client) string {
	if nodes, _ := FindNodes(ctx, api); len(nodes) == 0 {
		return ""
	}
	return "on this machine, muster up --in-place mounts your own directories as the live data"
}
