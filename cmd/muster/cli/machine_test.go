package cli_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// A command that cannot succeed is refused before ssh is called.
func TestMachineAdd_RefusesFirst(t *testing.T) {
	dir := t.TempDir()
	program := []byte("#!/bin/sh\ntouch \"$0.called\"\nexit 1\n")
	if err := os.WriteFile(filepath.Join(dir, "ssh"), program, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for name, c := range map[string]struct {
		args, want string
		code       int
	}{
		"no host":                   {"", "takes at least one machine", exit.Usage},
		"only options":              {"-- -v", "takes at least one machine", exit.Usage},
		"a name for two":            {"a b --name c", "--name is for one machine", exit.Usage},
		"a name that is no name":    {"a --name $(x\ty)", "is not a name", exit.Usage},
		"no port":                   {"a -p 70000", "use 1 to 65535", exit.Usage},
		"no address":                {"a --host https://b", "is not a host", exit.Usage},
		"a server on loopback only": {"root@a", "name an address that they reach with --host", exit.Conflict},
	} {
		t.Run(name, func(t *testing.T) {
			args := append([]string{"machine", "add"}, strings.Split(c.args, " ")...)
			if c.args == "" {
				args = args[:2]
			}
			code, _, said := against(t, nil, args...)
			if code != c.code || !strings.Contains(said, c.want) {
				t.Errorf("it ended with %d and %q, want %d and %q", code, said, c.code, c.want)
			}
		})
	}
	if _, err := os.Stat(filepath.Join(dir, "ssh.called")); err == nil {
		t.Error("ssh was called")
	}
}

// The agent's advice names its own flag --id, which `machine add` does not have.
func TestMachineAdd_AdvisesItsOwnFlagForATakenName(t *testing.T) {
	tier.Require(t, tier.Full)
	const program = `#!/bin/sh
read -r script
printf '@muster %s\n' 'fact machine ` + runtime.GOARCH + `' 'fact systemd 252' 'fact server 192.0.2.1:9000' ready
cat >/dev/null
taken='word muster: the name b belongs to the node at 192.0.2.2: if not, give this machine another --id'
printf '@muster %s\n' 'step start the agent' "$taken" "$taken" failed
`
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(program), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	code, _, said := answers(t, map[string]string{
		"ReadServerInfo":  `{"serverInfo": {}}`,
		"CreateJoinToken": `{"createJoinToken": {"text": "secret", "joinToken": {"id": "t-1"}}}`,
		"RevokeJoinToken": `{"revokeJoinToken": {"joinToken": {"id": "t-1"}}}`,
	}, "machine", "add", "root@b", "--host", "192.0.2.1:9000")
	if code != exit.Failure || !strings.Contains(said, "start the agent: muster: the name b belongs to") ||
		!strings.HasSuffix(said, "give this machine another --name\n") || strings.Contains(said, "--id") {
		t.Errorf("it ended with %d and said %q", code, said)
	}
}
