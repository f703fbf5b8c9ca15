package server_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

func deployInShop(name, settings string) string {
	if !strings.Contains(settings, "image:") {
		settings += ` image: "shop.web"`
	}
	return fmt.Sprintf(`deployApp(input: {project: "shop", name: %q, replicas: 0, port: 80, %s})`, name, settings)
}

// What reaches beyond a project is refused, also in a plan, with the grant that then permits it.
func TestDeployer_NeedsGrants(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newProjectCluster(t)
	_, text := w.read(deployer, "mutation", deployInShop("a", `image: "unknown"`))
	w.expectNothingHidden("an unknown image", text)
	w.grant("add", "host=zebra.internal") // covers no path while another project serves it
	for grant, settings := range map[string]string{
		"capability=SYS_ADMIN":    `capabilities: ["CHOWN", "cap_sys_admin"]`,
		"path=/srv/a":             `volumes: {hostPath: "/srv/a", path: "/a", readOnly: true}`,
		"path=/etc/localtime":     `volumes: {hostPath: "/etc/localtime", path: "/a"}`,
		"device=/dev/fuse":        `runtime: {devices: "/dev/fuse:/dev/null"}`,
		"system-images":           `image: "minimal", command: "x", runtime: {userNamespace: false}`,
		"deploy-url":              `deployUrl: "http://files.invalid/a", command: "x"`,
		"image=zebra.web":         `image: "zebra.web"`,
		"volume=zebra.data":       `volumes: {name: "zebra.data", path: "/a", readOnly: true}`,
		"volume=unused":           `volumes: {name: "unused", path: "/a"}`,
		"port=8001/udp":           `publish: {port: 8001, protocol: UDP}`,
		"port=7000-7001":          `runtime: {ports: {port: 7000, target: 80, count: 2}}`,
		"port=any":                `publish: {}`,
		"network=proxy":           `runtime: {networks: "external:Proxy"}`,
		"feed=zebra/web":          `registerWhenStable: {cluster: "zebra", protocol: "tcp", service: "web"}`,
		"host=shop.localhost":     `hosts: {host: "Shop.localhost"}`,
		"host=zebra.internal/pay": `hosts: {host: "zebra.internal/pay"}, acknowledge: "PATH_OPENED"`,
		"auth=zebra/web":          `hosts: {host: "shop.internal/a", forwardAuth: "http://web.zebra.internal:80/"}`,
	} {
		deploy := deployInShop(fmt.Sprint("a", w.next()), settings)
		w.refuses("muster key grant "+idOf(w.keys[deployer])+" "+grant+`"`, deploy)
		if code, text := w.read(deployer, "query", strings.Replace(deploy, "deployApp", "planApp", 1)); code != "FORBIDDEN" {
			t.Errorf("the plan that needs %s: %.300s", grant, text)
		}
		w.grant("add", grant)
		w.change(deployer, deploy)
		w.grant("remove", grant)
	}
	w.change(deployer, deployInShop("plain", `capabilities: "NET_RAW", hosts: {host: "shop.internal/api"},
		acknowledge: "PATH_OPENED",
		volumes: [{hostPath: "/etc/localtime", path: "/etc/localtime", readOnly: true}, {name: "shop.more", path: "/a"}]`))
	w.change(deployer, deployInShop("confined", `image: "minimal", command: "x"`))
	for _, secret := range []string{"zebra/token", "zebra/none", "main/zebra"} {
		w.refuses("use the secret", deployInShop("a", fmt.Sprintf(`runtime: {namedSecrets: {name: %q}}`, secret)))
		w.refuses("use the secret", fmt.Sprintf(`createJob(input: {job: {name: "a", project: "shop", image: "shop.web", secrets: %q}})`, secret))
	}
	w.refuses("name the app shop/a", `deployApp(input: {name: "a", image: "shop.web"})`)
	w.refuses("outside of it", `silenceAlerts(input: {duration: "1h"})`)
	w.refuses("has not made", `restoreVolume(input: {name: "shop.of-another-cluster"})`)
}

// These inputs name no privilege: only the resolved release has one.
func TestDeployer_InheritsNoPrivilege(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newProjectCluster(t)
	const privileged = `capabilities: "NET_ADMIN", volumes: {name: "shop.scripts", path: "/a", readOnly: true},
		runtime: {namedSecrets: {name: "token"}}`
	w.change(admin, `applyProject(input: {name: "shop", takeOver: true, acknowledge: "VOLUME_LEFT_BEHIND",
		apps: {app: {name: "vpn", replicas: 0, image: "shop.web", `+privileged+`}}})`)
	w.change(admin, `createJob(input: {job: {name: "dial", app: "shop/vpn"}})`)
	check(t, w.importImage(deployer, "shop.next", "next"))
	const retried = `deployApp(input: {project: "shop", name: "vpn", image: "shop.next", requestId: "r"})`
	for _, field := range []string{
		retried, retried,
		`deployApp(input: {project: "shop", name: "vpn", beforeBackup: "x"})`,
		`scaleApp(input: {id: "shop/vpn", replicas: 1})`,
		`launchOneOff(input: {id: "shop/vpn"})`,
		`createJob(input: {job: {name: "a", app: "shop/vpn", command: "x"}})`,
		`runJob(input: {name: "dial"})`,
		`setSecret(input: {name: "shop/token", generate: true})`,
		`importVolume(input: {name: "shop.scripts"})`,
		deployInShop("writer", `volumes: {name: "shop.scripts", path: "/a", shared: true}`),
	} {
		w.refuses("capability=NET_ADMIN", field)
	}
	w.change(deployer, `stopApp(input: {id: "shop/vpn"})`)
	w.change(admin, `deployApp(input: {project: "shop", name: "vpn", capabilities: [], volumes: []})`)
	w.refuses("capability=NET_ADMIN", `rollbackApp(input: {id: "shop/vpn", release: 1})`)
	w.refuses("capability=NET_ADMIN", `rollbackProject(input: {name: "shop", version: 2})`)
	w.change(deployer, retried)

	w.change(admin, `createJob(input: {job: {name: "dump", project: "shop", image: "shop.next", volumes: {hostPath: "/srv", path: "/a"}}})`)
	if err := w.importImage(deployer, "shop.next", "other"); err == nil || !strings.Contains(err.Error(), "path=/srv") {
		t.Errorf("replacing the image of a privileged job: %v", err)
	}
	w.change(admin, `deployApp(input: {project: "zebra", name: "web", runtime: {namedSecrets: {name: "shop/token"}}})`)
	w.refuses("outside of it", `setSecret(input: {name: "shop/token", generate: true})`)
}

