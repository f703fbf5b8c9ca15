package e2e_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func (c *cloud) teamKey(project string) string {
	return regexp.MustCompile(`muster_\S+`).FindString(c.muster("key", "create", project, "--project", project))
}

// as runs a command with a key, and returns its output.
func (c *cloud) as(key string, args ...string) (string, error) {
	command := c.inside(append([]string{"muster"}, args...)...)
	command.Env = append(os.Environ(), "MUSTER_KEY="+key)
	said, err := command.CombinedOutput()
	return string(said), err
}

// TestTeams gives two teams a db each, with their keys alone.
func TestTeams(t *testing.T) {
	c := newCloud(t)
	keys := map[string]string{"red": c.teamKey("red"), "blue": c.teamKey("blue")}
	must := func(team string, args ...string) string {
		t.Helper()
		said, err := c.as(keys[team], args...)
		if err != nil {
			t.Fatalf("%s: %q: %v: %s", team, args, err, said)
		}
		return said
	}
	for team := range keys {
		for range 2 {
			must(team, "instance", "launch", "--type", "NANO", "--name", "db", "--if-missing", "--wait",
				"--volume", team+".rows:/data", "--", "sh", "-c", "echo of "+team+" | tee /data/index.html; httpd -f -h /data")
		}
		must(team, "service", "register", "web", "--instance", "db", "--port", "80", "--check", "kind=tcp,interval=1s",
			"--register", "cluster="+team+",protocol=http", "--wait")
	}

	fetch := func(team, host string) string {
		said, _ := c.as(keys[team], "instance", "launch", "--type", "NANO", "--ephemeral", "--attach", "--",
			"timeout", "3", "wget", "-qO-", "http://"+host)
		return said
	}
	says(t, fetch("red", "db"), "of red")
	says(t, fetch("blue", "db"), "of blue")
	says(t, must("red", "logs", "db"), "of red")
	says(t, must("blue", "exec", "db", "--", "cat", "/data/index.html"), "of blue")
	says(t, c.muster("logs", "blue/db"), "of blue")
	says(t, c.muster("instance", "list"), "red/db")
	c.until("both teams have an entry", func() bool {
		entries := c.muster("registration", "query")
		return strings.Contains(entries, "red") && strings.Contains(entries, "blue")
	})
	address := c.show("blue/db").Addr
	if said := fetch("red", address) + must("red", "instance", "list"); strings.Contains(said, "blue") {
		t.Errorf("red has reached blue: %s", said)
	}
	if said, err := c.try("instance", "terminate", "db"); err == nil {
		t.Errorf("the bare name of an operator has found a team's instance: %s", said)
	}

	for team := range keys {
		must(team, "service", "maintenance", "web", "--for", "1h")
		must(team, "instance", "terminate", "db", "--wait")
	}
}
