package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/model"
)

type feedCheck struct{ verify, repair bool }

func (k *feedCheck) declare(f *pflag.FlagSet) {
	f.BoolVar(&k.verify, "verify-feed", false,
		"compare the discovery feed with this cluster's entries, instead of checking this machine")
	f.BoolVar(&k.repair, "repair", false, "with --verify-feed: correct the differences")
}

// verifyFeed prints the differences in the discovery feed. If any remain, the exit code is exitDegraded.
func (a *app) verifyFeed(ctx context.Context, repair bool) error {
	api, err := a.connect()
	if err != nil {
		return err
	}
	findings, err := api.VerifyFeed(ctx, repair)
	if err != nil {
		return err
	}
	if findings == nil {
		findings = []model.FeedFinding{}
	}
	if err := a.write(findings, func(w io.Writer) { a.printFeed(w, findings, repair) }); err != nil {
		return err
	}
	if len(findings) > 0 && !repair {
		return exitStatus(exitDegraded)
	}
	return nil
}

func (a *app) printFeed(w io.Writer, findings []model.FeedFinding, repaired bool) {
	if len(findings) == 0 {
		_, _ = fmt.Fprintln(w, "the discovery feed has no errors")
		return
	}
	t := &table{paint: a.painter(), whole: []int{0, 1}}
	t.add("SUBJECT", "DAMAGE")
	for _, f := range findings {
		t.add(f.Subject, f.Damage)
	}
	t.print(w)
	if repaired {
		a.say("%s corrected", counted(len(findings), "subject"))
		return
	}
	a.say("%s with errors; correct them with --repair", counted(len(findings), "subject"))
}
