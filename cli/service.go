package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/phrase"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

func (a *app) serviceCommand() *cobra.Command {
	return group("service", "Services: applications in instances",
		a.serviceDeployCommand(), a.serviceRegisterCommand(), a.serviceListCommand(), a.serviceShowCommand(),
		a.serviceVerbCommand(serviceVerb{
			use: "start", short: "Start a stopped or failed service", goal: serviceHealthy,
			call: (*client.Client).StartService,
		}),
		a.serviceVerbCommand(serviceVerb{
			use: "stop", short: "Stop a service; it keeps its id, its files and its log", goal: serviceStopped,
			call: (*client.Client).StopService,
		}),
		a.serviceVerbCommand(serviceVerb{
			use: "restart", short: "Restart a service", goal: serviceHealthy,
			call: (*client.Client).RestartService,
		}),
		a.serviceVerbCommand(serviceVerb{
			use: "remove", short: "Remove a service, and the instance that was launched for it", goal: serviceRemoved,
			call: (*client.Client).RemoveService,
		}),
		a.logsCommand("SERVICE"), a.serviceCheckCommand(),
	)
}

// serviceVerb is a command that changes the state of one service.
type serviceVerb struct {
	use, short string
	goal       serviceGoal
	call       func(*client.Client, context.Context, model.ServiceID) (*client.Service, error)
}

const aService = "a service's id or name"

func (a *app) serviceVerbCommand(v serviceVerb) *cobra.Command {
	var w waitFlags
	c := &cobra.Command{
		Use: v.use + " SERVICE", Short: v.short, Args: exactly(1, aService),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			service, err := v.call(api, c.Context(), model.ServiceID(args[0]))
			if err != nil {
				return err
			}
			return a.finishService(c.Context(), api, service, w.service(v.goal))
		},
	}
	w.declare(c.Flags())
	return c
}

func (a *app) serviceListCommand() *cobra.Command {
	which, watch := serviceNarrowing(), false
	c := &cobra.Command{
		Use: "list", Short: "List services", Args: exactly(0, "no arguments"),
		Long:    "List services, oldest first. --status REMOVED lists removed services, for one hour by default." + listLong,
		Example: "  muster service list --health UNHEALTHY\n  muster service list --filter node=web-1,status=RUNNING --watch",
		RunE: func(c *cobra.Command, _ []string) error {
			filter, err := which.filter()
			if err != nil {
				return err
			}
			if watch {
				return a.followServices(c.Context(), filter)
			}
			return a.listServices(c.Context(), filter)
		},
	}
	which.declare(c.Flags())
	watchFlag(c.Flags(), &watch)
	return c
}

func (a *app) listServices(ctx context.Context, filter *model.ServiceFilter) error {
	c, err := a.connect()
	if err != nil {
		return err
	}
	services, err := collect(c.AllServices(ctx, filter))
	if err != nil {
		return err
	}
	return a.write(services, func(w io.Writer) { a.printServices(w, services) })
}

func (a *app) followServices(ctx context.Context, filter *model.ServiceFilter) error {
	return a.follow(ctx, following{
		table: a.serviceTable().reserve(map[int]string{2: string(model.ServiceRemoved) + isGone, 3: string(model.HealthOK) + isWithheld}),
		watch: func(c *client.Client, o client.WatchOptions, each func(client.Event) error) error {
			return c.WatchServices(ctx, filter, o, each)
		},
		row: func(t *table, e client.Event) {
			if e.Service != nil {
				addService(t, e.Service, gone(e))
			}
		},
	})
}

func (a *app) printServices(w io.Writer, services []*client.Service) {
	t := a.serviceTable()
	for _, s := range services {
		addService(t, s, "")
	}
	t.print(w)
}

func (a *app) serviceTable() *table {
	t := &table{paint: a.painter(), whole: []int{0, 2, 3, 4, 6}}
	t.add("ID", "NAME", "STATUS", "HEALTH", "INSTANCE", "NODE", "PUBLISHED", "AGE", "REASON")
	return t
}

// addService adds a row for a service; note is appended to its status.
func addService(t *table, s *client.Service, note string) {
	t.add(
		string(s.ID), s.Name, string(s.Status)+note, healthText(s), string(s.InstanceID), hostOf(s), publishedAt(s),
		ago(time.Now(), s.CreatedAt), listedServiceReason(s),
	)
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
	if s.Withheld {
		return "not in the discovery feed: " + s.NotRegisteredBecause
	}
	return serviceReason(s)
}

func hostOf(s *client.Service) string {
	if s.Node == nil {
		return ""
	}
	return string(s.Node.ID)
}

// publishedAt returns the address of a service outside its instance; empty if it has none.
func publishedAt(s *client.Service) string {
	if s.Publish == nil || s.Publish.Port == 0 || s.Node == nil || s.Status == model.ServiceRemoved {
		return ""
	}
	at := net.JoinHostPort(s.Publish.At(s.Node.Addr), strconv.Itoa(s.Publish.Port))
	if s.Publish.Protocol != model.TCP {
		at += "/" + strings.ToLower(string(s.Publish.Protocol))
	}
	return at
}

