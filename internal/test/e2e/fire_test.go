package e2e_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// The places in docs/guides/backups.md.
const (
	manualDirectory = "/mnt/backups/muster"
	manualEndpoint  = "https://s3.example"
)

// disasterSite is a cluster with the shipped units, whose operator follows docs/guides/backups.md.
type disasterSite struct {
	*journey
	authority *pebble
	machines  []*machine
	page      map[string][]string
	bucket    string   // the endpoint; empty: the place is a directory
	calls     sync.Map // "ADDRESS PATH" of each request to the mocks of payments and alerts

	key, secret string
	certificate []byte
}

func TestFire_OneMachine(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "buildah")
	f := newDisasterSite(t, 1)
	f.deployShopAndBlog()
	f.setUpDirectory()
	f.runDrill()
	f.recoverOn(f.burn())
}

func TestFire_ThreeMachinesFromS3WithKills(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "buildah", "weed")
	f := newDisasterSite(t, 3)
	f.serveBucket()
	f.deployShopAndBlog()
	f.keepKey(f.shell(f.first, f.commands("Set up", 1)))
	f.runDrill()
	survivor := f.machines[1] // has the blog
	f.machines = slices.Delete(f.machines, 1, 2)
	m := f.burn()
	f.killRecovery(m, "restoring the server", "")
	f.killRecovery(m, "restoring .*shop", "systemctl kill -s KILL --kill-whom=main muster-server muster-agent")
	f.bringBack(survivor, m, f.recoverOn(m))
}

func newDisasterSite(t *testing.T, machines int) *disasterSite {
	f := &disasterSite{authority: startPebble(t), page: readCommands(t, "guides/backups.md")}
	f.journey = &journey{t: t, net: newNetwork(t, 0)}
	f.authority.plugInto(t, f.net)
	f.serve(":8099", func(_ http.ResponseWriter, r *http.Request, caller string) {
		f.calls.Store(caller+" "+r.URL.Path, true)
	})
	f.first = f.bootBlank("real", 1)
	f.machines = []*machine{f.first}
	f.shell(f.first, `cat >/etc/default/muster-server <<END
MUSTER_LISTEN=0.0.0.0:9000
MUSTER_DEFAULT_REGISTRY=none
MUSTER_ACME_DIRECTORY=https://pebble.internal:14000/dir
MUSTER_ACME_CA_FILE=/etc/pebble.pem
MUSTER_ACME_RESOLVER=`+pebbleAddress+`
END
systemctl start muster-server muster-agent`)
	data := filepath.Join(f.first.Dir, "var-tmp/private/muster-server")
	t.Setenv("MUSTER_SERVER", "https://"+addressOf(1)+":9000")
	t.Setenv("MUSTER_CA", data+"/ca/ca.crt")
	t.Setenv("MUSTER_KEY", firstKey(t, data))
	f.connect()
	for number := 2; number <= machines; number++ {
		m := f.bootBlank(fmt.Sprint("real", number), number)
		token, err := f.api.CreateJoinToken(t.Context(), model.CreateJoinTokenInput{})
		check(t, err)
		f.shell(m, "echo MUSTER_JOIN="+token.Text+"@"+addressOf(1)+" >>/etc/default/muster-agent; systemctl start muster-agent")
		f.machines = append(f.machines, m)
	}
	for _, m := range f.machines {
		f.awaitAgent(m)
	}
	return f
}

// bootBlank boots a machine on which muster is installed, and nothing is started.
func (f *disasterSite) bootBlank(name string, number int) *machine {
	t := f.t
	m := &machine{node: newNodeOn(t, testhost.Options{Packages: []string{"restic", "mount"}}), name: name, number: number}
	command(t, "ip", "-n", f.net.id, "link", "add", port(number), "type", "veth",
		"peer", "name", "eth0", "netns", strconv.Itoa(m.PID()))
	command(t, "ip", "-n", f.net.id, "link", "set", port(number), "master", "switch", "up")
	flags := f.authority.flags
	command(t, "cp", flags[slices.Index(flags, "--acme-ca-file")+1], m.Dir+"/var-tmp/pebble.pem")
	f.shell(m, `hostname `+name+`; ip link set eth0 up; ip addr add `+addressOf(number)+`/24 dev eth0
for dir in muster private; do mkdir -p -m 700 /var/tmp/$dir /var/lib/$dir; mount --bind /var/tmp/$dir /var/lib/$dir; done
mkdir -p /var/tmp/backups /mnt/backups; mount --bind /var/tmp/backups /mnt/backups
install -m 644 /var/tmp/pebble.pem /etc
printf 'MUSTER_CPUS=8\nMUSTER_MEMORY=8G\n' >/etc/default/muster-agent`)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(m.Try(context.Background(), "sh", "-c", "hostname; muster why; journalctl -q -o cat -n 15 -u muster-server -u muster-agent"))
		}
	})
	return m
}