func TestDeployer_Pulls(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w, content := newProjectCluster(t), new("1")
	host := w.serveImage(content)
	pull := fmt.Sprintf(`pullImage(input: {reference: "%s/base:1"})`, host)
	image := fmt.Sprintf(`image: "%s/base:1"`, host)
	w.change(deployer, pull)
	w.change(admin, `deployApp(input: {project: "zebra", name: "web", `+image+`})`)
	w.change(deployer, pull)
	*content = "2"
	w.refuses("image="+host+"/base:1", pull)
	w.grant("add", "image="+host+"/base:1")
	w.change(deployer, pull)

	w.change(admin, fmt.Sprintf(`loginRegistry(input: {host: %q, username: "u", password: "p"})`, host))
	w.refuses("registry="+host, pull)
	w.refuses("registry="+host, deployInShop("a", image))
	w.grant("add", "registry="+host)
	w.change(deployer, deployInShop("a", image))
}

func TestDeployer_KeysAndSessions(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newProjectCluster(t)
	for _, input := range []string{
		`role: DEPLOYER`, `role: OPERATOR, scope: {project: "shop"}`, `role: DEPLOYER, scope: {project: "Main"}`,
		`role: DEPLOYER, scope: {project: "a", nodes: "a1"}`, `role: DEPLOYER, scope: {project: "a", grants: "capability=FLY"}`,
		`role: DEPLOYER, scope: {project: "a", grants: "host=a b"}`, `role: VIEWER, scope: {grants: "port=1"}`,
	} {
		if a := w.ask(admin, `mutation { createAccessKey(input: {name: "a", `+input+`}) { text } }`); a.code != string(model.Invalid) {
			t.Errorf("%s: %s", input, a.body)
		}
	}
	w.keys[deployer] = w.key("DEPLOYER", `, scope: {project: "Shop"}`)
	_, code, _ := strings.Cut(w.must(deployer, `mutation { createSignIn(input: {}) { path } }`, "createSignIn", "path"), "#")
	w.keys["session"] = regexp.MustCompile(`muster_[\w-]+`).FindString(w.http(caller{}, "POST", "/sign-in", `{"code": "`+code+`"}`).body)
	w.grant("add", "path=/srv/")
	k, err := w.client("session").Whoami(t.Context())
	check(t, err)
	want := []string{"host=shop.internal", "path=/srv", "port=8001"}
	if k.Scope.Project != "shop" || !slices.Equal(k.Scope.Grants, want) || len(k.Scope.Warnings()) != 1 {
		t.Errorf("the session has %+v, want the grants %v and one warning", k.Scope, want)
	}
	conn, _ := w.open(w.fresh("session"))
	defer conn.Close()
	w.grant("remove", "path=/srv")
	if _, _, err := conn.ReadMessage(); !websocket.IsCloseError(err, 4403) {
		t.Errorf("a connection that had the grant: %v", err)
	}

	w.keys[deployer] = w.key("DEPLOYER", `, scope: {project: "new", grants: "image=shop.web"}`)
	const apply = `applyProject(input: {name: "new", close: %t, apps: {app: {name: "a", image: "shop.web"}}})`
	w.refuses("open to other projects", fmt.Sprintf(apply, false))
	w.refuses("muster project close new", `deployApp(input: {project: "new", name: "a", image: "shop.web"})`)
	w.change(deployer, fmt.Sprintf(apply, true))
}

// This server orders no certificates, so each public name is a condition.
func TestDeployer_HealthHasItsOwnConditions(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newProjectCluster(t)
	for _, project := range []string{"zebra", "shop"} {
		w.change(admin, fmt.Sprintf(`deployApp(input: {project: %q, name: "web", hosts: {host: "%[1]s.example"},
			acknowledge: "PATH_OPENED"})`, project))
		text := w.ask(deployer, `{ clusterHealth { problems { code summary } conditions { name reason } } }`).body
		w.expectNothingHidden("clusterHealth", text)
		if strings.Contains(text, `"name":"CERTIFICATE_FAILING"`) != (project == "shop") {
			t.Errorf("with a failing host of %s: %s", project, text)
		}
	}
}

func TestDeployer_RemovesOnlyItsVolume(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newProjectCluster(t)
	w.refuses("shop.NAME", `removeVolume(input: {name: "zebra"})`)
	w.change(deployer, `removeVolume(input: {name: "shop.old"})`)
	got := w.ask(admin, `{ node(id: "a1") { hostPaths volumes { name removing } } }`).body
	for _, want := range []string{`"shop.old","removing":true`, `"zebra","removing":false`, `"/zebra"`} {
		if !strings.Contains(got, want) {
			t.Errorf("the node lacks %s: %s", want, got)
		}
	}
	if a := w.ask(deployer, `{ project(name: "none") { name } }`); a.code != "FORBIDDEN" { // or down would succeed
		t.Errorf("another project: %s", a.body)
	}
}
