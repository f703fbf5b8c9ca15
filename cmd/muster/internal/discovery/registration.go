package discovery

import (
	"context"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/render"
	"github.com/muster-cloud/muster/internal/feed/entryfilter"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// RegistrationCommand returns `muster registration`.
func RegistrationCommand(cli *kit.CLI) *cobra.Command {
	c := kit.NewGroup("registration", "The discovery feed: addresses of healthy services",
		registrationQueryCommand(cli), registrationWatchCommand(cli),
		registrationAddCommand(cli), registrationRemoveCommand(cli),
		registrationPrometheusCommand(cli))
	cli.SetCompletionIn(c, "--filter", newFilterFlags().CompleteTerms)
	return c
}

// filterFlags select entries.
type filterFlags struct {
	*kit.FilterFlags[model.RegistrationFilter]
	annotations []string
}

func (f *filterFlags) Declare(flags *pflag.FlagSet) {
	f.FilterFlags.Declare(flags)
	flags.StringArrayVar(&f.annotations, "annotation", nil,
		"only entries with the annotation `KEY=VALUE`; may be repeated")
}

func (f *filterFlags) BuildFilter() (*model.RegistrationFilter, error) {
	filter, err := f.FilterFlags.BuildFilter()
	if err != nil {
		return nil, err
	}
	if err := entryfilter.AddAnnotations(filter, f.annotations...); err != nil {
		return nil, err
	}
	return filter, nil
}

func newFilterFlags() *filterFlags {
	type filter = model.RegistrationFilter
	byField := &kit.FilterFlags[filter]{Criteria: []kit.Criterion[filter]{
		{Key: "cluster", Flag: "only entries of the cluster `NAME`", Add: func(f *filter, v string) { f.Cluster = v }},
		{Key: "protocol", Flag: "only entries with this `PROTOCOL`", Add: func(f *filter, v string) { f.Protocol = v }},
		{Key: "service", Flag: "only entries of the service `NAME`", Add: func(f *filter, v string) { f.Service = v }},
		{Key: "address", Flag: "only entries with this `ADDRESS`", Add: func(f *filter, v string) { f.Address = v }},
	}}
	return &filterFlags{FilterFlags: byField}
}

const registrationQueryLong = `List the entries of the discovery feed, sorted by address. An entry is the address of a
healthy service, or was added manually. The list includes entries that other clusters
and programs publish to the same feed. In a filter, the value * matches anything.

If the server cannot reach NATS, which stores the feed, the entries of other publishers
may be outdated. The command then prints when they were last updated.` + natsLong

const registrationQueryExamples = `  muster registration query --cluster prod --service web
  muster registration query --filter protocol=http,address=10.0.0.5 -o json
  muster registration query --service db --preferred
  muster registration query --service db --annotation role=primary
  muster registration query --nats-url nats://10.0.0.1:4222 --nats-token-file nats.token`

func registrationQueryCommand(cli *kit.CLI) *cobra.Command {
	which, preferred := newFilterFlags(), false
	var nats natsFlags
	c := &cobra.Command{
		Use: "query", Short: "List the entries of the discovery feed",
		Long: registrationQueryLong, Example: registrationQueryExamples,
		Args: kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			filter, err := which.BuildFilter()
			if err != nil {
				return err
			}
			source, closeSource, err := nats.openSource(cli, newWarningLog(cli))
			if err != nil {
				return err
			}
			defer closeSource()
			return queryRegistrations(c.Context(), cli, source, *filter, preferred)
		},
	}
	which.Declare(c.Flags())
	nats.declare(c.Flags())
	c.Flags().BoolVar(&preferred, "preferred", false,
		"only the entries with the lowest priority number; STALE entries only if there are no others")
	return c
}

func queryRegistrations(
	ctx context.Context, cli *kit.CLI, source render.Source, f model.RegistrationFilter, preferred bool,
) error {
	found, err := source.Registrations(ctx, f, preferred)
	if err != nil {
		return err
	}
	if !found.Complete {
		cli.Notify("incomplete: the server cannot reach the feed; entries from other publishers are as of %s, %s ago",
			found.AsOf.Format(time.RFC3339), phrase.Ago(time.Now(), found.AsOf))
	}
	return cli.PrintResult(found, func(w io.Writer) { printEntries(cli, w, found.Entries...) })
}

func printEntries(cli *kit.CLI, w io.Writer, entries ...*client.Entry) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{3}}
	t.AddRow("CLUSTER", "PROTOCOL", "SERVICE", "ADDRESS", "PRIORITY", "STATUS", "TTL", "FROM", "AGE", "ANNOTATIONS")
	for _, e := range entries {
		t.AddRow(e.Cluster, e.Protocol, e.Service, reachedAt(e), strconv.Itoa(e.Priority),
			string(e.Status), phrase.ShortDuration(e.Ttl), publisherOf(e),
			phrase.Ago(time.Now(), e.RegisteredAt), annotationsOf(e))
	}
	t.Print(w)
}