func (f *disasterSite) serve(port string, handle func(w http.ResponseWriter, r *http.Request, caller string)) {
	listener, err := net.Listen("tcp", pebbleAddress+port)
	check(f.t, err)
	mocks := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		address, _, _ := net.SplitHostPort(r.RemoteAddr)
		handle(w, r, address)
	})}
	go func() { _ = mocks.Serve(listener) }()
	f.t.Cleanup(func() { _ = mocks.Close() })
}

func (f *disasterSite) hasCalled(m *machine, path string) bool {
	_, called := f.calls.Load(addressOf(m.number) + " " + path)
	return called
}

// shell runs commands as root of a machine, and returns both of their streams.
func (f *disasterSite) shell(m *machine, script string) string {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 10*time.Minute)
	defer cancel()
	check(f.t, os.WriteFile(m.Dir+"/var-tmp/script", []byte("exec 2>&1\n"+script), 0o600))
	out, err := m.Try(ctx, "sh", "-e", "/var/tmp/script")
	if err != nil {
		f.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// commands returns a block of the manual, for the place of this test.
func (f *disasterSite) commands(heading string, block int) string {
	script := f.page[heading][block]
	if f.bucket != "" && heading != "Set up" {
		credentials, setup, _ := strings.Cut(f.page["Set up"][1], "\n")
		script = credentials + "\n" + strings.ReplaceAll(script, manualDirectory, strings.Fields(setup)[3])
	}
	replacer := strings.NewReplacer(manualEndpoint, f.bucket, "=KEY_ID", "=test-key", "=SECRET", "=test-secret")
	return strings.TrimSpace(replacer.Replace(script))
}

func (f *disasterSite) withKey(script string) string {
	return "echo " + f.key + " | {\n" + script + "\n}"
}

// placeNextOn makes one of the machines the only one that takes new instances.
func (f *disasterSite) placeNextOn(k int) {
	for _, m := range f.machines {
		f.muster("node", "cordon", m.name)
	}
	f.muster("node", "uncordon", f.machines[k%len(f.machines)].name)
}

func (f *disasterSite) deployShopAndBlog() {
	t, source := f.t, f.t.TempDir()
	command(t, "cp", "-r", "testdata/fire/.", source)
	command(t, "cp", "/bin/busybox", source+"/blog")
	const storage = "[storage]\ndriver = 'vfs'\ngraphroot = '%s/graph'\nrunroot = '%[1]s/run'\n"
	check(t, os.WriteFile(source+"/storage.conf", fmt.Appendf(nil, storage, source), 0o600))
	t.Setenv("CONTAINERS_STORAGE_CONF", source+"/storage.conf")
	t.Setenv("PAYMENTS", "http://"+pebbleAddress+":8099/payments")
	f.authority.names.Store("shop.example", addressOf(f.first.number))
	for _, image := range []string{"postgres", "toolbox"} {
		f.muster("image", "import", image, stackLayout(t, image))
	}
	f.muster("secret", "set", "shop/app-key", "--generate")
	for k, project := range []string{"shop", "blog"} {
		f.placeNextOn(k)
		f.muster("up", "-f", source+"/"+project+"/compose.yaml", "--yes", "--wait")
	}
	f.placeNextOn(2)
	f.muster("job", "create", "shop/report", "--image", "toolbox", "--volume", "shop.reports:/reports", "--",
		"sh", "-c", "echo run >>/reports/all; echo runs: $(wc -l </reports/all)")
	says(t, f.muster("job", "run", "shop/report"), "runs: 1")
	f.muster("exec", "shop/web", "--", "sh", "-ec",
		`psql -c "create table orders as select 'first order' as text"; echo a photo >/uploads/photo`)
	f.muster("exec", "blog/web", "--", "sh", "-c", "echo a page >/pages/page")
	f.secret = f.muster("exec", "shop/web", "--", "cat", "/run/secrets/app-key")
	f.certificate = f.visitShop(f.first)
	f.muster("alert", "add", "pager", "http://"+pebbleAddress+":8099/alerts")
	f.muster("alert", "test", "pager")
	until(t, "both mocks are called", func() bool {
		return f.hasCalled(f.first, "/payments") && f.hasCalled(f.first, "/alerts")
	})
}

// visitShop fetches an upload through the ingress of a machine, and returns the certificate.
func (f *disasterSite) visitShop(m *machine) (certificate []byte) {
	trust := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "shop.example"}
	trust.RootCAs.AppendCertsFromPEM([]byte(f.authority.root))
	visitor := &http.Client{Transport: &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}, Timeout: time.Minute}
	request, err := http.NewRequest(http.MethodGet, "https://"+addressOf(m.number)+"/photo", nil)
	check(f.t, err)
	request.Host = trust.ServerName
	until(f.t, "the shop answers with a trusted certificate", func() bool {
		answer, err := visitor.Do(request)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		certificate = answer.TLS.PeerCertificates[0].Raw
		return answer.StatusCode == http.StatusOK
	})
	return certificate
}

