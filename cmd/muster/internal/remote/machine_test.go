package remote_test

import (
	"archive/tar"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/cmd/muster/internal/remote"
	"github.com/muster-cloud/muster/examples/systemd"
	"github.com/muster-cloud/muster/model"
)

// pretendSSH puts a program named ssh first into PATH. It stores its arguments and input in the returned directory and
// prints the given texts before and after the input. Nothing is installed.
func pretendSSH(t *testing.T, before, after string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"before": before, "after": after, "ssh": `#!/bin/sh
cd "${0%/*}"
printf '%s\n' "$@" >arguments
read -r line
echo "$line" >script
cat before
read -r answer || exit 0
cat >payload
cat after
echo "Connection closed." >&2
`} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	return dir
}

const facts = `Welcome!
@muster fact system Debian GNU/Linux 12 (bookworm)
@muster fact machine aarch64
@muster fact systemd 252
@muster fact format deb
@muster fact installed 
@muster fact node 
@muster fact server 10.0.0.1:9000
@muster ready
`

func connect(t *testing.T) *remote.Connection {
	t.Helper()
	c, err := remote.Connect(t.Context(), remote.Login{
		Host: "admin@b", Options: []string{"-p", "2222"}, Servers: []string{"10.0.0.1:9000", "[fd00::1]:9000"},
	}, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestConnect(t *testing.T) {
	dir := pretendSSH(t, facts, "")
	want := remote.Facts{
		System: "Debian GNU/Linux 12 (bookworm)", Arch: "arm64", Systemd: 252, Format: "deb", Server: "10.0.0.1:9000",
	}
	if diff := cmp.Diff(want, connect(t).Facts); diff != "" {
		t.Error(diff)
	}
	arguments, err := os.ReadFile(filepath.Join(dir, "arguments"))
	if err != nil || !strings.HasPrefix(string(arguments), "-T\n-p\n2222\n") ||
		!strings.Contains(string(arguments), "\n--\nadmin@b\n") {
		t.Errorf("ssh got %q, %v", arguments, err)
	}
	line, err := os.ReadFile(filepath.Join(dir, "script"))
	if err != nil {
		t.Fatal(err)
	}
	script, err := base64.StdEncoding.DecodeString(strings.TrimSpace(string(line)))
	if err != nil || !strings.HasPrefix(string(script), "servers='10.0.0.1:9000 [fd00::1]:9000'\n") {
		t.Errorf("the script begins with %.60q, %v", script, err)
	}
}

func TestConnection_Install(t *testing.T) {
	dir := pretendSSH(t, facts,
		"@muster step copy muster\n@muster step start the agent\n@muster fact node 0195\n@muster done\n")
	c := connect(t)
	var steps []string
	err := c.Install(t.Context(), remote.Payload{Settings: "MUSTER_JOIN=secret\n"}, func(step string) {
		steps = append(steps, step)
	})
	if err != nil || c.Facts.Node != "0195" || !slices.Equal(steps, []string{"copy muster", "start the agent"}) {
		t.Errorf("%v, node %q, steps %q", err, c.Facts.Node, steps)
	}
	files := unpack(t, filepath.Join(dir, "payload"))
	unit, err := systemd.Files.ReadFile("muster-agent.service")
	if err != nil || files["muster-agent.service"] != string(unit) || files["join"] != "MUSTER_JOIN=secret\n" {
		t.Errorf("the machine got %q, %v", files["muster-agent.service"], err)
	}
	for _, name := range []string{"muster", "muster-server.service", "default/muster-agent", "default/muster-server"} {
		if files[name] == "" {
			t.Errorf("the machine got no %s", name)
		}
	}
	arguments, err := os.ReadFile(filepath.Join(dir, "arguments"))
	if err != nil || strings.Contains(string(arguments), "secret") {
		t.Errorf("the command line has the token: %q, %v", arguments, err)
	}
}

func unpack(t *testing.T, path string) map[string]string {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for archive := tar.NewReader(text); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		files[header.Name] = string(content)
	}
}

func TestConnection_Install_Fails(t *testing.T) {
	for name, c := range map[string]struct{ after, want string }{
		"a step": {
			"@muster step install it\n@muster word one\n@muster word disk full\n@muster failed\n",
			"install it: disk full",
		},
		"the connection": {
			"@muster step install it\n",
			"install it: the connection was lost; run the command again: Connection closed.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			pretendSSH(t, facts, c.after)
			err := connect(t).Install(t.Context(), remote.Payload{}, func(string) {})
			if _, ok := errors.AsType[*remote.StepError](err); !ok || err.Error() != c.want {
				t.Errorf("it is %v, want %s", err, c.want)
			}
		})
	}
}

