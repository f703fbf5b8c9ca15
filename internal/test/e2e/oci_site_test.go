package e2e_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/model"
)

const (
	harbour         = "10.99.0.1:5000" // not a loopback address, so that TLS is required
	harbourPassword = "a pass phrase: 7"
)

// registrySite is a cloud with a real registry, which has TLS and a password.
type registrySite struct {
	*cloud
	files    string // of the registry
	registry *exec.Cmd
	busybox  []byte // a layer
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// selfSigned writes cert.pem and key.pem for an address.
func selfSigned(t *testing.T, dir, address string) (*ecdsa.PrivateKey, []byte) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IPAddresses: []net.IP{net.ParseIP(address)}, IsCA: true, BasicConstraintsValid: true,
	}
	template.Subject.CommonName = "a test's registry"
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	check(t, os.WriteFile(dir+"/cert.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600))
	check(t, os.WriteFile(dir+"/key.pem", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600))
	return key, cert
}

func newRegistrySite(t *testing.T) *registrySite {
	t.Setenv("MUSTER_DEFAULT_REGISTRY", harbour)
	h := &registrySite{cloud: newCloud(t), files: t.TempDir()}
	h.short = "none"
	command(t, "ip", "-n", h.netns, "addr", "add", "10.99.0.1/32", "dev", "lo")
	selfSigned(t, h.files, "10.99.0.1")
	h.setPassword(harbourPassword)
	config := fmt.Sprintf("version: 0.1\nlog: {level: error, accesslog: {disabled: true}}\n"+
		"storage: {filesystem: {rootdirectory: %[1]s/data}}\n"+
		"http: {addr: '%[2]s', secret: s, tls: {certificate: %[1]s/cert.pem, key: %[1]s/key.pem}}\n"+
		"auth: {htpasswd: {realm: test, path: %[1]s/htpasswd}}\n", h.files, harbour)
	check(t, os.WriteFile(h.files+"/config.yml", []byte(config), 0o600))
	h.startRegistry()
	t.Cleanup(h.killRegistry)
	_, err := h.fed(harbourPassword+"\r\n", "image", "login", harbour, "-u", "deploy", "--registry-ca", h.files+"/cert.pem")
	check(t, err)
	program, err := os.ReadFile(filepath.Join(h.dir, "agent/images/minimal/bin/busybox"))
	check(t, err)
	entries := []ocitest.Entry{ocitest.File("bin/busybox", string(program))}
	for applet := range strings.FieldsSeq("sh cat ls id sleep sha256sum httpd env find wc ps kill") {
		entries = append(entries, ocitest.Symlink("bin/"+applet, "busybox"))
	}
	h.busybox = ocitest.Layer(t, entries...)
	return h
}

func (h *registrySite) run(name string, test func(*testing.T)) {
	outer := h.t
	outer.Run(name, func(t *testing.T) {
		h.t = t
		test(t)
	})
	h.t = outer
}

func (h *registrySite) setPassword(password string) {
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	check(h.t, err)
	check(h.t, os.WriteFile(h.files+"/htpasswd", []byte("deploy:"+string(hash)+"\n"), 0o600))
}

func (h *registrySite) startRegistry() { h.registry = h.serve(h.files+"/config.yml", harbour) }

func (h *registrySite) serve(config, address string) *exec.Cmd {
	registry := h.inside("docker-registry", "serve", config)
	check(h.t, registry.Start())
	host, port, _ := strings.Cut(address, ":")
	h.until("the registry listens", func() bool { return h.inside("busybox", "nc", host, port, "-e", "true").Run() == nil })
	return registry
}

func (h *registrySite) killRegistry() { killProcess(h.registry) }

func killProcess(c *exec.Cmd) {
	_ = c.Process.Kill()
	_ = c.Wait()
}

// fed runs muster with a standard input, and returns all that it printed.
func (h *registrySite) fed(input string, args ...string) (string, error) {
	process := h.inside(append([]string{"muster"}, args...)...)
	process.Stdin = strings.NewReader(input)
	out, err := process.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("muster %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

// tool runs a program in the cloud's network.
func (h *registrySite) tool(args ...string) string {
	h.t.Helper()
	return command(h.t, "nsenter", append([]string{"--net=/run/netns/" + h.netns}, args...)...)
}

// push copies an image to the registry, and returns its digest.
func (h *registrySite) push(reference string, platforms ...ocitest.Image) string {
	h.t.Helper()
	dir, digest := ocitest.Layout(h.t, platforms...)
	h.tool("skopeo", "copy", "--quiet", "--all", "--preserve-digests", "--dest-tls-verify=false",
		"--dest-creds", "deploy:"+harbourPassword, "oci:"+dir, "docker://"+harbour+"/"+reference)
	check(h.t, os.RemoveAll(dir))
	return digest
}

// shell returns an image with busybox, these layers and a command that waits.
func (h *registrySite) shell(layers ...[]byte) ocitest.Image {
	return ocitest.Image{
		Config: map[string]any{"Cmd": []string{"sleep", "1000000"}},
		Layers: append([][]byte{h.busybox}, layers...),
	}
}

func (h *registrySite) start(image string, more ...string) shown {
	h.t.Helper()
	return h.begun(append([]string{"--type", "SMALL", "--wait", "--wait-timeout", "5m", "--image", image}, more...)...)
}

func (h *registrySite) end(id string) { h.muster("instance", "terminate", id, "--wait") }

func (h *registrySite) sh(id, script string) string {
	h.t.Helper()
	return strings.TrimSpace(h.muster("exec", id, "--tools", "--", "sh", "-c", script))
}

// deployed has the fields of a service that the tests check.
type deployed struct {
	ID, Status, Health, User, StopSignal string
	InstanceID                           string `json:"instanceId"`
	Port                                 int
	ExitCode                             *int
	Ports                                []struct{ Port int }
}

func (h *registrySite) service(args ...string) (s deployed) {
	h.t.Helper()
	out := h.muster(append([]string{"service", args[0], "-o", "json"}, args[1:]...)...)
	check(h.t, json.Unmarshal([]byte(out), &s))
	return s
}

func (h *registrySite) deploy(name, image string, more ...string) deployed {
	h.t.Helper()
	args := []string{"deploy", name, "--type", "SMALL", "--image", image, "--wait", "--wait-timeout", "5m"}
	return h.service(append(args, more...)...)
}

// remove removes a service, and waits until its instance is gone.
func (h *registrySite) remove(s deployed) {
	h.t.Helper()
	h.muster("service", "remove", s.ID, "--wait")
	h.awaitStatus(s.InstanceID, model.Terminated)
}

func (h *registrySite) logs(id, want string) string {
	h.t.Helper()
	var out string
	h.until(id+" logs "+want, func() bool { out, _ = h.try("logs", id); return strings.Contains(out, want) })
	return out
}

// travelled returns the bytes that the cloud's loopback has carried.
func (h *registrySite) travelled() int {
	counter := regexp.MustCompile(`lo: *(\d+)`).FindStringSubmatch(h.tool("cat", "/proc/net/dev"))
	n, err := strconv.Atoi(counter[1])
	check(h.t, err)
	return n
}

// stored returns the files and directories that match a pattern below the cloud's directory.
func (h *registrySite) stored(pattern string) []string {
	found, err := filepath.Glob(filepath.Join(h.dir, pattern))
	check(h.t, err)
	return found
}

func (h *registrySite) noLeftovers() {
	h.t.Helper()
	for _, pattern := range []string{
		"server/images/.*", "agent/images/.pulled/.p*", "agent/images/.pulled/.making*", "agent/images/.pulled/layers/*.part",
	} {
		if left := h.stored(pattern); len(left) > 0 {
			h.t.Errorf("left behind: %v", left)
		}
	}
}

func says(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
}

// refused runs a command that has to fail with all these texts.
func (h *registrySite) refused(args []string, wants ...string) {
	h.t.Helper()
	out, err := h.fed("wrong\n", args...)
	if err == nil {
		h.t.Errorf("muster %v succeeded: %s", args, out)
	}
	h.t.Logf("%s", out)
	says(h.t, out, wants...)
}
