package e2e_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/model"
)

// laptop is the number of the host from which the user and the visitors connect.
const laptop = 0

// journey is two machines with systemd and muster's units. The first also runs the server.
type journey struct {
	t             *testing.T // of the present step
	net           *network
	api           *client.Client
	first, second *machine
	shop, blog    *project
	watched       problemLog
}

// machine is a host of the journey.
type machine struct {
	node
	name   string
	number int
	join   string // TOKEN@HOST; empty on the server's machine
	router router // between it and the switch; empty: none

	beforeStart string // a script that runs after a boot, before the agent starts
}

// project is a web app with its database.
type project struct {
	name, web, db string
	webPort       string
	version       string // that the web app must answer with
	visitors      *visitors
	backedUp      int // how many of the acknowledged rows the last backup must have
}

func newProject(name, webPort string) *project {
	return &project{name: name, web: name + "/web", db: name + "/db", webPort: webPort, version: "1"}
}

func newJourney(t *testing.T, prepare ...func(*journey)) *journey {
	o := testhost.Options{Packages: []string{"restic", "mount"}, Weight: 4}
	j := &journey{
		t:      t,
		net:    newNetwork(t, 0),
		first:  &machine{node: newNodeOn(t, o), name: "first", number: 1},
		second: &machine{node: newNodeOn(t, o), name: "second", number: 2},
		shop:   newProject("shop", "8080"),
		blog:   newProject("blog", "80"),
	}
	for _, change := range prepare {
		change(j)
	}
	j.startUnits(j.first)
	data := filepath.Join(j.first.Dir, "var-tmp/private/muster-server")
	t.Setenv("MUSTER_SERVER", "https://"+addressOf(j.first.number)+":9000")
	t.Setenv("MUSTER_CA", data+"/ca/ca.crt")
	t.Setenv("MUSTER_KEY", firstKey(t, data))
	j.connect()
	token, err := j.api.CreateJoinToken(t.Context(), model.CreateJoinTokenInput{})
	check(t, err)
	j.second.join = token.Text + "@" + addressOf(j.first.number)
	j.startUnits(j.second)
	j.awaitAgent(j.first)
	j.awaitAgent(j.second)
	t.Cleanup(j.logFailure)
	return j
}

// connect opens a client on the server's machine, whose network namespace is new after each boot.
func (j *journey) connect() {
	j.api = clientIn(j.net.t, fmt.Sprintf("/proc/%d/ns/net", j.first.PID()), os.Getenv("MUSTER_KEY"))
}

// startUnits connects a machine that has booted and starts muster. Only /var/tmp of a test host outlives a boot, so the
// default state directories are mounted from there.
func (j *journey) startUnits(m *machine) {
	j.t.Helper()
	command(j.t, "ip", "-n", j.net.id, "link", "add", port(m.number), "type", "veth",
		"peer", "name", "eth0", "address", fmt.Sprint("02:00:00:00:00:0", m.number), "netns", strconv.Itoa(m.PID()))
	command(j.t, "ip", "-n", j.net.id, "link", "set", port(m.number), "master", "switch", "up")
	m.Run(j.t, "sh", "-ec", fmt.Sprintf(`hostname %s
ip link set eth0 up
ip addr add %s/24 dev eth0
for dir in muster private; do mkdir -p -m 700 /var/tmp/$dir /var/lib/$dir; mount --bind /var/tmp/$dir /var/lib/$dir; done
printf 'MUSTER_CPUS=8\nMUSTER_MEMORY=8G\nMUSTER_JOIN=%s\n' >/etc/default/muster-agent`, m.name, addressOf(m.number), m.join))
	if m.router != "" {
		j.net.putBehind(m.router, m.number, fmt.Sprintf("/proc/%d/ns/net", m.PID()))
	}
	if m == j.first {
		m.Run(j.t, "sh", "-ec", fmt.Sprintf(`mkdir -p /var/lib/private/muster-server/volume-backups
cat >/etc/default/muster-server <<END
MUSTER_LISTEN=0.0.0.0:9000
MUSTER_VOLUME_BACKUP_TO=/var/lib/muster-server/volume-backups
MUSTER_DEFAULT_REGISTRY=none
MUSTER_ALLOWED_HOSTS=10.77.0.2
MUSTER_HEARTBEAT_INTERVAL=%s
MUSTER_UNHEALTHY_AFTER=%s
MUSTER_REPLACE_AFTER=%s
END
systemctl start muster-server`, shortLoss.heartbeat, shortLoss.unhealthy, shortLoss.replace))
	}
	m.Run(j.t, "sh", "-ec", m.beforeStart+"\nsystemctl start muster-agent")
}

