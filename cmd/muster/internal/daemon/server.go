package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/nodeimage"
	"github.com/muster-cloud/muster/internal/sys/heaptrim"
	"github.com/muster-cloud/muster/internal/text/units"
	"github.com/muster-cloud/muster/server"
)

const serverLong = `Run the server: the GraphQL API, the playground, health endpoints and metrics.

On loopback, the server uses plain HTTP. On all other addresses it uses TLS, with a
certificate that it issues and renews itself. It accepts requests for loopback host
names and --allowed-hosts; with TLS, also for its own addresses and --tls-name.

The first start creates an ADMIN key in the file admin.key of the data directory.
Commands on the same machine find this key. On other machines, use muster login.

With three servers, one takes over when another is lost. To add one, run
muster token create --server, and on the new machine the command that it prints.`

// ServerCommand returns `muster server`.
func ServerCommand(cli *kit.CLI) *cobra.Command {
	var logs kit.LogFlags
	o := server.Defaults()
	c := &cobra.Command{
		Use: "server", Short: "Run the server, or list and remove servers", Long: serverLong,
		Args: kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			log, err := logs.NewLogger(cli.Std.Err)
			if err != nil {
				return err
			}
			o.Logger = log
			o.Backup.Settings = formatSettings(c.LocalFlags())
			return endUnitIfRemoved(cli, runServer(c.Context(), cli, o))
		},
	}
	kit.DeclareSettings(c.Flags(), func(f *pflag.FlagSet) {
		f.StringVar(&o.DataDir, "data-dir", o.DataDir, "`DIRECTORY` for the database, images and the discovery feed")
		f.StringVar(&o.Listen, "listen", o.Listen, "`ADDRESS` to listen on; port 0: any free port")
		serverFlags(f, &o)
		nodeimage.DeclareLimitFlags(f, &o.Images)
		limitFlags(f, &o)
		backupFlags(f, &o.Backup)
		severalFlags(f, &o.Several)
		logs.Declare(f, slog.LevelInfo)
	})
	recoveryFlags(c.Flags(), &o)
	c.AddCommand(serverRecoverCommand(cli))
	return c
}

// recoveryFlags declares flags that apply to one start. They have no variables.
func recoveryFlags(f *pflag.FlagSet, o *server.Options) {
	f.BoolVar(&o.ForgetSecrets, "forget-secrets", false,
		"if encryption.key is lost, delete the values of all secrets and start; set them again afterwards")
	f.BoolVar(&o.NewAuthority, "new-ca", false,
		"replace the certificate authority and stop trusting the old one; every node has to join again")
	f.BoolVar(&o.NewAdminKey, "new-admin-key", false,
		"create another ADMIN key in admin.key in the data directory, for example after losing the last one")
}

