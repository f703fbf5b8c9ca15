package e2e_test

import (
	"context"
	"encoding/base64"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
)

const devURL = "https://dev.example/"

// domainSite has the instance dev. It and every other instance answer on port 80 with their host name.
type domainSite struct {
	*disasterSite
	second *machine
}

// TestFire_DomainOfAnInstance keeps a domain with a password through a stopped agent, a reboot, a move and the loss of
// the cluster, while visitors check that no other instance answers for the domain.
func TestFire_DomainOfAnInstance(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	d := &domainSite{disasterSite: newDisasterSite(t, 2)}
	d.second = d.machines[1]
	d.authority.names.Store("dev.example", addressOf(d.first.number))
	users := t.TempDir() + "/users"
	check(t, os.WriteFile(users, []byte("ann:hunter2\r\n"), 0o600))
	state := t.TempDir()
	d.muster("image", "build-minimal", "--state-dir", state)
	d.muster("image", "import", "minimal", state+"/images/minimal")
	d.launch("dev", d.second, "--persistent")
	says(t, d.muster("instance", "update", "dev", "--host", "dev.example,port=80,logins="+users), devURL, "logins=ann")
	stopVisitors := d.sendVisitors(d.first)
	d.awaitDev(d.first)
	says(t, d.muster("why", devURL), "leads to the instance dev", "the front page gives 200")
	until(t, "the request is logged", func() bool { return strings.Contains(d.muster("logs", "dev", "--access"), "dev.example") })
	d.setUpBackups()
	d.muster("instance", "clone", "dev", "twin", "--wait")

	d.stopAgent()
	d.reboot(d.second, true)
	d.awaitDev(d.first)
	d.stopWebServer()
	d.moveAndReuseAddress()

	says(t, d.shell(d.first, "muster instance backup dev"), "muster instance restore dev --backup ")
	d.muster("instance", "backup", "twin")
	stopVisitors()
	blank := d.burn()
	d.sendVisitors(blank)
	says(t, d.shell(blank, d.withKey(d.commands("Disaster recovery", 0)+" --yes")), "dev.example")
	d.awaitDev(blank)
	says(t, d.shell(blank, "muster instance terminate dev --wait"), "its domain dev.example is removed")
}

func (d *domainSite) launch(name string, on *machine, flags ...string) {
	args := append([]string{"instance", "launch", "--type", "NANO", "--name", name, "--node", on.name, "--wait"}, flags...)
	const serve = "mkdir -p /www; hostname >/www/index.html; httpd -h /www; trap exit TERM; sleep 9999 & wait"
	d.muster(append(args, "--", "sh", "-c", serve)...)
}

// setUpBackups follows the manual, and the repair that its first command prints.
func (f *disasterSite) setUpBackups() {
	setup := f.commands("Set up", 0)
	_, repair, _ := strings.Cut(f.shell(f.first, "! "+setup), "\n")
	f.key = regexp.MustCompile(`key: +(\S+)`).FindStringSubmatch(f.shell(f.first, repair+setup))[1]
}

// visit returns the status and the body from the ingress of a machine, or an error.
func (d *domainSite) visit(m *machine, login string) string {
	page, _ := visitHTTPS(d.transportTo(m), devURL, "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(login)))
	return page
}

func (d *domainSite) awaitDev(m *machine) {
	d.t.Helper()
	until(d.t, "dev answers at "+m.name, func() bool { return d.visit(m, "ann:hunter2") == "200 dev\n" })
	says(d.t, d.visit(m, ""), "401 ")
}

// sendVisitors fails the test if anybody but dev answers, or dev without the password.
func (d *domainSite) sendVisitors(m *machine) (stop func()) {
	ctx, cancel := context.WithCancel(d.t.Context())
	var visitors sync.WaitGroup
	for login, allowed := range map[string]string{"": "", "ann:hunter2": "200 dev\n"} {
		visitors.Go(func() {
			for pace := time.Tick(300 * time.Millisecond); ctx.Err() == nil; <-pace {
				if page := d.visit(m, login); strings.HasPrefix(page, "2") && page != allowed {
					d.t.Errorf("the login %q gets %q", login, page)
				}
			}
		})
	}
	d.t.Cleanup(visitors.Wait)
	return func() {
		cancel()
		visitors.Wait()
	}
}

func (d *domainSite) stopAgent() {
	d.shell(d.second, "systemctl stop muster-agent")
	until(d.t, "the node is silent", func() bool { return strings.Contains(d.muster("node", "list"), "UNHEALTHY") })
	for _, m := range d.machines {
		says(d.t, d.visit(m, "ann:hunter2"), "200 dev\n")
	}
}

func (d *domainSite) stopWebServer() {
	d.muster("exec", "dev", "--", "killall", "httpd")
	until(d.t, "why reports the outage", func() bool {
		why, _ := d.try("why")
		return strings.Contains(why, "requests to dev.example fail: instance dev accepts no connection")
	})
	d.muster("instance", "restart", "dev", "--wait")
	d.awaitDev(d.first)
}

func (d *domainSite) moveAndReuseAddress() {
	before, err := d.api.Instance(d.t.Context(), "dev")
	check(d.t, err)
	d.muster("instance", "move", "dev", "--to", d.first.name)
	for pace, tries := time.Tick(10*time.Second), 0; ; <-pace { // the address rests first
		d.launch("heir", d.second)
		heir, err := d.api.Instance(d.t.Context(), "heir")
		check(d.t, err)
		if heir.Addr == before.Addr {
			break
		}
		if tries++; tries > 60 {
			d.t.Fatalf("no instance gets the address %s", before.Addr)
		}
		d.muster("instance", "terminate", "heir", "--wait")
	}
	for _, m := range d.machines {
		says(d.t, d.visit(m, "ann:hunter2"), "200 dev\n")
	}
	d.muster("instance", "terminate", "heir", "--wait")
}

func (d *domainSite) transportTo(m *machine) *http.Transport {
	transport := transportToIngress(d.net, 0, m.number, d.authority.root)
	transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, addressOf(m.number)+":443")
	}
	return transport
}