// awaitAgent waits until a machine has registered in its present boot.
func (j *journey) awaitAgent(m *machine) {
	j.t.Helper()
	boot := strings.TrimSpace(m.Run(j.t, "cat", "/proc/sys/kernel/random/boot_id"))
	until(j.t, m.name+" is HEALTHY", func() bool {
		n, err := j.api.Node(j.t.Context(), m.name)
		return err == nil && n.Status == model.Healthy && n.BootID == boot
	})
}

func (j *journey) reboot(m *machine, graceful bool) {
	command(j.t, "ip", "-n", j.net.id, "link", "del", port(m.number))
	m.Reboot(j.t, graceful)
	m.install(j.t)
	j.startUnits(m)
	j.connect()
	j.awaitAgent(m)
}

// lose takes a machine off the network for good.
func (j *journey) lose(m *machine) { j.net.link(j.t, m.number, "down") }

func (j *journey) logFailure() {
	if !j.t.Failed() {
		return
	}
	why, _ := j.try("why")
	services, _ := j.try("service", "list")
	j.t.Log(why, services)
	for _, m := range []*machine{j.first, j.second} {
		log, _ := m.Try(context.Background(), "journalctl", "-q", "-o", "cat", "-n", "40", "_COMM=muster")
		j.t.Logf("the journal of %s ends with:\n%s", m.name, log)
	}
}

// try runs a command on the laptop.
func (j *journey) try(args ...string) (string, error) {
	out, err := j.net.command(laptop, args...).CombinedOutput()
	return string(out), err
}

func (j *journey) muster(args ...string) string {
	j.t.Helper()
	out, err := j.try(args...)
	if err != nil {
		j.t.Fatalf("muster %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return out
}

// refused runs a command that must fail with a text.
func (j *journey) refused(text string, args ...string) {
	j.t.Helper()
	if out, err := j.try(args...); err == nil || !strings.Contains(out, text) {
		j.t.Fatalf("muster %v should fail with %q: %v: %s", args, text, err, out)
	}
}

func (j *journey) volumeOf(p *project) string {
	j.t.Helper()
	i, err := j.api.Instance(j.t.Context(), j.replicas(p.db)[0].InstanceID)
	check(j.t, err)
	return i.Volumes[0].Name
}

func (j *journey) projects() []*project { return []*project{j.shop, j.blog} }

func (j *journey) awaitApp(app string, status model.AppStatus) {
	j.t.Helper()
	until(j.t, fmt.Sprint(app, " is ", status), func() bool {
		o, err := j.api.App(j.t.Context(), model.AppID(app))
		return err == nil && o.Status == status
	})
}

func (j *journey) replicas(app string) []*client.Service {
	j.t.Helper()
	services, err := j.api.AppServices(j.t.Context(), model.AppID(app))
	check(j.t, err)
	return services
}

// hostsOf returns the machine of each replica, oldest first.
func (j *journey) hostsOf(app string) (hosts []*machine) {
	for _, replica := range j.replicas(app) {
		for _, m := range []*machine{j.first, j.second} {
			if replica.Node != nil && string(replica.Node.ID) == m.name {
				hosts = append(hosts, m)
			}
		}
	}
	return hosts
}

func (j *journey) projectWithDatabaseOn(m *machine) *project {
	j.t.Helper()
	i := slices.IndexFunc(j.projects(), func(p *project) bool { return j.hostsOf(p.db)[0] == m })
	if i < 0 {
		j.t.Fatalf("no database runs on %s", m.name)
	}
	return j.projects()[i]
}

// guestbookLayout returns an OCI layout with testdata/guestbook, and the link at /var/run that most images have.
func guestbookLayout(t *testing.T) string {
	program, err := os.ReadFile(buildWorkload(t, "guestbook"))
	check(t, err)
	layer := ocitest.Layer(t, ocitest.File("guestbook", string(program)), ocitest.Symlink("var/run", "/run"))
	dir, _ := ocitest.Layout(t, ocitest.Image{
		Layers: [][]byte{layer},
		Config: map[string]any{"Cmd": []string{"/guestbook"}, "ExposedPorts": map[string]any{"8080/tcp": nil}},
	})
	return dir
}
