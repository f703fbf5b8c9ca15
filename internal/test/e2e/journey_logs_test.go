package e2e_test

import "strings"

// lookBack reads the error of the bad release, whose replica is gone, and repeats a deployment.
func (j *journey) lookBack() {
	log := j.muster("logs", j.blog.web, "--release", "2", "--since", "1h")
	if !strings.Contains(log, "DB is not set") || strings.Contains(log, "serving") {
		j.t.Errorf("the log of the failed release is:\n%s", log)
	}
	says(j.t, j.muster("deploy", j.shop.web, "--image", "guestbook"), "is unchanged", "address: ", ":"+j.shop.webPort)
	says(j.t, j.muster("image", "prune", "--all"), "removed 0 images")
}
