package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// An ADMIN makes the key of a project in the console. With it, every page works and none shows another project.
func TestConsole_Deployer(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	site := &appSite{newHostServerFor(t, 1, "--default-registry", "none")}
	site.startLight()
	site.joined()
	c, b := withConsole(site), newBrowser(t)
	layout, _ := ocitest.Layout(t, ocitest.Image{
		Config: map[string]any{"Cmd": []string{"/run"}},
		Layers: [][]byte{ocitest.Layer(t, ocitest.File("run", ""))},
	})
	for _, project := range []string{"shop", "zebra"} {
		c.mustCLI("image", "import", project+".web", layout)
		c.mustCLI("deploy", project+"/web", "--image", project+".web", "--replicas", "0", "--port", "80", "--host", project+".internal")
	}
	b.do(chromedp.Navigate(c.link()))
	b.press("Access", "Create a key")
	b.fill("Name", "ci")
	b.do(chromedp.KeyEvent("\tD")) // the role
	b.fill("Project", "shop")
	b.press("Create")
	b.shows(".modal", "shown only once")
	key := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(key, []byte(b.text(".modal code")), 0o600))
	b.press("Close", "Grants of ci")
	b.fill("Grants", "path=/srv")
	b.press("Save")
	b.shows(".modal", "Warning", "path=/srv")

	out, _ := c.cli("key", "grant", "ci", "host=zebra.internal/shop")
	says(t, out, "belongs to zebra/web")
	b = newBrowser(t)
	b.do(chromedp.Navigate(c.link("--key-file", key)))
	b.shows(".account", "only shop")
	for route, text := range map[string]string{
		"": "shop", "projects": "shop", "projects/shop": "web", "apps": "shop/web", "hosts": "shop.internal",
		"images": "shop.web", "changes": "shop/web", "nodes/light1": "light1", "instances": "Instances",
		"data": "Create volume", "secrets": "Add secret", "jobs": "Create job", "alerts": "does not see targets",
		"services": "shop/web", "groups/app%2Fshop%2Fweb": "Replicas",
	} {
		b.visit(route)
		b.shows("main", text)
		b.lacks("main .error")
		for _, hidden := range []string{
			"zebra", "Cordon", "Launch an instance", "Register a service", "Upload certificate", "Add login",
		} {
			if strings.Contains(b.text("main"), hidden) {
				t.Errorf("the page %q shows %q", route, hidden)
			}
		}
	}
	b.press("Apps", "shop/web", "More actions")
	b.confirm("Remove shop/web", "shop/web", "Remove")
	b.shows("main", "does not exist, or no longer")
	if refused := c.mustCLI("audit", "--refused"); strings.Contains(refused, "FORBIDDEN") {
		t.Errorf("the console has sent what the key may not:\n%s", refused)
	}
}