func TestChoose(t *testing.T) {
	type facts = remote.Facts
	const conflict, invalid = model.Conflict, model.Invalid
	dir := t.TempDir()
	for _, name := range []string{"muster_1.0_amd64.deb", "muster_1.0_arm64.deb", "muster-1.0-1.aarch64.rpm"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	other := map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	for name, c := range map[string]struct {
		change   func(*facts)
		packages string
		want     string // part of the error, or the name of the package
		code     model.Code
	}{
		"this program":      {},
		"no systemd":        {func(f *facts) { f.Systemd = 0 }, "", "does not run systemd", conflict},
		"an old systemd":    {func(f *facts) { f.Systemd = 247 }, "", "needs 252", conflict},
		"another processor": {func(f *facts) { f.Arch = other }, "", "--package bin/packages", conflict},
		"a package there":   {func(f *facts) { f.Installed = "package" }, "", "--package FILE", conflict},
		"a program there":   {func(f *facts) { f.Installed = "program" }, dir, "leave out --package", conflict},
		"a deb package":     {func(f *facts) { f.Arch = "arm64" }, dir, "muster_1.0_arm64.deb", ""},
		"an rpm package":    {func(f *facts) { f.Arch, f.Format = "arm64", "rpm" }, dir, "1.0-1.aarch64.rpm", ""},
		"no package":        {func(f *facts) { f.Arch, f.Format = "amd64", "rpm" }, dir, "no rpm package", invalid},
		"no such directory": {nil, dir + "/x", "no such file", invalid},
	} {
		t.Run(name, func(t *testing.T) {
			f := remote.Facts{Arch: runtime.GOARCH, Systemd: 252, Format: "deb"}
			if c.change != nil {
				c.change(&f)
			}
			p, err := remote.Choose(f, c.packages)
			if model.CodeOf(err) != c.code || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("it is %v, want %s %q", err, c.code, c.want)
			}
			if err == nil && c.want != "" && !strings.HasSuffix(p.Package, c.want) {
				t.Errorf("it is %s, want %s", p.Package, c.want)
			}
		})
	}
}

func TestConnect_NamesTheNextStep(t *testing.T) {
	const unknownKey = "Host key verification failed."
	for name, c := range map[string]struct{ said, want string }{
		"an unknown host key": {unknownKey, "connect: Host key verification failed; log in once with ssh"},
		"a changed host key":  {"Host key for b has changed and you have requested it.\n" + unknownKey, "ssh-keygen -R"},
		"a refused key":       {"admin@b: Permission denied (publickey).", "--identity"},
		"too many keys":       {"Received disconnect: Too many authentication failures\nDisconnected", "--identity"},
		"an unknown host":     {"ssh: Could not resolve hostname b: Name or service not known", "check the machine's name"},
		"no sshd":             {"ssh: connect to host b port 22: Connection refused", "--port"},
		"a sudo password":     {"sudo: a password is required", "NOPASSWD"},
		"no sudo rights":      {"admin is not in the sudoers file.", "NOPASSWD"},
		"no sudo":             {"sh: 1: exec: sudo: not found", "install sudo"},
		"a warning of sudo":   {"sudo: unable to resolve host b\nsudo: a password is required", "NOPASSWD"},
		"a harmless denial":   {"bash: .bashrc: Permission denied\nsudo: a password is required", "NOPASSWD"},
		"something else":      {"This account is currently not available.", "check that ssh logs in"},
		"no message":          {"", "connect: no reason was given; check that ssh logs in"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			program := "#!/bin/sh\ncat >&2 <<'END'\n" + c.said + "\nEND\nexit 255\n"
			if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(program), 0o755); err != nil {
				t.Fatal(err)
			}
			t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
			_, err := remote.Connect(t.Context(), remote.Login{Host: "admin@b"}, func(string) {})
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("it is %v, want %q in it", err, c.want)
			}
		})
	}
}
