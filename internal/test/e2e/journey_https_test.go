package e2e_test

import "strings"

// nameShop gives the shop a host, although the blog has port 80 of both machines.
func (j *journey) nameShop() {
	const url = "https://shop.internal/"
	j.muster("deploy", j.shop.web, "--host", "shop.internal")
	says(j.t, j.muster("why", url), "has the forwarded port 80")
	j.muster("app", "stop", j.blog.web, "--wait")
	root := j.muster("cert", "root")
	for _, m := range []*machine{j.first, j.second} {
		until(j.t, m.name+" answers for the shop", func() bool {
			page, _ := visitHTTPS(transportToIngress(j.net, laptop, m.number, root), url)
			return strings.HasPrefix(page, "200 shop "+j.shop.version)
		})
	}
	j.guardShop(root)
	j.nameAnInstance(root)
	j.muster("app", "start", j.blog.web)
	until(j.t, "the blog is told how to get its port", func() bool {
		why, _ := j.try("why", j.blog.web)
		return strings.Contains(why, "ingress=off")
	})
	j.muster("deploy", j.shop.web, "--remove-host", "shop.internal")
}

// guardShop puts a path of the shop behind an authentication that is not deployed yet, and limits its rate.
func (j *journey) guardShop(root string) {
	guard := []string{"deploy", j.shop.web, "--host", "shop.internal/admin,forward-auth=http://sso:9091/check"}
	j.refused("is also forwarded, without the forward-auth", guard...)
	j.muster(append(guard, "--acknowledge", "PATH_OPENED")...)
	says(j.t, j.muster("why", "https://shop.internal/admin"), "sso, which does not exist")
	awaitStatus := func(status string) {
		until(j.t, "/ADMIN answers "+status, func() bool {
			page, _ := visitHTTPS(transportToIngress(j.net, laptop, j.first.number, root), "https://shop.internal/ADMIN")
			return strings.HasPrefix(page, status)
		})
	}
	awaitStatus("503")
	j.muster("deploy", j.shop.web, "--host", "shop.internal/admin,rate-limit=1/h")
	awaitStatus("429")
	j.muster("deploy", j.shop.web, "--remove-host", "shop.internal/admin", "--acknowledge", "PATH_OPENED")
}

// nameAnInstance serves an instance on one machine through the ingress of the other.
func (j *journey) nameAnInstance(root string) {
	says(j.t, j.muster("instance", "launch", "--type", "NANO", "--name", "notes", "--node", j.second.name, "--wait",
		"--host", "notes.internal,port=80", "--", "httpd", "-f", "-h", "/etc"), "address: https://notes.internal")
	until(j.t, "the instance answers", func() bool {
		page, _ := visitHTTPS(transportToIngress(j.net, laptop, j.first.number, root), "https://notes.internal/passwd")
		return strings.HasPrefix(page, "200 root:")
	})
	j.muster("instance", "terminate", "notes", "--wait")
}
