package e2e_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
)

// keepExclusiveApps deploys two exclusive apps with the command line of the earlier release. The app ledger has a
// volume, a forwarded port and a domain with a password. The app singleton has no volume, so its node stops it if the
// servers don't renew its lease.
//
// Visitors request the port and the domain until the returned function is called. That function checks that each got
// the right answer, and that both apps still have their first process.
func (u *upgrade) keepExclusiveApps() func() {
	const serveRows = "echo start >>/data/starts; echo rows >/data/index.html; exec httpd -f -p 8000 -h /data"
	logins := filepath.Join(u.dir, "logins")
	check(u.t, os.WriteFile(logins, []byte("ann:s3cr3t-of-ann\n"), 0o600))
	common := []string{"deploy", "--type", "NANO", "--exclusive", "--stable-for", "100ms", "--drain-for", "100ms", "--wait"}
	u.runReleased(append(common, "singleton", "--", "sleep", "3600")...)
	u.runReleased(append(common, "ledger", "--volume", "ledger:/data", "--port", "8000", "--publish", "8082:8000:public",
		"--host", "ledger.internal,logins="+logins, "--", "sh", "-ec", serveRows)...)

	site := &appSite{u.hosts}
	processes := func() (all []string) {
		for _, app := range []model.AppID{"ledger", "singleton"} {
			for _, replica := range site.replicas(app) {
				all = append(all, fmt.Sprintf("%s %s: process %s", replica.Name, replica.Status, processOf(u.t, replica.PID)))
			}
		}
		return all
	}
	before := fmt.Sprint(processes())

	home := site.hostOf(site.firstInstance("ledger").Node.ID).(*lightNode)
	visits := []pageVisit{{url: "http://" + addressOf(home.k) + ":8082/", wantStatus: http.StatusOK}}
	for _, l := range u.light {
		page := "https://" + addressOf(l.k) + "/"
		visits = append(visits,
			pageVisit{url: page, login: url.UserPassword("ann", "s3cr3t-of-ann"), wantStatus: http.StatusOK},
			pageVisit{url: page, wantStatus: http.StatusUnauthorized})
	}
	ctx, cancel := context.WithCancel(u.t.Context())
	var visitors sync.WaitGroup
	stopVisits := u.net.ending(cancel, &visitors)
	for _, visit := range visits {
		until(u.t, visit.url+" is served", func() bool { return u.visitLedger(visit) == nil })
		visitors.Go(func() { u.repeatVisit(ctx, visit) })
	}

	return func() {
		stopVisits()
		if after := fmt.Sprint(processes()); after != before {
			u.t.Errorf("the exclusive apps were %s, and are %s", before, after)
		}
		if starts := u.startsIn("ledger"); starts != 1 {
			u.t.Errorf("the volume of ledger has %d starts, want 1", starts)
		}
		u.succeeds(u.api.RemoveApp(u.t.Context(), "ledger"))
		u.succeeds(u.api.RemoveApp(u.t.Context(), "singleton"))
	}
}

// pageVisit is a request to the app ledger, with the status that it must get.
type pageVisit struct {
	url        string
	login      *url.Userinfo // nil: none
	wantStatus int
}

func (u *upgrade) repeatVisit(ctx context.Context, visit pageVisit) {
	count := 0
	for ; ctx.Err() == nil; time.Sleep(25 * time.Millisecond) {
		count++
		phase := u.phase.Load()
		if err := u.visitLedger(visit); err != nil {
			u.t.Errorf("%v: request %d to %s: %v", phase, count, visit.url, err)
		}
	}
	u.t.Logf("%d requests to %s that want the status %d", count, visit.url, visit.wantStatus)
	if count < 10 {
		u.t.Errorf("there were only %d requests to %s", count, visit.url)
	}
}

// visitLedger sends one request on a new connection.
func (u *upgrade) visitLedger(visit pageVisit) error {
	request, err := http.NewRequest(http.MethodGet, visit.url, nil)
	if err != nil {
		return err
	}
	request.Host, request.URL.User, request.Close = "ledger.internal", visit.login, true
	transport := u.net.transport(hostServer)
	transport.TLSClientConfig = &tls.Config{ServerName: request.Host, InsecureSkipVerify: true}
	response, err := (&http.Client{Transport: transport, Timeout: 20 * time.Second}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if hasRows := string(page) == "rows\n"; response.StatusCode != visit.wantStatus || hasRows != (visit.wantStatus == http.StatusOK) {
		return fmt.Errorf("got %s with %.80q, want %d", response.Status, page, visit.wantStatus)
	}
	return nil
}