// serverFlags declares the server settings that `server` and `dev` share.
func serverFlags(f *pflag.FlagSet, o *server.Options) {
	feedFlags(f, &o.Feed)
	acmeFlags(f, &o.ACME)
	f.BoolVar(&o.Keyless, "keyless", false,
		"require no access key; every program on this machine gets full access; loopback only")
	f.BoolVar(&o.Insecure, "insecure", false,
		"serve other machines without TLS; anyone on the network path can read access keys and alter requests")
	f.BoolVar(&o.TLS, "tls", false, "use TLS on loopback too; other addresses always use it")
	f.StringSliceVar(&o.TLSNames, "tls-name", nil,
		"further host `NAMES` and IP addresses for the server's certificate, separated by commas")
	f.StringVar(&o.TLSCert, "tls-cert", "",
		"`FILE` with your own certificate and its chain, for people and programs; agents use the server's own")
	f.StringVar(&o.TLSKey, "tls-key", "", "`FILE` with the private key of --tls-cert")
	f.StringSliceVar(&o.AllowedHosts, "allowed-hosts", nil,
		"further `HOSTS` for which requests are accepted, separated by commas")
	f.StringSliceVar(&o.AllowedOrigins, "allowed-origins", nil,
		"`ORIGINS` of other web pages that may call the API, separated by commas")
	f.StringVar(&o.DNSListen, "dns-listen", "",
		"`ADDRESS` and port at which anyone can resolve the names of apps and of the discovery feed")
	f.IntVar(&o.MaxConnections, "max-connections", o.MaxConnections,
		"maximum number of open connections; further ones are refused")
	f.StringVar(&o.DefaultRegistry, "default-registry", "docker.io",
		"`REGISTRY` of images whose reference names none, such as nginx; none: they are not pulled")
	livenessFlags(f, o)
	f.Var(&flagvalue.Network{Prefix: &o.InstanceNetwork}, "instance-network",
		"`NETWORK` of the instances; each node gets a /24 of it")
	f.BoolVar(&o.EncryptPaths, "encrypt-paths", false,
		"connect the instances of all nodes through WireGuard, also where direct routes work")
	f.DurationVar(&o.AddressRest, "address-rest", o.AddressRest,
		"time before the address of a terminated instance, or an assigned node port, is used again")
	f.Float64Var(&o.CPUOvercommit, "cpu-overcommit", o.CPUOvercommit,
		"CPU that instances may reserve for each CPU of a node")
	f.IntVar(&o.PublishFrom, "publish-from", o.PublishFrom,
		"first node port that is chosen automatically for a forwarded port")
	f.IntVar(&o.PublishTo, "publish-to", o.PublishTo, "last node port that is chosen automatically for a forwarded port")
	f.IntVar(&o.QueueMax, "queue-max", o.QueueMax, "maximum number of instances that wait for a node")
	f.IntVar(&o.LogReaders, "log-readers", o.LogReaders, "maximum number of instance logs read at the same time")
	f.IntVar(&o.LogReadersPerNode, "log-readers-per-node", o.LogReadersPerNode,
		"maximum number of instance logs read at the same time from one node")
	flagvalue.SizeVar(f, &o.ImageReserve, "image-reserve", units.Byte, "disk space that imports and uploads leave free")
	flagvalue.SizeVar(f, &o.MaxUpload, "max-upload", units.Byte, "maximum size of an upload for a service")
	retentionFlags(f, o)
}

// livenessFlags declares when a silent node becomes unhealthy, is pruned and is forgotten.
func livenessFlags(f *pflag.FlagSet, o *server.Options) {
	f.DurationVar(&o.HeartbeatInterval, "heartbeat-interval", o.HeartbeatInterval,
		"interval between heartbeats of an agent")
	f.DurationVar(&o.UnhealthyAfter, "unhealthy-after", o.UnhealthyAfter,
		"time without a heartbeat after which a node is UNHEALTHY")
	f.StringVar(&o.VolumeBackupTo, "volume-backup-to", "",
		"`DESTINATION` for the backups of volumes: a directory or s3://BUCKET/PREFIX; overrides muster volume target")
	f.DurationVar(&o.ReplaceAfter, "replace-after", o.ReplaceAfter,
		"time that a node is UNHEALTHY before its replicas are started on other nodes")
	f.DurationVar(&o.PruneAfter, "prune-after", o.PruneAfter, "time without a heartbeat after which a node is pruned")
	f.DurationVar(&o.BrakeMax, "brake-max", o.BrakeMax,
		"maximum time that the brake (partition protection) stops pruning after many nodes fell silent at once")
	f.DurationVar(&o.TombstoneTTL, "tombstone-ttl", o.TombstoneTTL,
		"time during which a pruned node can return with its old identity")
	f.DurationVar(&o.SweepInterval, "sweep-interval", o.SweepInterval, "interval between checks for silent nodes")
}

