package e2e_test

import (
	"os"
	"regexp"
	"strings"
)

// deployWithProjectKey updates the shop as its pipeline would, with a key that reaches neither the blog nor a node.
func (j *journey) deployWithProjectKey() {
	key := regexp.MustCompile(`muster_\S+`).FindString(j.muster("key", "create", "ci", "--project", "shop"))
	defer j.t.Setenv("MUSTER_KEY", os.Getenv("MUSTER_KEY")) // for the checks after the step
	j.t.Setenv("MUSTER_KEY", key)
	j.shop.version = "2"
	j.muster("deploy", j.shop.web, "--env", "VERSION=2", "--wait")
	says(j.t, j.muster("logs", j.shop.web), "serving shop")
	says(j.t, j.muster("exec", j.shop.db, "--", "pg_isready", "-h", "127.0.0.1"), "accepting connections")
	if apps := j.muster("app", "list"); strings.Contains(apps, "blog") {
		j.t.Errorf("the shop's key lists the blog:\n%s", apps)
	}
	j.refused("is for the project shop", "deploy", j.blog.web, "--env", "VERSION=2")
	j.refused("path=/etc", "deploy", j.shop.web, "--volume", "/etc:/node")
}
