package problemcode

import (
	"github.com/muster-cloud/muster/model"
)

// Trait is a set of properties of a code.
type Trait uint

const (
	// Critical conditions of the cluster have the severity CRITICAL, and the others WARNING.
	Critical Trait = 1 << iota
	// Notice marks a condition of the cluster that sends no alert.
	Notice
	// HasSymptoms marks a condition that summarizes the symptoms with the same code.
	HasSymptoms
	// Stored conditions are state on which the registry acts. The others are observed, and stored only for the change log.
	Stored
	// Public conditions name no app, volume, domain or alert target, so keys with a scope of nodes see them.
	Public
	// KnownAtStart marks a problem that a new leader can judge at once, without reports.
	KnownAtStart
	// SeenByServer marks a condition of a node that the server observes, and not the agent.
	SeenByServer
	// BlocksLaunches marks a condition with which a node gets no new instances.
	BlocksLaunches
	// BreaksNames marks a condition with which the instances of a node may not find each other.
	BreaksNames
	// OfIngress marks a condition of a node's ingress.
	OfIngress
)

// Has reports whether a code has any of the traits. The code of a newer agent has none.
func Has[Code ~string](code Code, traits Trait) bool {
	return table[model.ConditionName(code)].traits&traits != 0
}

// Title says what a condition of the cluster means. It is empty for other codes.
func Title[Code ~string](code Code) string { return table[model.ConditionName(code)].title }

// IsKnown reports whether the table has a code.
func IsKnown(code string) bool {
	_, found := table[model.ConditionName(code)]
	return found
}

type row struct {
	title  string
	traits Trait
}

var table = map[model.ConditionName]row{
	// Conditions of the cluster.
	model.Brake: {
		title:  "partition protection is on: most nodes are silent, so no replica moves and no node is pruned",
		traits: Critical | Stored | Public,
	},
	model.ExpiryPostponed: {
		title:  "the server could not receive heartbeats, so no node expires",
		traits: Stored | Public,
	},
	model.ReadOnly: {
		title:  "the server refuses changes while it loads its database",
		traits: Critical | Public | KnownAtStart,
	},
	model.FeedUnreachable: {
		title:  "the discovery feed is unreachable",
		traits: Critical | Public,
	},
	model.FeedFlawed: {
		title:  "the discovery feed does not work as it should",
		traits: Public,
	},
	model.BackupLate: {
		title:  "the backup of the server is late",
		traits: Public,
	},
	model.VolumeBackupLate: {
		title:  "the backup of a volume is late",
		traits: HasSymptoms,
	},
	model.VolumeBackupUnverified: {
		title:  "the backup of a volume could not be restored",
		traits: HasSymptoms,
	},
	model.VolumeBackupSlow: {
		title:  "a volume is close to the pause limit of its backups",
		traits: HasSymptoms,
	},
	model.FilesDamaged: {
		title:  "images or uploads are missing or damaged",
		traits: HasSymptoms,
	},
	model.ServersAtRisk: {
		title:  "the servers need attention",
		traits: Public,
	},
	model.CertificateFailing: {
		title:  "a domain lacks a certificate, or its certificate is not being renewed",
		traits: HasSymptoms,
	},
	model.NoIngress: {
		title:  "no node serves domains",
		traits: Critical,
	},
	model.AuthorityExpiring: {
		title:  "the certificate authority expires within a year",
		traits: Public | KnownAtStart,
	},
	model.AlertsUndelivered: {
		title:  "an alert target accepts no messages",
		traits: HasSymptoms,
	},
	model.Insecure: {
		title:  "other machines connect without TLS",
		traits: Notice | Public | KnownAtStart,
	},
	model.Restored: {
		title:  "the database was restored from a backup",
		traits: Notice | Stored | Public,
	},
	model.DiskLow: {
		title:  "the disk of the server is almost full",
		traits: Public | KnownAtStart,
	},
	model.DiskFailed: {
		title:  "the server cannot write its database",
		traits: Critical | Public | KnownAtStart,
	},
	model.StartupGrace: {}, // no problem, so it has no title

	// Conditions of nodes.
	model.AddressUnreachable:  {traits: SeenByServer},
	model.CannotLaunch:        {traits: BlocksLaunches},
	model.CapacityExceeded:    {traits: SeenByServer},
	model.DNSFlood:            {},
	model.DataNotKept:         {},
	model.DirectoryNotApplied: {traits: BreaksNames},
	model.DiskFull:            {traits: BlocksLaunches},
	model.DiskReadOnly:        {traits: BlocksLaunches},
	model.FailedService:       {traits: SeenByServer},
	model.FilesWithheld:       {},
	model.ForwardingDropped:   {},
	model.IngressFailed:       {traits: OfIngress},
	model.IngressPortInUse:    {traits: OfIngress},
	model.InstancesNotEnding:  {traits: SeenByServer},
	model.LaunchesFailing:     {traits: BlocksLaunches},
	model.LinkRenamed:         {},
	model.MissingVolume:       {traits: SeenByServer},
	model.MountFull:           {},
	model.MountHidden:         {},
	model.NameServiceFailed:   {traits: BreaksNames},
	model.NetworkNotRepaired:  {},
	model.OutOfMemory:         {},
	model.OutOfProcesses:      {},
	model.PathMissing:         {},
	model.PathNotEncrypted:    {},
	model.PortUnreachable:     {},
	model.RecordDamaged:       {},
	model.ResolverSilent:      {},
	model.ServiceFlapping:     {traits: SeenByServer},
	model.ServicesRestricted:  {},
	model.Simulated:           {},
	model.SlowBoot:            {},
	model.UnitsFailed:         {},

	// Other problems. Their severity depends on the case.
	AuthMissing:                   {traits: KnownAtStart},
	Drill:                         {},
	ForwardingNotChosen:           {traits: KnownAtStart},
	HostBypassed:                  {traits: KnownAtStart},
	InstanceUnhealthy:             {},
	MovedCopiesKept:               {traits: KnownAtStart},
	NewerDataKept:                 {},
	NodeSilent:                    {},
	PullFailed:                    {},
	QueueBlocked:                  {traits: KnownAtStart},
	ReplacedCopiesKept:            {traits: KnownAtStart},
	SecretOutdated:                {},
	CheckSecretMissing:            {traits: KnownAtStart},
	CheckWarning:                  {traits: KnownAtStart},
	ServerOutOfFiles:              {traits: KnownAtStart},
	ServerCannotPing:              {traits: KnownAtStart},
	ServerCutOff:                  {traits: KnownAtStart},
	ServiceInMaintenance:          {traits: KnownAtStart},
	ServiceUnhealthy:              {},
	Unconfined:                    {traits: KnownAtStart},
	model.BackupDamaged:           {},
	model.BackupPlaceContested:    {},
	model.BackupPlaceFailing:      {},
	model.BackupPlaceUnsafe:       {},
	model.BackupsOfOtherServers:   {},
	model.BackupsOfRemovedVolumes: {},
	model.DataNotBackedUp:         {},
	model.HostInMaintenance:       {},
	model.HostNotServed:           {},
	model.ServerNotBackedUp:       {},
	model.StepFailing:             {},
}