// retentionFlags declares how long changes, audit entries and ended objects are kept.
func retentionFlags(f *pflag.FlagSet, o *server.Options) {
	f.IntVar(&o.RetainChanges, "retain-changes", o.RetainChanges,
		"number of changes to retain, so that watches can resume")
	f.DurationVar(&o.RetainFor, "retain-for", o.RetainFor, "time to retain changes, so that watches can resume")
	f.DurationVar(&o.RetainAudit, "retain-audit", o.RetainAudit,
		"time to retain audit entries, and access keys and tokens that have expired or were revoked")
	f.DurationVar(&o.RetainImages, "retain-images", o.RetainImages,
		"time after its pull at which an image is removed, unless an instance or a release uses it; 0: never")
	f.DurationVar(&o.RequestTTL, "request-ttl", o.RequestTTL, "time to remember a request id")
	f.DurationVar(&o.TerminatedTTL, "terminated-ttl", o.TerminatedTTL, "time that a terminated instance stays listed")
	f.DurationVar(&o.FlushInterval, "flush-interval", o.FlushInterval,
		"interval for saving when nodes were last seen, and for compacting the change log")
}

// feedFlags declares the settings of the discovery feed.
func feedFlags(f *pflag.FlagSet, o *server.FeedOptions) {
	f.StringVar(&o.Publish, "registration-publish", "jetstream",
		"method to publish entries: jetstream, nats (best effort) or noop (publish nothing)")
	f.StringVar(&o.Stream, "registration-stream", "REGISTRATION", "`NAME` of the JetStream stream")
	f.IntVar(&o.Replicas, "registration-replicas", 0,
		"replicas of the stream in your NATS cluster, 1 to 5; 0: leave an existing stream as it is, 1 for a new one")
	f.DurationVar(&o.MaxAge, "registration-max-age", 0,
		"maximum age of entries without a TTL; 0: leave an existing stream as it is, 24h for a new one")
	f.StringVar(&o.URL, "nats-url", "",
		"`URL` of an existing NATS server or cluster to use instead of the built-in one")
	f.StringVar(&o.Context, "nats-context", "",
		"`NAME` or file of a context of the nats command, which has the server and the credentials")
	f.StringVar(&o.Credentials, "nats-creds", "", "`FILE` with a NATS user's JWT and seed")
	f.StringVar(&o.Listen, "nats-listen", "",
		"`ADDRESS` at which other programs reach the built-in NATS server; if unset, they cannot")
	f.StringVar(&o.TokenFile, "nats-token-file", "",
		"`FILE` with the token that other programs present to the built-in NATS server")
}

// limitFlags declares the limits of the GraphQL API.
func limitFlags(f *pflag.FlagSet, o *server.Options) {
	l := &o.Limits
	f.DurationVar(&o.OperationTime, "operation-time", o.OperationTime,
		"maximum time for an operation, or for one event of a subscription")
	f.DurationVar(&o.PingInterval, "ping-interval", o.PingInterval,
		"time between pings on a WebSocket, at most 20s; without an answer for twice this time, it is closed")
	flagvalue.SizeVar(f, &l.Body, "max-body", units.Byte, "maximum size of a request, but see --max-agent-body")
	flagvalue.SizeVar(f, &l.AgentBody, "max-agent-body", units.Byte,
		"maximum size of an agent's report, a launch or a deployment")
	f.IntVar(&l.Tokens, "max-tokens", l.Tokens, "maximum number of tokens in a document")
	f.IntVar(&l.Depth, "max-depth", l.Depth, "maximum nesting of selections in an operation")
	f.IntVar(&l.Fields, "max-fields", l.Fields, "maximum number of fields in an operation, with fragments expanded")
	f.IntVar(&l.Aliases, "max-aliases", l.Aliases, "maximum number of aliases in an operation")
	f.IntVar(&l.RootFields, "max-root-fields", l.RootFields, "maximum number of root fields in an operation")
	f.IntVar(&l.Directives, "max-directives", l.Directives, "maximum number of directives in an operation")
	f.IntVar(&l.Complexity, "max-complexity", l.Complexity,
		"maximum number of fields in an answer, each list counted at its full length")
	f.IntVar(&l.Operations, "max-operations", l.Operations, "maximum number of running operations on one WebSocket")
	f.IntVar(&l.Connections, "max-websockets", l.Connections,
		"maximum number of open WebSockets and event streams; agents may have as many again")
	f.IntVar(&l.ConnectionsPerPrincipal, "max-websockets-each", l.ConnectionsPerPrincipal,
		"maximum number of open WebSockets and event streams of one caller, except a NODE key that nodes share")
	f.IntVar(&l.Streams, "max-streams", l.Streams,
		"maximum number of running subscriptions; agents may have as many again")
}

