package build_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// needed are the programs of this machine that setup.sh runs. All others are replaced.
const needed = "bash cat dirname env grep head mkdir sed sort tail"

// fakes are the programs that the test replaces. apt-get writes its arguments to the file calls.
var fakes = map[string]string{
	"go":         `[ "$1" = env ] && echo auto || echo "go version go$GO linux/amd64"`,
	"dpkg-query": `case "$*" in *" curl") exit 1;; *) printf installed;; esac`,
	"id":         `echo "$ID"`,
	"node":       `[ -n "$NODE" ] && echo "v$NODE"`,
	"npm":        ``,
	"apt-get": `echo "$*" >>calls; [ "$1" = update ] && exit
echo "dlstatus:1:50.0000:Retrieving" >&3; echo "Reading package lists..."
[ -z "$BROKEN" ] || { echo "E: Unable to locate package curl" >&2; exit 100; }`,
}

// onTerminal is a variable for setUp that runs the script on a terminal.
const onTerminal = "TERM=dumb"

// notDebian is a variable for setUp that removes Debian's package tools. The name of another tool follows it.
const notDebian = "PACKAGE_TOOL="

// setUp runs setup.sh in a copy of what it needs, on a Debian machine without curl.
func setUp(t *testing.T, what string, env string) (said, calls string, err error) {
	t.Helper()
	dir, bin := t.TempDir(), t.TempDir()
	for name := range strings.FieldsSeq(needed) {
		path, err := exec.LookPath(name)
		if err == nil {
			err = os.Symlink(path, filepath.Join(bin, name))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	tool, isOther := strings.CutPrefix(env, notDebian)
	if isOther {
		write(t, filepath.Join(bin, tool), "")
	}
	for name, text := range fakes {
		if isOther && (name == "apt-get" || name == "dpkg-query") {
			continue
		}
		write(t, filepath.Join(bin, name), "#!/usr/bin/env bash\n"+text+"\n")
	}
	for from, to := range map[string]string{
		"setup.sh": "internal/build/setup.sh", "conda.sh": "internal/build/conda.sh", "../../go.mod": "go.mod",
	} {
		text, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, to), string(text))
	}
	args := []string{"bash", filepath.Join(dir, "internal/build/setup.sh"), what}
	if env == onTerminal {
		args = []string{"script", "--quiet", "--return", "--command", strings.Join(args, " "), filepath.Join(dir, "typescript")}
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = []string{"PATH=" + bin, "HOME=" + dir, "GO=1.99.0", "NODE=26.0.0", "ID=0", "BROKEN=", env}
	out, err := cmd.CombinedOutput()
	called, _ := os.ReadFile(filepath.Join(dir, "calls")) // missing if nothing was called
	return string(out), string(called), err
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}

func TestSetup(t *testing.T) {
	missing := "curl"
	for name, c := range map[string]struct {
		what  string
		env   string
		fails bool
		says  []string
		calls string // the packages that are installed
	}{
		"run needs nothing":   {what: "run", env: "NODE="},
		"test needs packages": {what: "quick", says: []string{"installing 1 Debian packages"}, calls: missing},
		"no Node.js":          {what: "generate", env: "NODE=", fails: true, says: []string{"need Node.js 26 or later"}},
		"an old Node.js":      {what: "full", env: "NODE=24.9.0", fails: true, says: []string{"need Node.js 26 or later"}},
		"full needs packages": {what: "full", calls: missing},
		"a user is told":      {what: "quick", env: "ID=1000", says: []string{"sudo apt-get update", "-recommends " + missing}},
		"gate omits nothing":  {what: "gate", env: "ID=1000", fails: true, says: []string{"sudo apt-get update"}},
		"an old Go":           {what: "quick", env: "GO=1.19.8", fails: true, says: []string{"is Go 1.19.8", "https://go.dev/dl/"}},
		"Go gets a newer one": {what: "run", env: "GO=1.24.4"},
		"another distribution": {
			what: "run", env: notDebian + "emerge", fails: true,
			says: []string{"install your distribution's packages for these of Debian: gcc", "without a C compiler"},
		},
		"Fedora": {
			what: "run", env: notDebian + "dnf", fails: true,
			says: []string{"sudo dnf install gcc glibc-devel systemd-container busybox "},
		},
		"Arch": {
			what: "run", env: notDebian + "pacman", fails: true,
			says: []string{"sudo pacman -S --needed gcc glibc systemd busybox "},
		},
		"packages fail": {
			what: "quick", env: "BROKEN=1", fails: true, calls: missing,
			says: []string{"E: Unable to locate package curl\n", "all output is in bin/setup.log\n"},
		},
		"a terminal": {
			what: "quick", env: onTerminal, calls: missing,
			says: []string{"\r\x1b[Ksetup: 50 % downloaded\r\x1b[Ksetup: installed in "},
		},
	} {
		t.Run(name, func(t *testing.T) {
			said, calls, err := setUp(t, c.what, c.env)
			if (err != nil) != c.fails {
				t.Errorf("it ends with %v", err)
			}
			for _, text := range c.says {
				if !strings.Contains(said, text) {
					t.Errorf("it does not say %q", text)
				}
			}
			if c.calls == "" && calls != "" || !strings.HasSuffix(calls, c.calls+"\n") && c.calls != "" {
				t.Errorf("it does not install %q", c.calls)
			}
			if strings.Contains(said, "Reading package lists") {
				t.Error("it shows the output of apt-get")
			}
			if t.Failed() {
				t.Logf("%s\n%s", calls, said)
			}
		})
	}
}
