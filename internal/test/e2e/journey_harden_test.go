package e2e_test

// hardenShop restricts the shop's web app, which keeps these settings through all later steps.
func (j *journey) hardenShop() {
	j.muster("deploy", j.shop.web, "--read-only", "--cap-drop", "ALL", "--no-new-privileges", "--wait")
	j.checkHardening()
}

// checkHardening checks that the shop's web app is restricted, and that the blog's app of the same name is not.
func (j *journey) checkHardening() {
	const probe = "cat /proc/self/status; touch /probe 2>&1; true"
	says(j.t, j.muster("exec", j.shop.web, "--tools", "--", "sh", "-c", probe),
		"CapBnd:\t0000000000000000", "NoNewPrivs:\t1", "Read-only file system")
	says(j.t, j.muster("exec", j.blog.web, "--tools", "--", "sh", "-c", probe), "NoNewPrivs:\t0")
}