// reachedAt returns the address of an entry, with its port if it has one.
func reachedAt(e *client.Entry) string {
	if e.Port == nil {
		return e.Address
	}
	return net.JoinHostPort(e.Address, strconv.Itoa(*e.Port))
}

// publisherOf returns the origin of an entry: services of this cluster, or another cluster.
func publisherOf(e *client.Entry) string {
	switch {
	case !e.Own && e.Origin != "":
		return "cluster " + e.Origin
	case !e.Own:
		return "elsewhere"
	}
	return output.JoinWords(e.Owners, "and")
}

func annotationsOf(e *client.Entry) string {
	if e.Annotations == nil {
		return ""
	}
	return output.FormatPairs(*e.Annotations)
}

// entryFlags identify an entry.
type entryFlags struct {
	model.DeregisterInput
	port int
}

func (e *entryFlags) declare(f *pflag.FlagSet) {
	f.IntVar(&e.port, "port", 0, "`PORT` of the entry, if it has one")
}

func (e *entryFlags) read(f *pflag.FlagSet, args []string) {
	e.Cluster, e.Protocol, e.Service, e.Address = args[0], args[1], args[2], args[3]
	if f.Changed("port") {
		e.Port = &e.port
	}
}

const entryArguments = "a cluster, a protocol, a service and an IP address"

const registrationAddLong = `Add a manual entry to the discovery feed, or change an existing one. muster does not
check the address, so the entry stays until you remove it. For an entry that leaves the
feed when its program fails, use muster service register.

The server keeps refreshing the entry, so --ttl matters only while the server is down:
readers of the feed drop the entry that long after its last refresh. Write never, or a
number with the units s, m, h, d, w, M (30 days) and y (365 days), such as 1d12h.`

func registrationAddCommand(cli *kit.CLI) *cobra.Command {
	var entry entryFlags
	var in model.RegisterInput
	var ttl string
	var annotations []string
	c := &cobra.Command{
		Use: "add CLUSTER PROTOCOL NAME ADDRESS", Short: "Add a manual entry to the discovery feed, or change it",
		Long:    registrationAddLong,
		Example: "  muster registration add prod tcp db 10.0.0.6 --port 5432 --ttl 5m --annotation role=primary",
		Args:    kit.ExactArgs(4, entryArguments),
		RunE: func(c *cobra.Command, args []string) error {
			entry.read(c.Flags(), args)
			in.Cluster, in.Protocol, in.Service = entry.Cluster, entry.Protocol, entry.Service
			in.Address, in.Port = entry.Address, entry.Port
			if ttl != "" {
				span, err := model.ParseRegistrationTTL("--ttl", ttl)
				if err != nil {
					return err
				}
				in.TTL = &span
			}
			var err error
			if in.Annotations, err = readAnnotations(annotations); err != nil {
				return err
			}
			register := func(api *client.Client, ctx context.Context) (*client.Entry, error) {
				added, err := api.Register(ctx, in)
				if err == nil && len(added.Owners) > 1 {
					cli.Notify("warning: a service publishes this entry too; it now stays in the feed when that fails. " +
						"To undo this, run muster registration remove")
				}
				return added, err
			}
			return kit.PrintQuery(c.Context(), cli, register,
				func(w io.Writer, e *client.Entry) { printEntries(cli, w, e) })
		},
	}
	f := c.Flags()
	entry.declare(f)
	in.Priority = f.Int("priority", model.DefaultPriority, "priority from 1 to 255; readers prefer lower values")
	f.StringVar(&ttl, "ttl", "",
		"`SPAN` without a refresh after which readers drop the entry, or never; if unset, the feed's maximum")
	f.StringArrayVar(&annotations, "annotation", nil, "annotation `KEY=VALUE`; may be repeated")
	return c
}

// readAnnotations parses KEY=VALUE texts. Values may contain commas and quotes.
func readAnnotations(texts []string) (model.Map, error) {
	m := model.Map{}
	for _, text := range texts {
		key, value, ok := strings.Cut(text, "=")
		if _, twice := m[key]; !ok || twice {
			return nil, exit.UsageError("--annotation %s: write KEY=VALUE, each key once", output.Quote(text))
		}
		m[key] = value
	}
	return m, nil
}

func registrationRemoveCommand(cli *kit.CLI) *cobra.Command {
	var entry entryFlags
	c := &cobra.Command{
		Use: "remove CLUSTER PROTOCOL NAME ADDRESS", Short: "Remove an entry that was added manually",
		Long: "Remove a manual entry from the discovery feed. If a service publishes the same entry,\n" +
			"the entry stays in the feed as long as that service is healthy.",
		Example: "  muster registration remove prod tcp db 10.0.0.6 --port 5432",
		Args:    kit.ExactArgs(4, entryArguments),
		RunE: func(c *cobra.Command, args []string) error {
			entry.read(c.Flags(), args)
			return kit.PrintCall(c.Context(), cli, (*client.Client).Deregister, entry.DeregisterInput,
				func(w io.Writer, e *client.Entry) { printEntries(cli, w, e) })
		},
	}
	entry.declare(c.Flags())
	return c
}