func (f *disasterSite) setUpDirectory() {
	says(f.t, f.shell(f.first, "! muster backup setup /var/tmp/lost"), "cannot keep files in /var/tmp/lost")
	setup := f.commands("Set up", 0)
	_, printed, _ := strings.Cut(f.shell(f.first, "! "+setup), "\n")
	f.t.Log(printed)
	f.keepKey(f.shell(f.first, printed+setup))
}

func (f *disasterSite) keepKey(said string) {
	f.t.Log(said)
	says(f.t, said, "shop.data", "shop.uploads", "shop.reports", "blog.pages")
	f.key = regexp.MustCompile(`key: +(\S+)`).FindStringSubmatch(said)[1]
}

// bootSpare boots a blank machine that reaches the place. It gets a copy of a directory, which belongs to root.
func (f *disasterSite) bootSpare(name string, number int) *machine {
	m := f.bootBlank(name, number)
	command(f.t, "cp", "-r", f.first.Dir+"/var-tmp/backups/.", m.Dir+"/var-tmp/backups")
	return m
}

func (f *disasterSite) checkData(m *machine) {
	f.t.Helper()
	got := f.shell(m, `muster exec shop/web -- sh -ec 'psql -Atc "table orders"; cat /uploads/photo /run/secrets/app-key'
muster exec blog/web -- sh -c 'cat /pages/page'`)
	if want := "first order\na photo\n" + f.secret + "a page\n"; got != want {
		f.t.Errorf("%s has %q, want %q", m.name, got, want)
	}
}

func (f *disasterSite) runDrill() {
	m := f.bootSpare("drill", 4)
	listPlace := func() string { return command(f.t, "find", m.Dir+"/var-tmp/backups", "-printf", `%P %C@\n`) }
	before := listPlace()
	says(f.t, f.shell(m, f.withKey(f.commands("Disaster recovery", 0)+" || echo exit $?")), "add --drill", "exit 4")
	said := f.shell(m, f.withKey(f.commands("Practise", 0)))
	f.t.Log(said)
	says(f.t, said, "Everything is back", "This is a drill", "The backup has version ")
	f.checkData(m)
	f.shell(m, `muster cert renew shop.example || true
muster alert test pager || true
muster exec shop/web -- sh -ec 'echo drill >/uploads/photo; rm -f /tmp/tried; until test -e /tmp/tried; do sleep 1; done'
! muster project backup shop`)
	for _, path := range []string{"/payments", "/alerts", "/bucket-write"} {
		if f.hasCalled(m, path) {
			f.t.Errorf("the drill has called %s", path)
		}
	}
	if _, called := f.authority.callers.Load(addressOf(m.number)); called {
		f.t.Error("the drill has called the authority")
	}
	if listPlace() != before {
		f.t.Error("the drill has changed the place")
	}
	f.destroy(m)
}

