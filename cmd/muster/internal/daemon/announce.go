package daemon

import (
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/local"
	"github.com/muster-cloud/muster/server"
)

// announceServer lets commands on this machine find the server and its ADMIN key, until withdraw is called. If the
// announcement fails, users have to pass --key-file.
func announceServer(cli *kit.CLI, s *server.Server, o server.Options, log *slog.Logger) (withdraw func()) {
	if o.Keyless {
		return func() {}
	}
	unlist := func() {}
	if home := local.Home(local.Lookup(cli.Std.LookupEnv)); home != "" {
		unlist = listServerPorts(serverPortsFile(home, s.ClusterUID()), s.Addr().String(), o, log)
	}
	if s.OnlyVotes() {
		return unlist
	}
	remove, err := announcement(cli, s, o)
	if err != nil {
		log.Warn("commands here cannot find the access key; name it with --key-file",
			"file", server.AdminKeyFile(o.DataDir), "err", err)
		return unlist
	}
	_, stop := runBeside(context.Background(), func(ctx context.Context) { recordOtherServers(ctx, cli, s, o, log) })
	return func() {
		stop()
		remove()
		unlist()
	}
}

// recordOtherServers tells commands on this machine where to turn while this server is down, until ctx ends.
func recordOtherServers(ctx context.Context, cli *kit.CLI, s *server.Server, o server.Options, log *slog.Logger) {
	s.WatchOthers(ctx, func(addresses []string) {
		here, err := describeLocalServer(s, o)
		if err == nil {
			m := local.Member{KeyFile: here.KeyFile, CAFile: here.CAFile, Others: addresses}
			err = m.Record(local.Lookup(cli.Std.LookupEnv))
		}
		if err != nil {
			log.Warn("commands here may not find the other servers while this one is down", "err", err)
		}
	})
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
