package cli_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

func TestHelp_HasNoLongList(t *testing.T) {
	tier.Require(t, tier.Full)
	for c := range cli.Commands() {
		_, out, _ := run(nil, append(strings.Fields(c.CommandPath())[1:], "--help")...)
		for section := range strings.SplitSeq(out, "\n\n") {
			title, _, _ := strings.Cut(section, "\n")
			isList := strings.HasPrefix(title, "Flags") || strings.HasPrefix(title, "Commands")
			if lines := strings.Count(section, "\n"); isList && lines > 20 {
				t.Errorf("%s has %d lines under %q; divide them by subject", c.CommandPath(), lines, title)
			}
		}
	}
}

func TestHelp_FitsOnAScreenAndNamesRealCommands(t *testing.T) {
	_, summary, _ := run(nil, "--help")
	_, all, _ := run(nil, "help", "all")
	lines := strings.Split(strings.TrimSpace(summary), "\n")
	if len(lines) > 24 {
		t.Errorf("it has %d lines", len(lines))
	}
	for _, line := range lines {
		if len(line) > 80 {
			t.Errorf("this line is too long: %s", line)
		}
		isCommand := strings.HasPrefix(line, "  ") && line != "  muster COMMAND"
		if isCommand && !strings.Contains(all, "\n  "+strings.Fields(line)[0]+" ") {
			t.Errorf("muster help all lacks %s", line)
		}
	}
	for c := range cli.Commands() {
		isTop := c.HasParent() && !c.Parent().HasParent() && c.IsAvailableCommand()
		if isTop && !strings.Contains(all, "\n  "+c.Name()+" ") {
			t.Errorf("muster help all lacks %s", c.Name())
		}
	}
}

func TestHelp_BeginsAsTheREADME(t *testing.T) {
	_, summary, _ := run(nil, "--help")
	rest := summary
	for _, want := range []string{
		"muster is the control plane of a small cloud",
		"\n  node ", "\n  instance ", "\n  service ", "\n  watch ", "\n  playground ", "\n  up ",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing or out of order:\n%s", want, summary)
		}
	}
}

func TestExec_NeedsNoDashes(t *testing.T) {
	for line, want := range map[string]string{
		"exec i-1 sh":                         ": sh",
		"exec i-1 ls -u x --help":             ": ls -u x --help",
		"--timeout 1m exec -iu www i-1 id -u": "www: id -u",
		"exec i-1 --user exec --tools exec":   "exec: exec",
		"exec i-1 -u www -- ls -- -u":         "www: ls -- -u",
	} {
		t.Run(line, func(t *testing.T) {
			lookup := execServer(t, func(s *session) {
				s.send(model.ExecStdout, s.request.User+": "+s.request.Line())
				for kind := model.ExecStdin; kind == model.ExecStdin; {
					kind, _ = s.next()
				}
				s.exit(model.ExecExited{})
			})
			server, _ := lookup("MUSTER_SERVER")
			if _, out, said := run(map[string]string{"MUSTER_SERVER": server}, strings.Fields(line)...); out != want {
				t.Errorf("it ran %q, want %q: %s", out, want, said)
			}
		})
	}
}

func TestForward_NamesTheRouteThatAProxyLacks(t *testing.T) {
	s := httptest.NewServer(http.NotFoundHandler())
	defer s.Close()
	api, err := client.New(client.Options{URL: s.URL})
	if err == nil {
		err = api.Forward(t.Context(), "i-1", 80, nil)
	}
	if err == nil || !strings.Contains(err.Error(), "/forward/") {
		t.Error(err)
	}
}

func TestErrors_AnUnknownArgumentMeansAnOlderServer(t *testing.T) {
	said := exit.FormatError(model.Errorf(model.Invalid, `Unknown argument "annotations" on field "Query.registrations".`))
	if !strings.Contains(said, "the server is too old") {
		t.Error(said)
	}
}
