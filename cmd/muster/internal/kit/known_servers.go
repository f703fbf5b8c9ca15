package kit

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/protocol/takeover"
	"github.com/muster-cloud/muster/internal/sys/replace"
)

// KnownServers is the name of the file in an agent's state directory, and of the directory beside the contexts, that
// have the addresses of a cluster's servers.
const KnownServers = "known-servers"

// RememberServers lets a client reach the other servers even if the one in its URL is down when it starts. The file is
// a cache: errors only cost that ability. With anyURL, it also counts if it was written for another URL.
func RememberServers(o *client.Options, path string, anyURL bool) {
	text, _ := os.ReadFile(path)
	if fields := strings.Fields(string(text)); len(fields) > 0 && (anyURL || fields[0] == o.URL) {
		o.Servers = fields[1:]
	}
	url := o.URL
	o.OnServers = func(addresses []string) {
		if len(addresses) == 0 {
			_ = os.Remove(path)
		} else if os.MkdirAll(filepath.Dir(path), 0o700) == nil {
			_ = replace.Atomically(path, []byte(url+"\n"+strings.Join(addresses, "\n")+"\n"), 0o600)
		}
	}
}

// RememberReplaced makes a client refuse servers that a recovery has replaced, if any client with the same directory
// has learned of that.
func RememberReplaced(o *client.Options, dir string) {
	path := filepath.Join(dir, takeover.ReplacedFile)
	read := func() []string {
		text, _ := os.ReadFile(path) // it exists only after a recovery
		return strings.Fields(string(text))
	}
	o.Replaced = read()
	o.OnReplaced = func(groups []string) error {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		return replace.Atomically(path, []byte(strings.Join(takeover.Merge(read(), groups), "\n")+"\n"), 0o600)
	}
}

// clientOptions returns the options for an endpoint, with the servers that it named before.
func (cli *CLI) clientOptions(t *Endpoint) client.Options {
	o := t.ClientOptions(cli.Timeout)
	o.Consent = cli.Consent
	cluster := auth.Trust{Roots: t.Roots}.ClusterUID()
	config, err := cli.configPath()
	if err != nil {
		return o
	}
	RememberReplaced(&o, filepath.Dir(config))
	if cluster != "" {
		// A restored copy of a cluster has the same uid, so the URL is part of the name.
		name := fmt.Sprintf("%.8x", sha256.Sum256([]byte(cluster+" "+t.URL)))
		RememberServers(&o, filepath.Join(filepath.Dir(config), KnownServers, name), false)
	}
	return o
}
