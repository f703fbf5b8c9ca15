package main

import "regexp"

// tier is a set of tests. Each includes the ones before it.
type tier int

const (
	quick tier = iota
	ci
	all
)

// command returns the command that runs the tier.
func (t tier) command() string { return [...]string{"make test", ".ci/run", "make test-all"}[t] }

// rule assigns tests to a tier.
type rule struct {
	what  string
	tests *regexp.Regexp // matches PACKAGE.TestName
	tier  tier
	needs []string // programs, and the constants of machine.go
}

func newRule(t tier, what, tests string, needs ...string) rule {
	return rule{what, regexp.MustCompile("^(" + tests + ")$"), t, needs}
}

const (
	e2e     = "internal/test/e2e"
	driver  = "agent/nspawn"
	browser = "chromium-headless-shell"
)

// rules returns the rules. The first match counts. internal/build/setup.sh installs the programs for each tier.
func rules() []rule {
	return []rule{
		newRule(quick, "command scripts", e2e+`\.TestScripts`, namespaces),
		newRule(quick, "the command script of images", e2e+`\.TestScripts_WithBusybox`, namespaces, "busybox"),
		newRule(quick, "the journey, and command scripts with agents", e2e+`\.Test(Scripts_AsRoot|Journey)`, root),
		newRule(ci, "an installed package", e2e+`\.TestPackages_Native`, root),
		newRule(all, "upgrades from older releases and of three servers", e2e+`\.TestUpgrade_.*`, root),
		newRule(all, "a change among 10,000 replicas", e2e+`\.TestDirectory_AmongManyReplicas`, root),
		newRule(all, "the commands of docker compose", e2e+`\.TestComposeCommands.*`, root),
		newRule(all, "the larger Compose stacks", e2e+`\.TestStack_(WordPress|APIWithWorker|Prometheus)`, root),
		newRule(all, "the long forms of the journey's drain, lost host, ports and local path",
			e2e+`\.Test(Loss_(Drain|ReplicasMove)|Apps_(FixedPort|SeveralPorts)|LocalPath_.*)`, root),
		newRule(all, "further rollouts and failures under requests, beside TestFront and TestIngress_KeepsServing",
			e2e+`\.Test(Apps_BehindLoadBalancers|Services|Traffic)`, root),
		newRule(all, "a crowded node, and the largest app", e2e+`\.Test(Many|LargestApp)`, root),
		newRule(all, "backups of busy volumes, of units and with reflinks",
			e2e+`\.TestBackups_(OfBusyVolumes|UnderSystemd|WithReflinks.*)`, root),
		newRule(all, "the long forms of copies, rehearsals and undos", e2e+`\.TestCopies_.*`, root),
		newRule(all, "every dialog of the console, and its speed", e2e+`\.TestConsole_(Actions|Project|Resources|Scale)`,
			root),
		newRule(all, "images of several real programs, and each failure of a pull", e2e+`\.TestOCI_(Built|Pull)`, root),
		newRule(all, "each case of the command after a backup", e2e+`\.TestBackups_TheCommandAfter.*`, root),
		newRule(all, "labels in a real Traefik", `agent/internal/traefiktest\..*`, "traefik"),
		newRule(all, "spellings of paths in Express", `agent/internal/proxy\.TestSpellings_Express`, "node"),
		newRule(ci, "spellings of paths in nginx", `agent/internal/proxy\.TestSpellings_Nginx`, "nginx"),
		newRule(all, "transfers of over a minute", `agent/internal/proxy\.TestSlowTransfers`),
		newRule(all, "failures of paths, and the journey across NATs", e2e+`\.TestPaths_.*`, root),
		newRule(all, "the cost of probes among 250 peers", `agent/network\.TestProbes_.*`, root),
		newRule(all, "moves with kills, and recovery of projects", e2e+`\.TestProjectData_.*`, root),
		newRule(all, "an isolated project on two nodes", e2e+`\.TestIsolation_.*`, root),
		newRule(all, "former volumes, and tests without room", e2e+`\.TestBackups_(OfAFormer|AreRead).*`, root),
		newRule(all, "the key of a project in the console", e2e+`\.TestConsole_Deployer`, root),
		newRule(all, "kills at each step without systemd", e2e+`\.TestKill_AtEachStep`, root),
		newRule(all, "the long form of the journey's recovery", e2e+`\.TestOCI_PostgreSQLIsRecovered`, root),
		newRule(all, "the memory of 50 apps", e2e+`\.TestFootprint`, root),
		newRule(all, "the remedy for Docker's firewall", e2e+`\.TestSystemd_DockerRemedy`, root, "ufw"), // has iptables
		newRule(all, "from a laptop to HTTPS", e2e+`\.TestLaptop`, root, "mmdebstrap", "ssh", "skopeo", "weed"),
		newRule(all, "the packaging matrix", e2e+`\.TestPackages_.*`, root),
		newRule(ci, "the recovery of a cluster", e2e+`\.TestFire_OneMachine`, root, "buildah"),
		newRule(all, "the recovery of three machines from S3", e2e+`\.TestFire_.*`, root, "buildah", "weed"),
		newRule(all, "backups of volumes in S3", e2e+`\.TestOCI_VolumeBackupsInS3`, root, "weed"),
		newRule(ci, "end-to-end scenarios", e2e+`\..*`, root),

		newRule(ci, "the playground in a browser", `server/console/browsertest\..*`, browser),
		newRule(ci, "reverse proxies", `internal/test/proxytest\..*`, "nginx", "haproxy", "caddy", "traefik", browser),
		newRule(ci, "templates in real programs", `cli/render/tooltest\..*`, "nginx", "haproxy", "promtool"),
		newRule(ci, "backups in S3", `internal/backup/targettest\..*`, "weed"),
		newRule(ci, "the feed in Debian's NATS", `registration/natstest\..*`, "nats-server"),
		newRule(ci, "builds of Compose services", `cli/internal/stack\.TestBuild_.*`, root, "buildah"),
		newRule(ci, "JavaScript clients", `graph/transport/audit\..*`, "node"),
		newRule(ci, "the hosts of the tests", `internal/test/testhost\..*`, root),
		newRule(ci, "a comparison with runc", `agent/nspawn\.TestDocker_.*`, root, "runc", "gcc"),
		newRule(ci, "the advice for a real ufw", `agent/network\.TestWhoReachesWhat_WithUfw`, root, "ufw"),
		newRule(ci, "the driver on booted hosts", `agent/nspawn\.Test(Systemd.*|Payload_BootsSystemd)`, root),
		newRule(quick, "a take-over", `server\.TestSeveral_AnotherTakesOver`),
		newRule(ci, "elections in real time", `server\.TestSeveral.*|registration\.TestCluster_.*`),

		newRule(quick, "backups with restic",
			`internal/test/compat/data\.TestBackup_OfAVolume|agent/internal/restic\..*`, "restic"),
		newRule(quick, "logic of the driver and the network",
			`agent/(nspawn|network|internal/netd)\.Test(Check_SaysWhatIsMissing|Resolver|SavedRulesets_.*|`+
				`Sources_.*)`),
		newRule(quick, "real instances, networks and cgroups",
			`(agent/(nspawn|network|internal/netd)|internal/test/isolate)\..*|agent/nspawn/cgroup\.TestGroup_OnThisHost`,
			root),
		newRule(quick, "the ingress, with its ports and its user", `agent/internal/ingress\..*`, root),
		newRule(quick, "mounted file systems and trusted attributes",
			`.*\.Test(Manager_MakesRoom|Store_CheckDisk|Servers_OfADynamicUser|(Store|Puller)_AFullDiskLeavesNothing)|`+
				`archive\.Test(RoundTrip|UnpacksWhatTarMakes|UnpackLayer)`,
			root),
		newRule(ci, "the reserve on full disks", `.*\.TestDiskReserve_.*`, root),
		newRule(quick, "a shell in the minimal image", `agent/image\.TestStore_BuildMinimal`, chroot, "busybox"),
		newRule(quick, "failed builds of the minimal image", `agent/image\.TestStore_BuildMinimalRefuses`, "busybox"),
		newRule(quick, "a copy to another file system",
			`agent/internal/volumecopy\.TestUpdate_NoticesWritesToAMappedFile`, sharedMemory),
		newRule(quick, "in-process tests", `.*`),
	}
}
