package stack_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// withSites runs the commands "ROLE PROJECT ANSWER". A migrate ends at once, a web gives the status ANSWER, and a proxy
// that of the oldest web of its project. A web that is slow leaves its proxy with 502 for two seconds.
type withSites struct{ withHostPaths }

// An agent forwards requests only for a driver with these.
var (
	_ driver.Logs = withSites{}
	_ driver.Exec = withSites{}
)

func (withSites) ReadLog(context.Context, string, driver.LogRead) (driver.LogPart, error) {
	return driver.LogPart{}, errors.ErrUnsupported
}

func (withSites) Exec(context.Context, driver.ExecSpec, driver.Streams) (driver.Exit, error) {
	return driver.Exit{}, errors.ErrUnsupported
}

func endMigration(p driver.ProcessStatus) driver.ProcessStatus {
	if slices.Contains(p.Spec.Command, "migrate") {
		p.State, p.Cause, p.ExitCode, p.Ended = driver.Exited, driver.Itself, new(0), p.Started
	}
	return p
}

func (d withSites) StartProcess(ctx context.Context, spec driver.ProcessSpec) (driver.ProcessStatus, error) {
	p, err := d.Driver.StartProcess(ctx, spec)
	return endMigration(p), err
}

func (d withSites) ListProcesses(ctx context.Context) ([]driver.ProcessStatus, error) {
	all, err := d.Driver.ListProcesses(ctx)
	for k := range all {
		all[k] = endMigration(all[k])
	}
	return all, err
}

func (d withSites) statusAt(ctx context.Context, machine string) string {
	all, _ := d.ListProcesses(ctx)
	all = slices.DeleteFunc(all, func(p driver.ProcessStatus) bool { return p.State != driver.Running })
	slices.SortFunc(all, func(a, b driver.ProcessStatus) int { return a.Started.Compare(b.Started) })
	k := slices.IndexFunc(all, func(p driver.ProcessStatus) bool { return p.Spec.Machine == machine })
	if k >= 0 && all[k].Spec.Command[0] == "proxy" {
		web := []string{"web", all[k].Spec.Command[1]}
		k = slices.IndexFunc(all, func(p driver.ProcessStatus) bool { return slices.Equal(p.Spec.Command[:2], web) })
	}
	switch {
	case k < 0:
		return "502"
	case all[k].Spec.Command[2] != "slow":
		return all[k].Spec.Command[2]
	case time.Since(all[k].Started) < 2*time.Second:
		return "502"
	}
	return "200"
}

func (d withSites) DialMachine(ctx context.Context, machine, _, _ string) (net.Conn, error) {
	near, far := net.Pipe()
	status := d.statusAt(ctx, machine)
	go func() {
		defer far.Close()
		if _, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
			_, _ = fmt.Fprintf(far, "HTTP/1.1 %s X\r\nContent-Length: 0\r\n\r\n", status)
		}
	}()
	return near, nil
}

// siteShape is one way to set up and update a site.
type siteShape struct {
	proxy, order, command string
	migrates              bool
	isAPI                 bool // its front page gives 401 or 404
}

func siteShapes() (all []siteShape) {
	for _, proxy := range []string{"none", "unchanged", "changed"} {
		for _, order := range []string{"start-first", "stop-first"} {
			for _, command := range []string{"up", "compose up"} {
				all = append(all,
					siteShape{proxy, order, command, false, false},
					siteShape{proxy, order, command, true, false})
			}
			all = append(all, siteShape{proxy, order, "up", false, true})
		}
	}
	return all
}

func (s siteShape) file(project, answer, deadline string) string {
	text := "name: " + project + "\nservices:\n"
	add := func(role, answer string, isFront bool, keys string) {
		hosts := ""
		if isFront {
			hosts = ", hosts: [" + project + ".localhost]"
		}
		text += fmt.Sprintf("  %s: {image: stand-in, command: %[1]s %s %s, healthcheck: {disable: true}, %s,\n"+
			"    x-muster: {stable_for: 0s, drain_for: 0s, deadline: %s%s}}\n", role, project, answer, keys, deadline, hosts)
	}
	keys := "deploy: {update_config: {order: " + s.order + "}}"
	if s.migrates {
		add("migrate", answer, false, `restart: "no"`)
		keys += ", depends_on: {migrate: {condition: service_completed_successfully}}"
	}
	add("web", answer, s.proxy == "none", keys)
	switch s.proxy {
	case "changed":
		add("proxy", answer, true, "depends_on: [web]")
	case "unchanged":
		add("proxy", "same", true, "depends_on: [web]")
	}
	return text
}

func (s siteShape) checkUpdates(c *cluster, project string) {
	path := c.t.TempDir() + "/compose.yaml"
	line, failure := "up -f "+path+" --wait", 7
	if s.command != "up" {
		line, failure = "compose -f "+path+" up --wait", 1
	}
	good := []string{"200", "slow"}
	if s.isAPI {
		good = []string{"404", "401"}
	}
	for _, answer := range good {
		c.write(path, s.file(project, answer, "2m"))
		c.muster(exit.OK, line)
	}
	c.write(path, s.file(project, "500", "15s"))
	c.muster(failure, line, "used to work, and now gets a server error (500)")
	if s.proxy == "unchanged" {
		c.muster(exit.OK, "project history "+project, "3 broken", "2 yes")
		c.muster(failure, line, "is broken", "return to version 2")
	}
	c.muster(exit.OK, "project rollback --wait "+project, "version 2")
	if s.migrates && s.command != "up" {
		c.write(path, s.file(project, "slow", "2m"))
		c.checkKeepsMigration(project, line, "compose -f "+path+" scale web=2", "compose -f "+path+" scale web=1")
	}
}

func (c *cluster) checkKeepsMigration(project string, lines ...string) {
	release := func() string {
		return regexp.MustCompile(`"targetRelease": ?\d+`).FindString(c.muster(exit.OK, "app show -o json "+project+"/migrate"))
	}
	before := release()
	for _, line := range lines {
		said := c.muster(exit.OK, line)
		if after := release(); after == "" || after != before {
			c.t.Fatalf("%s: the migration went from %s to %s\n%s", line, before, after, said)
		}
	}
}

func TestVerdict_IsTheSameForEachShapeOfUpdate(t *testing.T) {
	tier.Require(t, tier.Full)
	shared := newClusterWith(t, 1, func(d withHostPaths) driver.Driver { return withSites{d} })
	var rows sync.WaitGroup // they mostly wait, and t.Parallel would run only one for each core
	for k, s := range siteShapes() {
		rows.Go(func() {
			t.Run(fmt.Sprintf("%+v", s), func(t *testing.T) { s.checkUpdates(&cluster{t, shared.env}, fmt.Sprint("shop", k)) })
		})
	}
	rows.Wait()
}

func TestVerdict_AFirstStartGetsItsDeadline(t *testing.T) {
	tier.Require(t, tier.Full)
	c := newCluster(t, 1)
	c.enter("shop", `services: {web: {image: minimal, command: serve,
  x-muster: {stable_for: 0s, hosts: [{host: a.localhost, port: 1}]}}}`)
	c.muster(exit.OK, "up")
	c.until(func() bool { return strings.Contains(c.muster(exit.OK, "app show shop/web"), "CRITICAL") })
	c.muster(exit.Failure, "compose up --wait --wait-timeout 2", "not is unhealthy", "application not healthy after")
}