// openServer opens the server and warns about --insecure.
func openServer(ctx context.Context, cli *kit.CLI, o server.Options) (*server.Server, error) {
	o.Version = buildversion.Current()
	if hook := failpoint.FromEnvironment(); hook != nil {
		o.RolloutStep = func(step, app string) { hook(failpoint.Step("rollout-"+step), app) }
	}
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if at := o.InsecureAt(); at != "" {
		cli.Notify(
			"WARNING: --insecure: traffic to %s is not encrypted, so anyone on the network path can read access keys "+
				"and use them",
			at)
	}
	return server.Open(ctx, o)
}

// runServer serves until ctx ends.
func runServer(ctx context.Context, cli *kit.CLI, o server.Options) (err error) {
	s, err := openServer(ctx, cli, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	defer announceServer(cli, s, o, o.Logger)()
	return asUnit(ctx, o.Logger, func(ctx context.Context, ready func(net.Addr)) error {
		ctx, stop := runBeside(ctx, func(ctx context.Context) {
			select {
			case <-s.Serving():
				ready(s.Addr())
			case <-ctx.Done():
			}
		})
		defer stop()
		return serveWithSmallHeap(ctx, s)
	})
}

// serveWithSmallHeap runs the server, and meanwhile returns unused memory to the system.
func serveWithSmallHeap(ctx context.Context, s *server.Server) error {
	ctx, stop := runBeside(ctx, heaptrim.Run)
	defer stop()
	return s.Run(ctx)
}

// backupFlags declares the settings of scheduled backups.
func backupFlags(f *pflag.FlagSet, o *server.BackupOptions) {
	f.StringVar(&o.To, "backup-to", "",
		"`DESTINATION` for scheduled backups: a directory or s3://BUCKET/PREFIX; if unset, there are none")
	f.DurationVar(&o.Every, "backup-every", o.Every, "interval between scheduled backups")
	f.IntVar(&o.Keep, "backup-keep", o.Keep, "number of scheduled backups to keep; older ones are deleted")
	f.StringVar(&o.EncryptTo, "backup-encrypt-to", "",
		"`RECIPIENTS` of age (age1…), separated by commas, that replace the backup key for --backup-to")
	f.BoolVar(&o.Plain, "backup-plain", false, "don't encrypt the backups of --backup-to")
	f.BoolVar(&o.Images, "backup-images", false, "include all images in each backup of --backup-to")
	f.BoolVar(&o.SkipImages, "backup-skip-images", false,
		"don't store built and imported images beside the backups of --backup-to")
}

// formatSettings returns the settings that flags or variables have set, as lines of VARIABLE=VALUE.
func formatSettings(flags *pflag.FlagSet) string {
	var lines strings.Builder
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Changed || len(f.Annotations[kit.VariableKey]) == 0 {
			return
		}
		value := f.Value.String()
		if strings.HasSuffix(f.Value.Type(), "Slice") {
			value = strings.TrimSuffix(strings.TrimPrefix(value, "["), "]")
		}
		fmt.Fprintf(&lines, "%s=%s\n", kit.VariableOf(f.Name), value)
	})
	return lines.String()
}

// acmeFlags declares where the certificates of hosts are ordered.
func acmeFlags(f *pflag.FlagSet, o *server.ACMEOptions) {
	f.StringVar(&o.Directory, "acme-directory", "https://acme-v02.api.letsencrypt.org/directory",
		"`URL` of the authority for the certificates of domains, or none; the first order agrees to its terms")
	f.StringVar(&o.Email, "acme-email", "", "contact `ADDRESS` of the account with that authority")
	f.StringVar(&o.CAFile, "acme-ca-file", "",
		"`FILE` with the roots for connections to that authority; if unset, those of the system")
	f.StringVar(&o.Resolver, "acme-resolver", "system",
		"`ADDRESS` of the DNS server for domains and for that authority")
}
