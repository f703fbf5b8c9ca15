package discovery

import (
	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/render"
	"github.com/muster-cloud/muster/internal/feed/scrapelist"
	"github.com/muster-cloud/muster/model"
)

const registrationPrometheusLong = `Write the entries that Prometheus should scrape to a file for its file_sd_configs,
once or, with --watch, after each change. If there are none, the file contains an empty
list.

An entry is included if its service or protocol is prometheus, or if its annotation
prometheus.io/scrape is true. If that annotation has another value, the entry is left
out. Replicas with the label prometheus.io/scrape=true are included too.

The file is replaced atomically, with the same guard and exit codes as in muster render.
The guard keeps the targets of the services that have shrunk; the others stay current.` + natsLong + `

The targets from labels of apps are not in the feed, so they need a server.`

func registrationPrometheusCommand(cli *kit.CLI) *cobra.Command {
	which := newFilterFlags()
	keep := keeping{newSource: newScrapeSource}
	var target render.Target
	c := &cobra.Command{
		Use:         "prometheus -o FILE",
		Short:       "Write scrape targets for Prometheus to a file",
		Long:        registrationPrometheusLong,
		Example:     "  muster registration prometheus -o /etc/prometheus/targets/muster.json --watch",
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, _ []string) error {
			filter, err := which.BuildFilter()
			if err != nil {
				return err
			}
			if target.Output == "" {
				return exit.UsageError("the output file is missing; name it with -o")
			}
			target.Content = prometheusTargets(*filter)
			return renderProblem(cli, keepFiles(c.Context(), cli, []render.Target{target},
				keep.over(c.Flags(), render.Options{}), &keep))
		},
	}
	which.Declare(c.Flags())
	c.Flags().StringVarP(&target.Output, "output", "o", "", "`FILE` to write")
	declareGuard(c.Flags(), &target)
	keep.declare(c.Flags())
	return c
}

// prometheusTargets renders matching entries as a file of scrape targets. The guard counts the targets.
func prometheusTargets(f model.RegistrationFilter) render.Content {
	return func(a *render.Answer) ([]byte, render.Calls, error) {
		found, calls, err := a.SelectGuarded(f, scrapelist.IsScraped)
		if err != nil {
			return nil, nil, err
		}
		entries := make([]scrapelist.Target, len(found))
		for i, e := range found {
			entries[i].Registration = &e.Registration
		}
		text, err := scrapelist.Format(entries)
		return text, calls, err
	}
}
