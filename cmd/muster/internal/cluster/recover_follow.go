//go:build linux && !client

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/local"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store/restore"
)

// recoveryResult is what has come back.
type recoveryResult struct {
	Drill     bool                   `json:"drill"`
	Volumes   []model.VolumeCoverage `json:"volumes"`
	Hosts     []string               `json:"hosts"`
	Addresses []string               `json:"addresses"`
	Missing   []string               `json:"missing"`
	Cautions  []string               `json:"cautions,omitempty"`
	// Projects has the versions that the backup of the server had.
	Projects []recoveredVersion `json:"projects,omitempty"`
	// Machines has the names of the former machines.
	Machines []string `json:"machines,omitempty"`
	// BackupFailure says why the recovered server cannot be backed up.
	BackupFailure string `json:"backupFailure,omitempty"`
	// Problems has the summaries of the CRITICAL problems that are open.
	Problems []string `json:"problems,omitempty"`
}

// followServer starts server and agent, and reports the recovery, which the server does by itself.
func (r *recovery) followServer(ctx context.Context, order *inventory.Recovery) error {
	m := &r.machine
	if _, runs := r.findServer(); !runs && !m.hasUnits {
		_, _ = fmt.Fprintf(r.cli.Std.Err, "The server is restored. Start it, and then an agent:\n"+
			"  (set -a; . %s; muster server --data-dir %s)\n  muster agent --state-dir %s\n",
			phrase.Words([]string{filepath.Join(m.dataDir, restore.SettingsFile)}),
			phrase.Words([]string{m.dataDir}), phrase.Words([]string{m.stateDir}))
		if r.detach {
			return nil
		}
	}
	progress := output.StartProgress(ctx, r.cli.Std.Err, "waiting for the server")
	status, err := r.awaitRecovery(ctx, progress, order.BeganAt)
	progress.Stop()
	if err != nil || r.detach {
		r.cli.Notify("Run this command again to follow the recovery to its end.")
		return err
	}
	api, err := r.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = api.Close() }()
	versions, err := listVersions(ctx, api, order.BeganAt)
	if err != nil {
		return err
	}
	why, err := api.Why(ctx, "", 1)
	if err != nil {
		return err
	}
	result := recoveryResult{
		Problems:      summarizeCritical(why),
		Projects:      versions,
		Drill:         order.Drill,
		Volumes:       status.Volumes,
		Hosts:         order.Hosts,
		Addresses:     ownAddresses(),
		Missing:       status.Recovery.Missing,
		Cautions:      status.Recovery.Cautions,
		Machines:      order.Machines,
		BackupFailure: status.Failure,
	}
	if err := r.cli.PrintResult(result, result.print); err != nil || len(result.Missing) == 0 {
		return err
	}
	return errors.New("not everything has come back: correct the problems above, and run this command again")
}

func summarizeCritical(cluster *client.Why) (summaries []string) {
	for _, problem := range cluster.Problems {
		if problem.Severity == model.SeverityCritical {
			summaries = append(summaries, problem.Summary)
		}
	}
	return summaries
}

func (r *recovery) awaitRecovery(
	ctx context.Context, progress *output.Progress, began time.Time,
) (*model.BackupStatus, error) {
	if err := r.machine.startUnit(ctx, "muster-server"); err != nil {
		return nil, err
	}
	api, err := r.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = api.Close() }()
	if err := api.RetryRecovery(ctx, "muster backup recover was repeated"); err != nil {
		return nil, err
	}
	// The agent may need the name of a former node.
	_, err = followStatus(ctx, api, func(s *model.BackupStatus) bool { return s.Recovery.Phase != model.RecoveryStarting })
	if err == nil {
		err = r.machine.startUnit(ctx, "muster-agent")
	}
	if err != nil {
		return nil, err
	}
	status, err := followStatus(ctx, api, func(s *model.BackupStatus) bool {
		switch pending := s.Recovery.Pending; {
		case s.Recovery.Phase == model.RecoveryNode:
			progress.Show("waiting for the agent; if this lasts, run muster doctor")
		case len(pending) == 0:
		case s.Recovery.Phase == model.RecoveryVolumes:
			progress.Show("restoring " + formatNames(pending))
		default:
			progress.Show("starting " + formatNames(pending))
		}
		return r.detach || s.Recovery.Phase == model.RecoveryDone
	})
	if err != nil {
		return nil, err
	}
	return status, dateByRestores(ctx, api, status.Volumes, began)
}

// dateByRestores gives each volume the time and size of the backup that it was restored from. The newest backup may be
// a damaged one, or one of this cluster.
func dateByRestores(ctx context.Context, api *client.Client, volumes []model.VolumeCoverage, began time.Time) error {
	restored := map[string]string{}
	for j, err := range api.AllVolumeJobs(ctx) { // oldest first
		if err != nil {
			return err
		}
		for _, o := range j.Volumes {
			if j.Kind == model.RestoreJob && j.Status == model.JobSucceeded && j.EndedAt.After(began) {
				restored[o.As] = o.Backup
			}
		}
	}
	for k, o := range volumes {
		if o.At == nil {
			continue
		}
		record, err := api.VolumeRecord(ctx, o.Name)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(record.Backups, func(b model.VolumeBackup) bool { return b.ID == restored[o.Name] })
		if at < 0 { // the server no longer has the job
			at = slices.IndexFunc(record.Backups, func(b model.VolumeBackup) bool { return b.At.Before(began) })
		}
		if at >= 0 {
			volumes[k].At, volumes[k].Size = &record.Backups[at].At, cmp.Or(record.Backups[at].Size, o.Size)
		}
	}
	return nil
}

