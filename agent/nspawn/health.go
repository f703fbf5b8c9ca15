package nspawn

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// Problems implements driver.Health.
func (d *Driver) Problems(ctx context.Context) []model.NodeConditionInput {
	return slices.Concat(d.diskProblems(), d.mountProblems(), d.memoryProblems(ctx), unitProblems(), d.net.Problems(),
		d.slowBoots(ctx))
}

const (
	// unitsWait is the time that the systemd of one machine has to answer.
	unitsWait = 5 * time.Second
	// unitsNamed is the maximum number of failed units that a message names.
	unitsNamed = 5
)

// FailedUnits implements driver.Health.
func (d *Driver) FailedUnits(ctx context.Context) (found []model.NodeConditionInput) {
	for m, r := range d.runningRecords() {
		if !r.Boot {
			continue
		}
		failed := d.failedUnits(ctx, m.Name)
		if r.Spec.FirstBoot != nil && slices.ContainsFunc(failed, runsUserData) {
			found = append(found, model.NodeConditionInput{
				Code:   model.UnitsFailed,
				Object: r.Spec.Instance,
				Message: fmt.Sprintf("the user data of instance %s has failed; see muster logs %[1]s, "+
					"and after the repair run muster exec %[1]s -- systemctl reset-failed", r.Spec.Instance),
			})
		} else if len(failed) > 0 {
			found = append(found, model.NodeConditionInput{
				Code: model.UnitsFailed, Object: r.Spec.Instance, Notice: true,
				Message: "systemd inside instance " + r.Spec.Instance + " is degraded: " +
					named(failed) + "; for the cause, run muster exec " + r.Spec.Instance +
					" -- systemctl status " + failed[0],
			})
		}
	}
	return found
}

func runsUserData(unit string) bool {
	return unit == "muster-user-data.service" || unit == "cloud-final.service"
}

// failedUnits returns the names of the failed units of a machine.
func (d *Driver) failedUnits(ctx context.Context, name string) (failed []string) {
	for _, unit := range d.querySystemd(ctx, name, "list-units", "--state=failed") {
		if len(unit) >= 3 && unit[2] == "failed" {
			failed = append(failed, model.Printable(unit[0], 100))
		}
	}
	return failed
}

// querySystemd runs systemctl in a machine, and returns the words of each line. No answer counts as no lines.
func (d *Driver) querySystemd(ctx context.Context, name string, args ...string) (rows [][]string) {
	ctx, cancel := context.WithTimeout(ctx, unitsWait)
	defer cancel()
	out := &firstBytes{most: 16 << 10}
	command := append([]string{"systemctl", "--plain", "--no-legend", "--no-pager", "--full"}, args...)
	exit, err := d.Exec(ctx, driver.ExecSpec{Machine: name, Command: command, User: "0"}, driver.Streams{Stdout: out})
	if err != nil || exit.Code != 0 {
		return nil
	}
	for line := range strings.Lines(out.String()) {
		rows = append(rows, strings.Fields(line))
	}
	return rows
}

// listUnits lists the first units in words.
func listUnits(units []string) string {
	if len(units) > unitsNamed {
		return strings.Join(units[:unitsNamed], ", ") + " and others"
	}
	return strings.Join(units, ", ")
}

// named says which units have failed.
func named(failed []string) string {
	if len(failed) == 1 {
		return failed[0] + " has failed"
	}
	return listUnits(failed) + " have failed"
}

// firstBytes is a writer that retains the first most bytes and drops the rest.
type firstBytes struct {
	bytes.Buffer
	most int
}

func (w *firstBytes) Write(b []byte) (int, error) {
	w.Buffer.Write(b[:min(len(b), max(0, w.most-w.Len()))])
	return len(b), nil
}
