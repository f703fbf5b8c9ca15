package nspawn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/protocol/userdata"
	"github.com/muster-cloud/muster/model"
)

// Problems implements driver.Health.
func (d *Driver) Problems(ctx context.Context) []model.NodeConditionInput {
	return slices.Concat(d.diskProblems(), d.mountProblems(), d.memoryProblems(ctx), unitProblems(), d.net.Problems(),
		d.slowBoots(ctx), d.processProblems(), d.startProblems())
}

// startProblems returns what supervisors have found before the start of the machines that run.
func (d *Driver) startProblems() (found []model.NodeConditionInput) {
	for m := range d.runningRecords() {
		if steady, known := d.steady.Load(m.Name); known {
			found = append(found, steady.(*steadyMachine).progress.Problems...)
		} else if p, err := m.Progress(); err == nil {
			found = append(found, p.Problems...)
		}
	}
	return found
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
		if c := d.judgeUnits(ctx, m.Name, r); c.Message != "" {
			c.Code, c.Object = model.UnitsFailed, r.Spec.Instance
			found = append(found, c)
		}
	}
	return found
}

// judgeUnits describes the worst that the systemd of a machine reports. The message is empty if all is well.
func (d *Driver) judgeUnits(ctx context.Context, name string, r machine.Record) (c model.NodeConditionInput) {
	id := r.Spec.Instance
	var failed []string
	for _, unit := range d.querySystemd(ctx, name, "list-units", "--state=failed,active") {
		switch {
		case len(unit) < 3:
		case unit[2] == "failed":
			failed = append(failed, model.Printable(unit[0], 100))
		case unit[0] == "emergency.target", unit[0] == "rescue.target":
			c.Message = fmt.Sprintf("systemd inside instance %s is in %s mode, and starts no services; for the cause, "+
				"run muster exec %[1]s -- journalctl -b -p warning", id, strings.TrimSuffix(unit[0], ".target"))
		}
	}
	if c.Message != "" || len(failed) == 0 {
		return c
	}
	if k := slices.IndexFunc(failed, userdata.RunsIn); k >= 0 && machine.OrZero(r.Spec.FirstBoot).UserDataID != "" {
		return model.NodeConditionInput{Message: userdata.DescribeFailure(id, failed[k])}
	}
	return model.NodeConditionInput{
		Notice: true,
		Message: "systemd inside instance " + id + " is degraded: " + named(failed) +
			"; for the cause, run muster exec " + id + " -- systemctl status " + failed[0],
	}
}

// querySystemd runs systemctl in a machine, and returns the words of each line. No answer counts as no lines.
func (d *Driver) querySystemd(ctx context.Context, name string, args ...string) (rows [][]string) {
	ctx, cancel := context.WithTimeout(ctx, unitsWait)
	defer cancel()
	out := &firstBytes{most: 1 << 20}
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

// liftRestrictions is the command that lifts restrictions which earlier releases set for the agent's unit.
const liftRestrictions = `d=/etc/systemd/system/muster-agent.service.d; mkdir -p $d && ` +
	`printf '[Service]\n%s\n' MemoryDenyWriteExecute=no RestrictAddressFamilies= SystemCallArchitectures= LockPersonality=no RestrictRealtime=no ` +
	`>$d/services.conf && systemctl daemon-reload && systemctl restart muster-agent.service`

// unitProblems reports a restriction of the agent that processes of services inherit: memory cannot be both writable
// and executable, which every just-in-time compiler needs.
func unitProblems() []model.NodeConditionInput {
	const readWriteExecute = unix.PROT_READ | unix.PROT_WRITE | unix.PROT_EXEC
	page, err := unix.Mmap(-1, 0, unix.Getpagesize(), readWriteExecute, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err == nil {
		_ = unix.Munmap(page) // it was just mapped
	}
	if !errors.Is(err, unix.EPERM) && !errors.Is(err, unix.EACCES) {
		return nil
	}
	return []model.NodeConditionInput{{
		Code: model.ServicesRestricted,
		Message: "Node.js, Java, .NET and other programs with a JIT compiler crash as services on this node: " +
			"they inherit MemoryDenyWriteExecute= from the agent's unit; remove it there, then restart the crashed services",
		Fix: liftRestrictions,
	}}
}
