package server

import (
	"cmp"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/backup/placedir"
	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/net/loopback"
	"github.com/muster-cloud/muster/internal/sys/filelimit"
	"github.com/muster-cloud/muster/internal/volume/upload"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/liveness"
	"github.com/muster-cloud/muster/server/base/scheduler"
	"github.com/muster-cloud/muster/server/internal/httpguard"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/store/images"
)

// Defaults of Options that the help of commands shows.
const (
	DefaultDataDir = "/var/lib/muster-server"
	DefaultListen  = "127.0.0.1:9000"
)

// Options are the settings of a server. The zero value works.
type Options struct {
	Version string // version in serverInfo; default: "dev"

	DataDir        string   // directory of the database; default: DefaultDataDir
	Listen         string   // host:port; default: DefaultListen. Port 0 selects a free one
	DNSListen      string   // IP address and port at which anyone can resolve the cluster's names; default: none
	Insecure       bool     // serve other machines without TLS; default: false
	Keyless        bool     // require no access key, on loopback only; default: false
	NewAdminKey    bool     // create another ADMIN key at the start, replacing that of the first start; default: false
	NewAuthority   bool     // replace the certificate authority at the start, and distrust the old one; default: false
	ForgetSecrets  bool     // delete the values of secrets at the start if their key is lost; default: false
	TLS            bool     // use TLS on loopback too; default: only where other machines can connect
	TLSNames       []string // additional names and IP addresses in the server's certificate; default: none
	TLSCert        string   // certificate file for clients outside the cluster; default: one of the cluster's authority
	TLSKey         string   // file with the private key of TLSCert
	AllowedHosts   []string // accepted Host headers in addition to loopback names; default: none
	AllowedOrigins []string // origins of web pages that may call the server, such as https://ops.example; default: none
	MaxConnections int      // concurrent connections; further ones get 503; default: 32768
	// OpenFiles is the number of file descriptors. It lowers MaxConnections and the number of subscribers, if these
	// would leave too few. Default: the limit of the process.
	OpenFiles filelimit.Limit

	HeartbeatInterval time.Duration // interval of heartbeats; default: 10 s
	UnhealthyAfter    time.Duration // time without heartbeats after which a node is UNHEALTHY; default: 30 s
	ReplaceAfter      time.Duration // time that a node is UNHEALTHY before its replicas start elsewhere; default: 30 s
	PruneAfter        time.Duration // time without heartbeats after which a node is pruned; default: 5 min
	BrakeMax          time.Duration // longest time that the brake holds; default: 30 min
	SweepInterval     time.Duration // interval of the check for silent nodes; default: 1 s
	TombstoneTTL      time.Duration // how long a pruned node can return with its identity; default: 72 h

	InstanceNetwork netip.Prefix  // network of all instances, a /24 for each node; default: 10.213.0.0/16
	EncryptPaths    bool          // nodes use tunnels also where direct routes work; default: they do not
	AddressRest     time.Duration // how long the address of a removed instance is not reused; default: 2 min
	CPUOvercommit   float64       // CPU that can be reserved for each existing CPU; default: 2
	PublishFrom     int           // first node port assigned automatically to published services; default: 30000
	PublishTo       int           // last such port; default: 32767
	QueueMax        int           // maximum number of PENDING instances; default: 1,000

	LogReaders        int // concurrent readers of logs; default: 256
	LogReadersPerNode int // concurrent readers of logs of one node; default: 16

	RetainChanges int           // number of retained changes; default: 100,000
	RetainFor     time.Duration // age of retained changes; default: 72 h
	RequestTTL    time.Duration // how long a requestId is retained; default: 24 h
	TerminatedTTL time.Duration // how long a terminated instance is retained; default: 1 h
	RetainImages  time.Duration // age at which a pulled image is removed if it is unused; default: never
	RetainAudit   time.Duration // how long audit entries, and invalid keys and tokens, are retained; default: 90 days
	FlushInterval time.Duration // interval of storing the last heartbeats and compacting the change log; default: 1 min

	Images       archive.Limits // limits of imported images; see archive.Limits
	ImageReserve int64          // free disk space that imports and uploads must leave, in bytes; default: 256 MiB
	// ACME says where the certificates of hosts are ordered. Default: nowhere.
	ACME ACMEOptions
	// DefaultRegistry is the OCI registry of references that name none, such as docker.io. It may end with a path.
	// Default, and "none": such references are not pulled.
	DefaultRegistry string
	MaxUpload       int64 // size of an upload for a service, in bytes; default: 1 GiB

	Several SeveralOptions // more than one server
	Feed    FeedOptions    // discovery feed
	Backup  BackupOptions  // scheduled backups
	// VolumeBackupTo is the place for the backups of volumes, in the form of BackupOptions.To; default: none.
	VolumeBackupTo string

	Limits        transport.Limits // limits of GraphQL; see transport.Limits
	OperationTime time.Duration    // timeout of a GraphQL operation; default: 30 s
	// PingInterval is the interval of pings on a WebSocket, at most 20 s. Two missed pings close it. Default: 20 s.
	PingInterval time.Duration

	// RolloutStep is called after each committed step of an app, for tests that kill the server. Default: none.
	RolloutStep func(step, app string)
	// RegistryNow is the clock for schedules and the times of objects, for tests with recorded data. Default: time.Now.
	RegistryNow func() time.Time

	Now    func() time.Time // clock for certificates; default: time.Now
	Logger *slog.Logger     // default: slog.Default()
}

