package e2e_test

import (
	"fmt"
	"strings"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/model"
)

// restartInConsole restarts the shop's web app in a browser. The blog has an app of the same name.
func (j *journey) restartInConsole() {
	tunnel := openTunnel(j.t, transportIn(fmt.Sprintf("/proc/%d/ns/net", j.first.PID())))
	_, code, found := strings.Cut(j.muster("console"), ":9000/#")
	if !found {
		j.t.Fatal("muster console prints no link")
	}
	shop, blog := j.replicas(j.shop.web)[0], j.replicas(j.blog.web)[0]

	b := newBrowser(j.t)
	b.do(chromedp.Navigate(tunnel.url + "/#" + strings.Fields(code)[0]))
	b.press("Services")
	b.shows(".groups tr:has(.uptime-bar)", "shop/web", "blog/web")
	b.press("Projects")
	b.shows(".project-card", "shop", "blog")
	b.press("shop")
	b.shows(`[data-box="app web"]`, "2/2 ready")
	b.shoot("journey-project")
	b.press("web")
	b.confirm("Restart shop/web", "web-1", "Restart")
	until(j.t, "the shop has a new replica", func() bool { return j.replicas(j.shop.web)[0].ID != shop.ID })
	j.awaitApp(j.shop.web, model.AppRunning)
	if j.replicas(j.blog.web)[0].ID != blog.ID {
		j.t.Error("the blog was restarted too")
	}
	j.checkSecret()
}