// serviceReason returns the observed problem, or else the status reason.
func serviceReason(s *client.Service) string {
	if s.UnhealthyBecause != nil && s.UnhealthyBecause.Reason != "" {
		return s.UnhealthyBecause.Reason
	}
	return s.StatusReason
}

// serviceState returns the status and, for a running service, its health.
func serviceState(s *client.Service) string {
	if s.Status == model.ServiceRunning {
		return string(s.Status) + " and " + string(s.Health)
	}
	return string(s.Status)
}

func (a *app) serviceShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show SERVICE", Short: "Show a service and the results of its checks", Args: exactly(1, aService),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			service, err := api.Service(c.Context(), model.ServiceID(args[0]))
			if err != nil {
				return err
			}
			return a.write(service, func(w io.Writer) { a.printService(w, service) })
		},
	}
}

func (a *app) printService(w io.Writer, s *client.Service) {
	shown := []string{"id", string(s.ID), "name", s.Name, "status", string(s.Status), "reason", s.StatusReason, "health", healthText(s)}
	if r := s.Replica; r != nil {
		shown = append(shown, "replica of", fmt.Sprintf("%s, release %d", r.AppID, r.Release))
	}
	shown = append(shown, evidence(s.UnhealthyBecause, s.StatusReason)...)
	shown = append(
		shown,
		"desired", string(s.Desired), "instance", instanceOf(s), "node", hostOf(s), "runs by", announcedText(s.Announced),
		"port", positive(s.Port), "published at", publishedAt(s),
		"files from", s.DeployURL, "sha256", s.SHA256, "command", words(s.Command), "environment", strings.Join(s.EnvNames, ", "),
		"stop signal", s.StopSignal,
		"user", s.User, "directory", s.Dir, "restart", restartText(s), "restarts", strconv.Itoa(s.Restarts),
		"generation", strconv.FormatInt(s.Generation, 10), "pid", number(s.PID), "exit code", number(s.ExitCode),
		"registers", registrationTexts(s.RegisterWhenStable), "not registered because", s.NotRegisteredBecause,
		"stable after", span(s.StableFor), "requires reachable", strconv.FormatBool(s.RequireReachable), "drains for", span(s.DrainFor), "drains until", moment(s.DrainUntil),
		"created", s.CreatedAt.Format(time.RFC3339), "started", moment(s.StartedAt),
		"ended", moment(s.EndedAt), "removed", moment(s.RemovedAt), "revision", strconv.FormatInt(s.Revision, 10),
	)
	fields(w, a.painter(), shown...)
	a.printChecks(w, s)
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

// positive formats a number; zero is empty.
func positive(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

func restartText(s *client.Service) string {
	if s.Announced {
		return ""
	}
	return phrase.Restart(s.Restart)
}

// printChecks prints the checks with the first line of their output.
func (a *app) printChecks(w io.Writer, s *client.Service) {
	if len(s.Checks) == 0 {
		return
	}
	found := map[string]model.CheckResult{}
	for _, r := range s.CheckResults {
		found[r.Name] = r
	}
	_, _ = fmt.Fprintln(w)
	t := &table{paint: a.painter(), whole: []int{0, 1}}
	t.add("CHECK", "STATUS", "SINCE", "WHAT", "EVERY", "OUTPUT")
	for _, c := range s.Checks {
		r, since := found[c.Name], ""
		if r.Status == "" {
			r.Status = model.CheckUnknown
		}
		if r.Since != nil {
			since = ago(time.Now(), *r.Since)
		}
		t.add(c.Name, string(r.Status), since, checkText(c, s.Port), span(c.Interval), firstLine(r.Output))
	}
	t.print(w)
}

// checkText describes what a check probes.
func checkText(c model.Check, servicePort int) string { return phrase.Check(c, servicePort) }

// firstLine returns the first non-empty line. Nagios plugins print their summary there.
func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimLeft(text, " \t\r\n"), "\n")
	return strings.TrimRight(line, " \t\r")
}

func registrationTexts(specs []model.RegistrationSpec) string {
	texts := make([]string, len(specs))
	for i, r := range specs {
		texts[i] = registrationText(r)
	}
	return strings.Join(texts, ", ")
}

func registrationText(r model.RegistrationSpec) string {
	text := r.Cluster + "/" + r.Protocol
	if r.Service != "" {
		text += "/" + r.Service
	}
	if r.Address != "" {
		text += " at " + r.Address
	}
	if r.Port != nil {
		text += " port " + strconv.Itoa(*r.Port)
	}
	if len(r.Annotations) > 0 {
		text += " " + pairs(r.Annotations)
	}
	return text
}