func (f *disasterSite) destroy(m *machine) {
	command(f.t, "ip", "-n", f.net.id, "link", "del", port(m.number))
	m.Reboot(f.t, false)
	f.shell(m, "rm -rf /var/tmp/private /var/tmp/muster")
}

// burn destroys the cluster, and returns a blank machine with the name of the first one.
func (f *disasterSite) burn() *machine {
	for _, m := range f.machines {
		f.destroy(m)
	}
	return f.bootSpare(f.first.name, 5)
}

// killRecovery kills the command when it prints a pattern, and then runs a script.
func (f *disasterSite) killRecovery(m *machine, pattern, script string) {
	f.shell(m, "cd /var/tmp; : >said; echo "+f.key+" >key\n"+f.commands("Disaster recovery", 0)+` --yes <key >said 2>&1 &
until grep -q '`+pattern+`' said; do kill -0 $! || { cat said; exit 1; }; sleep 0.1; done
sleep 0.5; kill -9 $!
`+script)
}

// recoverOn returns what the recovery has printed.
func (f *disasterSite) recoverOn(m *machine) string {
	said := f.shell(m, f.withKey(f.commands("Disaster recovery", 0)+" --yes"))
	f.t.Log(said)
	says(f.t, said, "Everything is back", "addresses: "+addressOf(m.number)+". ", "DNS records of shop.example")
	f.checkData(m)
	says(f.t, f.shell(m, "muster job run shop/report; cat /etc/default/muster-server"), "runs: 2", "pebble.internal")
	if !bytes.Equal(f.visitShop(m), f.certificate) {
		f.t.Error("the certificate is another one")
	}
	says(f.t, f.shell(m, "muster project backup blog; muster why || true"), "nothing is wrong")
	until(f.t, "a restored volume is backed up without a request", func() bool {
		found, _ := filepath.Glob(m.Dir + "/var-tmp/backups/muster/_lines/*/shop.data/snapshots/*")
		return len(found) > 0 || f.bucket != ""
	})
	until(f.t, "payments are reached", func() bool { return f.hasCalled(m, "/payments") })
	return said
}

// bringBack runs the commands that the recovery on m has printed for a machine that has survived.
func (f *disasterSite) bringBack(survivor, m *machine, said string) {
	f.shell(survivor, `echo a newer page >/var/lib/muster/volumes/blog.pages/page
echo MUSTER_SERVER=https://`+addressOf(1)+`:9000 >>/etc/default/muster-agent`)
	_, steps, _ := strings.Cut(said, "has survived")
	commands := regexp.MustCompile(`(?m)^  .*`).FindAllString(steps, -1)
	token := regexp.MustCompile(`\S+@\S+`).FindString(f.shell(m, commands[0]))
	f.shell(survivor, strings.ReplaceAll(strings.Join(commands[1:], "\n"), "TOKEN@HOST", token))
	until(f.t, "the survivor's replica has stopped, and its volume is kept", func() bool {
		return strings.Contains(f.shell(m, "muster volume list"), "blog.pages.kept-")
	})
	says(f.t, f.shell(survivor, "cat /var/lib/muster/volumes/blog.pages.kept-*/page"), "a newer page")
	f.checkData(m)
}

// serveBucket runs an S3 server behind a proxy that records who writes.
func (f *disasterSite) serveBucket() {
	f.t.Setenv("AWS_ACCESS_KEY_ID", "test-key")
	f.t.Setenv("AWS_SECRET_ACCESS_KEY", "test-secret")
	startS3(f.t, f.t.TempDir(), exec.Command, &http.Transport{})
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "127.0.0.1:8333"})
	f.bucket = "http://" + pebbleAddress + ":8098"
	f.serve(":8098", func(w http.ResponseWriter, r *http.Request, caller string) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			f.calls.Store(caller+" /bucket-write", true)
		}
		proxy.ServeHTTP(w, r)
	})
}
