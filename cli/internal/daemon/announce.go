package daemon

import (
	"log/slog"
	"net/netip"
	"path/filepath"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/local"
	"github.com/muster-cloud/muster/server"
)

// announceServer lets commands on this machine find the server and its ADMIN key, until withdraw is called. If the
// announcement fails, users have to pass --key-file.
func announceServer(cli *kit.CLI, s *server.Server, o server.Options, log *slog.Logger) (withdraw func()) {
	if o.Keyless || s.OnlyVotes() {
		return func() {}
	}
	withdraw, err := announcement(cli, s, o)
	if err != nil {
		log.Warn("commands here cannot find the access key; name it with --key-file",
			"file", server.AdminKeyFile(o.DataDir), "err", err)
		return func() {}
	}
	return withdraw
}

func announcement(cli *kit.CLI, s *server.Server, o server.Options) (withdraw func(), err error) {
	here, err := describeLocalServer(s, o)
	if err != nil {
		return nil, err
	}
	return local.Announce(local.Lookup(cli.Std.LookupEnv), here)
}

// describeLocalServer returns what programs on this machine need to connect to the server.
func describeLocalServer(s *server.Server, o server.Options) (here local.Server, err error) {
	here.CAFile, here.Cluster, here.InstanceNetwork = s.CAFile(), s.ClusterUID(), o.InstanceNetwork
	if here.Addr, err = netip.ParseAddrPort(s.Addr().String()); err != nil {
		return here, err
	}
	if here.KeyFile, err = filepath.Abs(server.AdminKeyFile(o.DataDir)); err != nil || here.CAFile == "" {
		return here, err
	}
	here.CAFile, err = filepath.Abs(here.CAFile)
	return here, err
}