// defaultRegistry returns DefaultRegistry, or "" if there is none.
func (o Options) defaultRegistry() string {
	if strings.EqualFold(o.DefaultRegistry, "none") {
		return ""
	}
	return o.DefaultRegistry
}

// registry returns the settings of the registry.
func (o Options) registry() registry.Options {
	return registry.Options{
		Now:             o.RegistryNow,
		Version:         o.Version,
		DefaultRegistry: o.defaultRegistry(),
		Liveness: liveness.Options{
			Interval: o.HeartbeatInterval, UnhealthyAfter: o.UnhealthyAfter,
			PruneAfter: o.PruneAfter, BrakeMax: o.BrakeMax,
		},
		ReplaceAfter:    o.ReplaceAfter,
		Scheduler:       scheduler.Options{CPUOvercommit: o.CPUOvercommit},
		InstanceNetwork: o.InstanceNetwork,
		EncryptPaths:    o.EncryptPaths,
		AddressRest:     o.AddressRest,
		SweepInterval:   o.SweepInterval,
		Tombstone:       o.TombstoneTTL,
		FlushInterval:   o.FlushInterval,
		MaxPending:      o.QueueMax,
		PublishFrom:     o.PublishFrom,
		PublishTo:       o.PublishTo,
		KeepImages:      o.RetainImages,
		KeepAudit:       o.RetainAudit,
		LogReaders:      o.LogReaders, LogReadersPerNode: o.LogReadersPerNode,
		RequestTTL:     o.RequestTTL,
		TerminatedTTL:  o.TerminatedTTL,
		KeepChanges:    o.RetainChanges,
		KeepChangesFor: o.RetainFor,
		Insecure:       o.InsecureAt(),
		Installed:      placedir.IsUnit(),
	}
}

// longestPing is the longest interval between two pings. Clients close a connection after 50 s without data.
const longestPing = 20 * time.Second

// ping returns the interval of pings on a WebSocket.
func (o Options) ping() time.Duration { return min(o.PingInterval, longestPing) }

