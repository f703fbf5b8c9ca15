package crashlog_test

import (
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/text/crashlog"
)

func TestCrashes_AreToldByTheirErrors(t *testing.T) {
	for program, want := range map[string]string{
		"node":          `column "mailed" of relation "orders" does not exist`,
		"node-module":   "Error: Cannot find module 'left-out'",
		"python":        "RuntimeError: no database is configured",
		"gunicorn":      "KeyError: 'DATABASE_URL'",
		"gunicorn-halt": "KeyError: 'DATABASE_URL'",
		"java":          `NumberFormatException: For input string: "eighty"`,
		"go":            "invalid memory address or nil pointer dereference",
		"nginx":         `unknown directive "proxy_pas" in /app/nginx.conf:2`,
	} {
		t.Run(program, func(t *testing.T) {
			recorded, err := os.ReadFile("testdata/" + program + ".txt")
			if err != nil {
				t.Fatal(err)
			}
			once := string(recorded)
			for _, log := range []string{once, strings.Repeat(once, 3), strings.ReplaceAll(once, "\n", "\r\n")} {
				if got := crashlog.Cause(log); !strings.HasSuffix(got, want) || strings.Contains(got, " | ") {
					t.Errorf("cause = %q, want only the line with %q", got, want)
				}
				stored := strings.Join(crashlog.Excerpt(log, 20), "\n")
				if got := crashlog.Excerpt(stored, 5); len(got) > 5 || !strings.Contains(strings.Join(got, "\n"), want) {
					t.Errorf("excerpt = %q, want at most 5 lines with %q", got, want)
				}
			}
		})
	}
}

func TestCause_IsOtherwiseTheLastLines(t *testing.T) {
	for name, c := range map[string]struct{ log, want string }{
		"nothing":                {" \n", ""},
		"two starts of nginx":    {"03:20:31 [emerg] 15#15: bad\n03:20:33 [emerg] 20#20: bad\n", "03:20:33 [emerg] 20#20: bad"},
		"two starts of postgres": {"03:20:31.1 UTC [7] FATAL: bad\n03:20:33.2 UTC [9] FATAL: bad\n", "03:20:33.2 UTC [9] FATAL: bad"},
		"no error":               {"a\nb\nc\nd\n", "b | c | d"},
		"a trace without start":  {"  at a\n  at b\n", "at a | at b"},
		"an error long before":   {"Error: old\n1\n2\n3\n4\n5\n6\n  7\n", "5 | 6 | 7"},
		"an error without trace": {"reading a.conf\nerror: bad\n", "reading a.conf | error: bad"},
	} {
		if got := crashlog.Cause(c.log); got != c.want {
			t.Errorf("%s: cause = %q, want %q", name, got, c.want)
		}
	}
}