// findServer returns the server of the data directory. A login or a variable may lead to the real cluster instead.
func (r *recovery) findServer() (local.Server, bool) {
	own, _ := os.Stat(server.AdminKeyFile(r.machine.dataDir))
	for _, s := range local.Servers(r.cli.Std.LookupEnv) {
		if key, err := os.Stat(s.KeyFile); err == nil && os.SameFile(key, own) {
			return s, true
		}
	}
	return local.Server{}, false
}

func (r *recovery) connect(ctx context.Context) (*client.Client, error) {
	for {
		if s, runs := r.findServer(); runs {
			return r.connectLocally(s)
		}
		if !delay.Sleep(ctx, statusPoll) {
			return nil, ctx.Err()
		}
	}
}

func (r *recovery) connectLocally(s local.Server) (*client.Client, error) {
	t := &kit.Endpoint{URL: s.URL()}
	if err := t.UseAdminKey(s.KeyFile); err != nil {
		return nil, err
	}
	if bundle, err := os.ReadFile(s.CAFile); err == nil { // a server without TLS has none
		if t.Roots, err = auth.DecodeBundle(bundle); err != nil {
			return nil, err
		}
	}
	o := t.ClientOptions(time.Minute)
	o.Consent = r.cli.Consent
	return client.New(o)
}

// ownInterface matches the names of the bridges and tunnels of agents.
var ownInterface = lazy.Regexp(`^m[bpvw][0-9a-f]{8,}$`)

// ownAddresses returns those that other machines may reach.
func ownAddresses() []string {
	found := []string{}
	interfaces, _ := net.Interfaces()
	for _, i := range interfaces {
		if ownInterface().MatchString(i.Name) {
			continue
		}
		addresses, _ := i.Addrs()
		for _, address := range addresses {
			if network, ok := address.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
				found = append(found, network.IP.String())
			}
		}
	}
	return found
}

func (r recoveryResult) print(w io.Writer) {
	say := func(format string, args ...any) { _, _ = fmt.Fprintln(w, output.OneLine(fmt.Sprintf(format, args...))) }
	printVolumes(w, "DATA AS OF", r.Volumes)
	for _, p := range r.Projects {
		say("The backup has version %d of %s, deployed at %s.", p.Version, p.Name, p.At.UTC().Format(time.RFC3339))
	}
	for _, missing := range r.Missing {
		say("Not back: %s", missing)
	}
	for _, caution := range r.Cautions {
		say("Check %s", caution)
	}
	for _, problem := range r.Problems {
		say("CRITICAL: %s", problem)
	}
	switch {
	case len(r.Problems) > 0:
		say("muster why has the causes and the fixes.")
	case len(r.Missing) > 0:
	case len(r.Cautions) > 0:
		say("Everything else is back.")
	default:
		say("Everything is back.")
	}
	if r.Drill {
		say("This is a drill: leave DNS as it is, and reach the apps with muster forward and muster exec.")
		return
	}
	say("This machine's addresses: %s. Behind NAT, use the public address.", formatNames(r.Addresses))
	for _, host := range r.Hosts {
		say("Point the DNS records of %s there.", host)
	}
	if r.BackupFailure != "" {
		say("New backups fail: %s", r.BackupFailure)
		say("Correct that, or run muster backup setup with another destination or other credentials.")
	} else if len(r.Missing) == 0 { // otherwise the place may be away
		say("Backups continue, with the same destination and key.")
	}
	if len(r.Machines) > 1 {
		_, _ = fmt.Fprintf(w, survivorSteps, output.OneLine(formatNames(r.Machines)))
	}
}

// survivorSteps brings back a former machine, whose key the recovery has revoked. Its server would go on writing
// backups and sending alerts, and MUSTER_SERVER would override the address in the token.
const survivorSteps = `
If one of the previous machines (%s) has survived, it still runs its apps. To bring it back, get TOKEN@HOST here:
  muster token create
Then run this on the previous machine, as root:
  systemctl disable --now muster-server    # if it has a server
  sed -i /^MUSTER_SERVER=/d /etc/default/muster-agent
  echo MUSTER_JOIN=TOKEN@HOST >>/etc/default/muster-agent
  systemctl restart muster-agent
Its previous replicas are then stopped. Its volumes, which may have newer data, are kept: see muster volume list.
`

// recoveredVersion is the version of a project that a recovery has brought back. A later one may have had no backup.
type recoveredVersion struct {
	Name    string    `json:"name"`
	Version int       `json:"version"`
	At      time.Time `json:"at"` // of its deployment
}

// listVersions returns the newest version of each project from before a recovery.
func listVersions(ctx context.Context, api *client.Client, began time.Time) (all []recoveredVersion, err error) {
	for p, err := range api.AllProjects(ctx) {
		if err != nil {
			return nil, err
		}
		if p.Copy != nil {
			continue
		}
		versions, err := api.ProjectVersions(ctx, p.Name)
		if err != nil && model.CodeOf(err) != model.NotFound {
			return nil, err
		}
		k := slices.IndexFunc(versions, func(v model.ProjectVersion) bool { return v.CreatedAt.Before(began) })
		if k >= 0 {
			all = append(all, recoveredVersion{p.Name, versions[k].Number, versions[k].CreatedAt})
		}
	}
	return all, nil
}
