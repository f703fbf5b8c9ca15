package e2e_test

import (
	"os"
	"regexp"
	"strings"
)

// deployWithProjectKey updates the shop as its pipeline would, with a key that reaches neither the blog nor a node.
func (j *journey) deployWithProjectKey() {
	file := j.t.TempDir() + "/ci.key"
	key := regexp.MustCompile(`muster_\S+`).FindString(j.muster("key", "create", "ci", "--project", "shop"))
	check(j.t, os.WriteFile(file, []byte(key), 0o600))
	ci := "--key-file=" + file
	j.shop.version = "2"
	j.muster(ci, "deploy", j.shop.web, "--env", "VERSION=2", "--wait")
	says(j.t, j.muster(ci, "logs", j.shop.web), "serving shop")
	says(j.t, j.muster(ci, "exec", j.shop.db, "--", "pg_isready", "-h", "127.0.0.1"), "accepting connections")
	if apps := j.muster(ci, "app", "list"); strings.Contains(apps, "blog") {
		j.t.Errorf("the shop's key lists the blog:\n%s", apps)
	}
	j.refused("is for the project shop", ci, "deploy", j.blog.web, "--env", "VERSION=2")
	j.refused("path=/etc", ci, "deploy", j.shop.web, "--volume", "/etc:/node")
}