// withDefaults returns the options with all defaults set.
func (o Options) withDefaults() Options {
	o.Version = cmp.Or(o.Version, "dev")
	o.DataDir = cmp.Or(o.DataDir, DefaultDataDir)
	o.Listen = cmp.Or(o.Listen, DefaultListen)
	o.MaxConnections = cmp.Or(o.MaxConnections, 32768)
	o.OpenFiles = cmp.Or(o.OpenFiles, filelimit.Read())
	o.HeartbeatInterval = cmp.Or(o.HeartbeatInterval, liveness.DefaultInterval)
	o.UnhealthyAfter = cmp.Or(o.UnhealthyAfter, liveness.DefaultUnhealthyAfter)
	o.ReplaceAfter = cmp.Or(o.ReplaceAfter, base.DefaultReplaceAfter)
	o.PruneAfter = cmp.Or(o.PruneAfter, liveness.DefaultPruneAfter)
	o.BrakeMax = cmp.Or(o.BrakeMax, liveness.DefaultBrakeMax)
	o.SweepInterval = cmp.Or(o.SweepInterval, base.DefaultSweepInterval)
	o.TombstoneTTL = cmp.Or(o.TombstoneTTL, base.DefaultTombstone)
	o.AddressRest = cmp.Or(o.AddressRest, base.DefaultAddressRest)
	o.CPUOvercommit = cmp.Or(o.CPUOvercommit, scheduler.DefaultCPUOvercommit)
	o.QueueMax = cmp.Or(o.QueueMax, base.DefaultMaxPending)
	o.LogReaders = cmp.Or(o.LogReaders, base.DefaultLogReaders)
	o.LogReadersPerNode = cmp.Or(o.LogReadersPerNode, base.DefaultLogReadersNode)
	o.PublishFrom = cmp.Or(o.PublishFrom, base.DefaultPublishFrom)
	o.PublishTo = cmp.Or(o.PublishTo, base.DefaultPublishTo)
	o.RetainAudit = cmp.Or(o.RetainAudit, base.DefaultKeepAudit)
	o.RetainChanges = cmp.Or(o.RetainChanges, base.DefaultKeepChanges)
	o.RetainFor = cmp.Or(o.RetainFor, base.DefaultKeepChangesFor)
	o.RequestTTL = cmp.Or(o.RequestTTL, base.DefaultRequestTTL)
	o.TerminatedTTL = cmp.Or(o.TerminatedTTL, base.DefaultTerminatedTTL)
	o.Backup.Every = cmp.Or(o.Backup.Every, 6*time.Hour)
	o.Backup.Keep = cmp.Or(o.Backup.Keep, 28)
	o.FlushInterval = cmp.Or(o.FlushInterval, base.DefaultFlushInterval)
	o.OperationTime = cmp.Or(o.OperationTime, 30*time.Second)
	o.PingInterval = cmp.Or(o.PingInterval, 20*time.Second)
	o.ImageReserve = cmp.Or(o.ImageReserve, images.DefaultReserve)
	o.MaxUpload = cmp.Or(o.MaxUpload, upload.DefaultLimit)
	o.Several = o.Several.withDefaults()
	o.Images = o.Images.WithDefaults()
	o.Limits = o.Limits.WithDefaults()
	if !o.InstanceNetwork.IsValid() {
		o.InstanceNetwork = netip.MustParsePrefix(base.DefaultInstanceNetwork)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Logger = cmp.Or(o.Logger, slog.Default())
	return o
}

// Defaults returns the default options.
func Defaults() Options { return Options{}.withDefaults() }

// Validate refuses settings that are not positive or contradict each other. The field of an error is the name of the
// flag. Open sets defaults first, so a zero there means the default, and here it is an error.
func (o Options) Validate() error {
	if _, err := o.Backup.recipients(); err != nil {
		return err
	}
	for _, n := range o.numbers() {
		if n.value <= 0 {
			return model.InvalidField(n.flag, "it must be positive; omit it for the default")
		}
	}
	if o.RetainImages < 0 {
		return model.InvalidField("retain-images", "it is negative; omit it to retain all images")
	}
	if o.CPUOvercommit < 1 {
		return model.InvalidField("cpu-overcommit",
			"%g is less than 1; with 1, reservations cannot exceed a node's CPUs", o.CPUOvercommit)
	}
	if err := httpguard.CheckOrigins(o.AllowedOrigins); err != nil {
		return err
	}
	if err := o.checkTLS(); err != nil {
		return err
	}
	if err := cmp.Or(o.Several.validate(), o.Feed.Validate()); err != nil {
		return err
	}
	return o.registry().Validate()
}

// number is a setting that must be positive.
type number struct {
	flag  string
	value float64
}

func (o Options) numbers() []number {
	return []number{
		{"max-connections", float64(o.MaxConnections)},
		{"publish-from", float64(o.PublishFrom)},
		{"publish-to", float64(o.PublishTo)},
		{"retain-audit", o.RetainAudit.Seconds()},
		{"heartbeat-interval", o.HeartbeatInterval.Seconds()},
		{"unhealthy-after", o.UnhealthyAfter.Seconds()},
		{"replace-after", o.ReplaceAfter.Seconds()},
		{"prune-after", o.PruneAfter.Seconds()},
		{"brake-max", o.BrakeMax.Seconds()},
		{"sweep-interval", o.SweepInterval.Seconds()},
		{"tombstone-ttl", o.TombstoneTTL.Seconds()},
		{"address-rest", o.AddressRest.Seconds()},
		{"queue-max", float64(o.QueueMax)},
		{"log-readers", float64(o.LogReaders)},
		{"log-readers-per-node", float64(o.LogReadersPerNode)},
		{"retain-changes", float64(o.RetainChanges)},
		{"retain-for", o.RetainFor.Seconds()},
		{"request-ttl", o.RequestTTL.Seconds()},
		{"terminated-ttl", o.TerminatedTTL.Seconds()},
		{"backup-every", o.Backup.Every.Seconds()},
		{"backup-keep", float64(o.Backup.Keep)},
		{"flush-interval", o.FlushInterval.Seconds()},
		{"operation-time", o.OperationTime.Seconds()},
		{"ping-interval", o.PingInterval.Seconds()},
		{"max-image-upload", float64(o.Images.Upload)},
		{"max-image-size", float64(o.Images.Unpacked)},
		{"max-image-entries", float64(o.Images.Entries)},
		{"max-image-ratio", float64(o.Images.Ratio)},
		{"max-upload", float64(o.MaxUpload)},
		{"image-reserve", float64(o.ImageReserve)},
		{"max-body", float64(o.Limits.Body)},
		{"max-agent-body", float64(o.Limits.AgentBody)},
		{"max-tokens", float64(o.Limits.Tokens)},
		{"max-depth", float64(o.Limits.Depth)},
		{"max-fields", float64(o.Limits.Fields)},
		{"max-aliases", float64(o.Limits.Aliases)},
		{"max-root-fields", float64(o.Limits.RootFields)},
		{"max-directives", float64(o.Limits.Directives)},
		{"max-complexity", float64(o.Limits.Complexity)},
		{"max-operations", float64(o.Limits.Operations)},
		{"max-websockets", float64(o.Limits.Connections)},
		{"max-websockets-each", float64(o.Limits.ConnectionsPerPrincipal)},
		{"max-streams", float64(o.Limits.Streams)},
	}
}

// checkKeyless refuses to serve without access keys on an address other than loopback.
func checkKeyless(o Options) error {
	host, _, err := net.SplitHostPort(o.Listen) // listener.Open reports invalid addresses
	if err == nil && o.Keyless && !loopback.IsHost(host) {
		return model.InvalidField("keyless", "%s is not a loopback address, and without access keys everyone who can connect has full control: remove --keyless, or listen on %s", o.Listen, DefaultListen)
	}
	return nil
}
