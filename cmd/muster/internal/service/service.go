package service

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Command returns `muster service`.
func Command(cli *kit.CLI) *cobra.Command {
	c := kit.NewGroup("service", "Services: programs that muster checks, in instances or elsewhere",
		serviceDeployCommand(cli), serviceRegisterCommand(cli), serviceUpdateCommand(cli),
		serviceListCommand(cli), serviceShowCommand(cli), serviceUptimeCommand(cli),
		serviceVerbCommand(cli, serviceVerb{
			use: "start", short: "Start a stopped or failed service", goal: await.ServiceHealthy,
			call: (*client.Client).StartService,
		}),
		serviceVerbCommand(cli, serviceVerb{
			use: "stop", short: "Stop a service; it keeps its id, its files and its log", goal: await.ServiceStopped,
			call: (*client.Client).StopService,
		}),
		serviceVerbCommand(cli, serviceVerb{
			use: "restart", short: "Stop a service and start it again", goal: await.ServiceHealthy,
			call: (*client.Client).RestartService,
		}),
		serviceRemoveCommand(cli), serviceLabelCommand(cli),
		serviceCheckCommand(cli), serviceMaintenanceCommand(cli),
	)
	cli.SetCompletion("SERVICE", completeServices)
	cli.SetCompletion("HEALTH", kit.CompleteWords(serviceHealths()...))
	cli.SetCompletion("--restart", kit.CompleteWords("always", "on-failure", "never"))
	cli.SetCompletionIn(c, "STATUS", kit.CompleteWords(model.ServiceStatuses()...))
	cli.SetCompletionIn(c, "--filter", newFilterFlags().CompleteTerms)
	return c
}

// serviceVerb is a command that changes the state of one service.
type serviceVerb struct {
	use, short string
	goal       await.ServiceGoal
	call       func(*client.Client, context.Context, model.ServiceID) (*client.Service, error)
}

func serviceVerbCommand(cli *kit.CLI, v serviceVerb) *cobra.Command {
	var w kit.WaitFlags
	c := &cobra.Command{
		Use: v.use + " SERVICE", Short: v.short, Args: kit.ExactArgs(1, kit.ServiceArgument),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			service, err := v.call(api, c.Context(), model.ServiceID(args[0]))
			if err != nil {
				return err
			}
			return finishService(c.Context(), cli, api, service, newWait(w, v.goal))
		},
	}
	w.Declare(c.Flags())
	return c
}

func serviceListCommand(cli *kit.CLI) *cobra.Command {
	which, watch := newFilterFlags(), false
	c := &cobra.Command{
		Use: "list", Short: "List services", Args: kit.ExactArgs(0, "no arguments"),
		Long: "List services, oldest first. The column FEED says whether a service is in the discovery\n" +
			"feed. Removed services appear only with --status REMOVED, and by default only for one\n" +
			"hour after their removal." + kit.WatchHelp,
		Example: "  muster service list --health UNHEALTHY\n" +
			"  muster service list --filter node=web-1,status=RUNNING --watch",
		RunE: func(c *cobra.Command, _ []string) error {
			filter, err := which.BuildFilter()
			if err != nil {
				return err
			}
			filter.Derived = true
			return serviceListing(cli).Print(c.Context(), cli, filter, watch)
		},
	}
	which.Declare(c.Flags())
	kit.DeclareWatchFlag(c.Flags(), &watch)
	return c
}

func serviceListing(cli *kit.CLI) kit.Listing[client.Service, model.ServiceFilter] {
	all := (*client.Client).AllServices
	if cli.Format == output.AsTable {
		all = (*client.Client).AllServiceSummaries
	}
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 2, 3, 4, 6}}
	t.AddRow("ID", "NAME", "STATUS", "HEALTH", "INSTANCE", "NODE", "ADDRESS", "FEED", "AGE", "REASON")
	return kit.Listing[client.Service, model.ServiceFilter]{
		Table: t,
		Widest: map[int]string{
			2: string(model.ServiceRemoved) + kit.GoneMark,
			3: string(model.HealthOK) + isWithheld,
			7: describe.FeedPending,
		},
		AddRow: func(t *output.Table, s *client.Service, note string) { addService(cli, t, s, note) },
		All:    all,
		Watch:  (*client.Client).WatchServices,
		Object: func(e client.Event) *client.Service { return e.Service },
	}
}

// addService adds a row for a service; note is appended to its status.
func addService(cli *kit.CLI, t *output.Table, s *client.Service, note string) {
	t.AddRow(
		string(s.ID), kit.QualifiedName(s.Project, s.Name), string(s.Status)+note, healthText(s), string(s.InstanceID),
		describe.NodeOf(s), describe.PublishedAddress(cli, s), describe.FeedState(s),
		phrase.Ago(time.Now(), s.CreatedAt), cmp.Or(output.Trouble(s.Severity, s.Reason), listedServiceReason(s)),
	)
	t.ShowSeverity(s.Severity, 2, 3)
}

const isWithheld = " (withheld)"

// healthText returns the health, with a mark for a healthy service that load balancers do not get.
func healthText(s *client.Service) string {
	if s.Withheld {
		return string(s.Health) + isWithheld
	}
	return string(s.Health)
}

// listedServiceReason returns the reason for the status, or why a healthy service is not in the discovery feed.
func listedServiceReason(s *client.Service) string {
	if s.Maintenance != nil && s.Status != model.ServiceRemoved {
		return phrase.Maintenance(s.Maintenance)
	}
	if s.Withheld {
		return "not in the discovery feed: " + s.NoEntryBecause
	}
	return describe.ReasonOf(s)
}

func serviceShowCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "show SERVICE", Short: "Show a service and the results of its checks",
		Args: kit.ExactArgs(1, kit.ServiceArgument),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).Service, model.ServiceID(args[0]),
				func(w io.Writer, service *client.Service) { printService(cli, w, service) })
		},
	}
}

func printService(cli *kit.CLI, w io.Writer, s *client.Service) {
	shown := []string{
		"id", string(s.ID), "name", s.Name, "project", s.Project, "status", string(s.Status), "reason", s.StatusReason,
		"health", healthText(s), "maintenance", phrase.Maintenance(s.Maintenance),
	}
	shown = append(shown, spec.FormatServiceSettings(s)...)
	if r := s.Replica; r != nil {
		shown = append(shown, "replica of", fmt.Sprintf("%s, release %d", r.AppID, r.Release))
	}
	shown = append(shown, "problem", output.Trouble(s.Severity, s.Reason))
	if s.Address != "" {
		shown = append(shown, externalFields(s)...)
	} else {
		shown = append(shown, hostedFields(cli, s)...)
	}
	output.PrintFields(w, cli.Painter(), shown...)
	printChecks(cli, w, s)
}

func externalFields(s *client.Service) []string {
	return slices.Concat(
		[]string{"address", naming.Endpoint(s.Address, s.Port) + " (external)", "node", describe.NodeOf(s)},
		feedFields(s),
		[]string{
			"created", s.CreatedAt.Format(time.RFC3339), "removed", output.FormatOptionalTime(s.RemovedAt),
			"revision", strconv.FormatInt(s.Revision, 10),
		},
	)
}

func feedFields(s *client.Service) []string {
	return []string{
		"registers", describe.Registrations(s.RegisterWhenStable), "DNS name", dnsNames(s),
		"not registered because", s.NoEntryBecause,
		"stable after", output.FormatDuration(s.StableFor),
	}
}

func hostedFields(cli *kit.CLI, s *client.Service) (shown []string) {
	shown = append(
		shown,
		"desired", string(s.Desired), "instance", instanceOf(s), "node", describe.NodeOf(s),
		"runs by", announcedText(s.Announced),
		"port", output.FormatPositive(s.Port), "forwarded port", describe.PublishedAddress(cli, s),
		"ports", spec.FormatPorts(s.Runtime.Ports),
		"files from", s.DeployURL, "sha256", s.SHA256, "command", output.QuoteCommand(s.Command),
		"environment", strings.Join(s.EnvNames, ", "),
		"stop signal", s.StopSignal,
	)
	shown = append(shown, spec.FormatRuntime(s.Runtime)...)
	shown = append(
		shown,
		"user", s.User, "directory", s.Dir, "restart", describe.Restart(s), "restarts", strconv.Itoa(s.Restarts),
		"generation", strconv.FormatInt(s.Generation, 10), "pid", output.FormatOptionalInt(s.PID),
		"exit code", output.FormatOptionalInt(s.ExitCode),
	)
	shown = append(shown, feedFields(s)...)
	return append(
		shown,
		"requires reachable", strconv.FormatBool(s.RequireReachable), "drains for", output.FormatDuration(s.DrainFor),
		"drains until", output.FormatOptionalTime(s.DrainUntil),
		"created", s.CreatedAt.Format(time.RFC3339), "started", output.FormatOptionalTime(s.StartedAt),
		"ended", output.FormatOptionalTime(s.EndedAt), "removed", output.FormatOptionalTime(s.RemovedAt),
		"revision", strconv.FormatInt(s.Revision, 10),
	)
}

func instanceOf(s *client.Service) string {
	if s.OwnsInstance {
		return string(s.InstanceID) + " (launched for this service, and terminated with it)"
	}
	return string(s.InstanceID)
}

func announcedText(announced bool) string {
	if announced {
		return "another program; muster only checks it"
	}
	return ""
}

// printChecks prints the checks with the first line of their output.
func printChecks(cli *kit.CLI, w io.Writer, s *client.Service) {
	if len(s.Checks) == 0 {
		return
	}
	found := map[string]model.CheckResult{}
	for _, r := range s.CheckResults {
		found[r.Name] = r
	}
	_, _ = fmt.Fprintln(w)
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1}}
	t.AddRow("CHECK", "STATUS", "SINCE", "WHAT", "EVERY", "OUTPUT")
	for _, c := range s.Checks {
		r, since := found[c.Name], ""
		if r.Status == "" {
			r.Status = model.CheckUnknown
		}
		if r.Since != nil {
			since = phrase.Ago(time.Now(), *r.Since)
		}
		t.AddRow(c.Name, string(r.Status), since, phrase.Check(c, s.Port), output.FormatDuration(c.Interval),
			firstLine(r.Output))
	}
	t.Print(w)
	for _, r := range s.CheckResults {
		if r.Warning != "" {
			_, _ = fmt.Fprintf(w, "warning of the check %s: %s\n", r.Name, r.Warning)
		} else if r.CertificateExpiresAt != nil {
			_, _ = fmt.Fprintf(w, "the certificate of the check %s expires at %s\n",
				r.Name, output.FormatOptionalTime(r.CertificateExpiresAt))
		}
	}
}

// firstLine returns the first non-empty line. Nagios plugins print their summary there.
func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimLeft(text, " \t\r\n"), "\n")
	return strings.TrimRight(line, " \t\r")
}
