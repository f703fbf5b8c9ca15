package kit

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/renameio/v2"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/registry/auth"
)

// KnownServers is the name of the file in an agent's state directory, and of the directory beside the contexts, that
// have the addresses of a cluster's servers.
const KnownServers = "known-servers"

// RememberServers lets a client reach the other servers even if the one in its URL is down when it starts. The file is
// a cache: errors only cost that ability.
func RememberServers(o *client.Options, path string) {
	text, _ := os.ReadFile(path)
	if fields := strings.Fields(string(text)); len(fields) > 0 && fields[0] == o.URL {
		o.Servers = fields[1:]
	}
	url := o.URL
	o.OnServers = func(addresses []string) {
		if len(addresses) == 0 {
			_ = os.Remove(path)
		} else if os.MkdirAll(filepath.Dir(path), 0o700) == nil {
			_ = renameio.WriteFile(path, []byte(url+"\n"+strings.Join(addresses, "\n")+"\n"), 0o600)
		}
	}
}

// clientOptions returns the options for an endpoint, with the servers that it named before.
func (cli *CLI) clientOptions(t *Endpoint) client.Options {
	o := t.ClientOptions(cli.Timeout)
	cluster := auth.Trust{Roots: t.Roots}.ClusterUID()
	if config, err := cli.configPath(); err == nil && cluster != "" {
		// A restored copy of a cluster has the same uid, so the URL is part of the name.
		name := fmt.Sprintf("%.8x", sha256.Sum256([]byte(cluster+" "+t.URL)))
		RememberServers(&o, filepath.Join(filepath.Dir(config), KnownServers, name))
	}
	return o
}
