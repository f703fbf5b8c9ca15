package stack_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

func hosted(service, hosts string) string {
	return fmt.Sprintf("  %s: {image: stand-in, x-muster: {hosts: [%s]}}\n", service, hosts)
}

func labelled(service string, labels ...string) string {
	return fmt.Sprintf("  %s: {image: stand-in, labels: [traefik.enable=true, 'traefik.http.%s']}\n", service,
		strings.Join(labels, "', 'traefik.http."))
}

func TestUp_KeepsRestrictions(t *testing.T) {
	const (
		hash    = "$2y$05$v2BNILRiq/hlUbEzYrcql.lYMcLgYF2zliDNBL8JdHHP.gp1OQJkS"
		root    = "routers.w.rule=Host(`SITE`)"
		hook    = "routers.k.rule=Host(`SITE`) && PathPrefix(`/hook`)"
		login   = "middlewares.login.basicauth.users=ann:$HASH"
		forward = "middlewares.sso.forwardauth.address=http://sso/"
		rate    = "middlewares.rate.ratelimit.average=2"
		onRoot  = "routers.w.middlewares="
		onHook  = "routers.k.middlewares="
		locked  = "{host: SITE, logins: ['ann:$HASH']}"
		admin   = "{host: SITE/admin, logins: ['ann:$HASH']}"
		office  = "{host: SITE, allow_from: [10.0.0.0/8]}"
		guarded = "{host: SITE, forward_auth: 'http://sso/'}"
		sso     = "  sso: {image: stand-in}\n"
		traefik = "  edge: {image: traefik, command: --providers.docker --entrypoints.web.http.middlewares=login}\n"
		back    = "project rollback PROJECT --to 1"
		show    = "app show PROJECT/web"
	)
	type step struct {
		services string // empty: the file stays
		command  string
		code     int
		prints   string // separated by |
	}
	cases := map[string][]step{
		"withheld-root": {
			{labelled("web", root, onRoot+"login,geo@file", login), "up", exit.OK, "SITE is not served"},
			{"", "why https://SITE/", exit.OK, "geo@file|not deploy APP"},
			{"", "deploy PROJECT/web --host SITE", exit.OK, ""},
			{"", show, exit.OK, "logins=ann|cannot translate geo@file"},
			{"", "deploy other --image stand-in --host SITE", exit.Conflict, "deploy PROJECT/web --remove-host SITE"},
			{"", "deploy PROJECT/web --remove-host SITE", exit.OK, ""},
			{"", "deploy other --image stand-in --host SITE", exit.Conflict, "SITE loses its login"},
			{"", "deploy other --image stand-in --host SITE,public", exit.OK, ""},
			{"", "up", exit.OK, "SITE is not served"},
		},
		"up-without-the-new-service-of-a-domain": {
			{hosted("web", "SITE, "+admin), "up", exit.OK, ""},
			{hosted("web", "") + hosted("proxy", "SITE, "+admin), "up web", exit.Conflict, "run muster up for all services"},
			{"", show, exit.OK, "SITE/admin|logins=ann"},
			{hosted("site", "") + hosted("proxy", "SITE, "+admin), "up site --prune", exit.Conflict, "the file moves SITE"},
			{"", show, exit.OK, "SITE/admin|logins=ann"},
		},
		"withheld-path": {
			{labelled("web", root, strings.Replace(hook, "/hook", "/hook/", 1), onHook+"geo@file"), "up", exit.OK, ""},
			{labelled("web", root), "up", exit.Conflict, "SITE/hook is no longer withheld"},
			{"", "down", exit.OK, ""},
			{"", "up", exit.Conflict, "SITE/hook is no longer withheld"},
		},
		"rollback-of-a-renaming": {
			{hosted("web", "SITE"), "up", exit.OK, ""},
			{hosted("site", "SITE, "+admin), "up --prune", exit.OK, ""},
			{"", back, exit.OK, ""},
			{"", show, exit.OK, "SITE/admin|logins=ann"},
		},
		"rollback-below-a-login": {
			{hosted("web", "SITE, SITE/admin"), "up", exit.OK, ""},
			{hosted("web", locked), "up", exit.OK, ""},
			{"", back, exit.OK, ""},
			{"", "up --plan", exit.OK, "- host: SITE/admin (login for ann)"},
		},
		"rollback-to-a-wildcard": {
			{hosted("web", "'*.PROJECT.internal'"), "up", exit.OK, ""},
			{hosted("web", locked), "up", exit.OK, ""},
			{"", back, exit.Conflict, "becomes public|PATH_OPENED"},
			{"", back + " --acknowledge PATH_OPENED", exit.OK, ""},
		},
		"renaming": {
			{hosted("web", "SITE"), "up --host web=SITE/admin,logins=users", exit.OK, ""},
			{hosted("site", "SITE"), "up --plan", exit.OK, "SITE still leads to PROJECT/web"},
			{"", "up --prune --plan", exit.OK, "serves SITE and SITE/admin|not becomes public"},
			{"", "up --prune --host site=SITE/admin --plan", exit.OK, "not PATH_OPENED"},
			{"", "down", exit.OK, ""},
			{"", "up", exit.Conflict, "PATH_OPENED"},
			{"", "up --host site=SITE/admin,logins=users", exit.OK, "not forgotten"},
			{"", "up --remove-host site=SITE/admin", exit.Conflict, "PATH_OPENED"},
			{"", "up --remove-host site=SITE/admin --acknowledge PATH_OPENED", exit.OK, ""},
		},
		"half-renamed-router": {
			{labelled("web", root, onRoot+"login", login), "up", exit.OK, ""},
			{labelled("web", "routers.x.rule=Host(`SITE`)", onRoot+"login", login), "up --yes", exit.Conflict, "loses its login"},
			{"", "up --acknowledge PATH_OPENED", exit.OK, ""},
			{"", "up", exit.OK, "no changes"},
		},
		"entry-point": {
			{labelled("web", root, login) + traefik, "up -f compose.yaml -f reset.yaml", exit.OK, ""},
			{labelled("web", root, login), "up --yes", exit.Conflict, "SITE loses its login"},
		},
		"waiver": {
			{
				labelled("web", root, onRoot+"login,geo@file", login, hook, onHook+"rate", rate),
				"up --host web=SITE,waive=geo@file", exit.OK, "not is not served|not confirm with",
			},
			{labelled("web", root, onRoot+"login,geo@file", login), "up", exit.OK, "- host: SITE/hook"},
			{labelled("site", root, onRoot+"login,geo@file", login), "up --prune", exit.OK, "is served although"},
			{"", "up", exit.OK, "no changes|not is not served"},
		},
		"rollback-of-authentication": {
			{hosted("web", locked), "up", exit.OK, ""},
			{hosted("web", guarded) + sso, "up", exit.OK, ""},
			{"", back, exit.OK, ""},
			{"", show, exit.OK, "logins=ann|not forward-auth"},
		},
		"pruned-authentication": {
			{hosted("web", guarded) + sso, "up", exit.OK, ""},
			{hosted("web", guarded), "up --prune --yes", exit.Conflict, "AUTH_APP_MISSING"},
			{"", "up --prune --acknowledge AUTH_APP_MISSING", exit.OK, ""},
			{"", "why", exit.OK, "SITE answers 503"},
			{"", "up", exit.OK, ""},
		},
		"new-path": {
			{hosted("web", locked), "up", exit.OK, ""},
			{"", "up --host web=SITE/a,rate-limit=10/1m", exit.Conflict, "SITE/a loses its login"},
			{"", "up --host web=SITE/a,logins=none", exit.Conflict, "SITE/a loses its login"},
			{"", "up --host web=SITE/a,public", exit.OK, "not loses"},
			{"", "deploy PROJECT/web --host SITE/b", exit.Conflict, "SITE/b loses its login"},
			{"", "deploy PROJECT/web --host SITE/c --acknowledge PATH_OPENED,PORT_PUBLIC,FEED_PRIVATE", exit.OK, "not loses"},
		},
		"public-path": {
			{hosted("web", "SITE") + hosted("files", "SITE/media, SITE/a/b"), "up", exit.OK, "not is public"},
			{"", "up --host web=SITE,logins=users", exit.Conflict, "SITE/a/b is public|--host files=SITE/media,logins=FILE"},
			{"", "up --host web=SITE,logins=users --acknowledge PATH_OPENED", exit.OK, ""},
			{"", "up", exit.OK, "no changes|not is public"},
			{"", "why PROJECT/files", exit.OK, "SITE/media is public, without the login of SITE"},
			{"", "why https://SITE/", exit.OK, "SITE/a/b is public|SITE/media is public"},
			{"", "up --host files=SITE/media,logins=users", exit.OK, "not is public"},
			{hosted("web", "SITE") + hosted("files", "{host: SITE/a/b, public: true}"), "up", exit.OK, "not is public"},
			{"", "why PROJECT/files", exit.OK, "not is public"},
			{"", "why https://SITE/a/b", exit.OK, "SITE/a/b is public|not media is public"},
		},
		"public-path-of-an-app": {
			{hosted("web", "SITE") + hosted("files", "SITE/media"), "up", exit.OK, ""},
			{"", "deploy PROJECT/web --host SITE/admin,logins=users", exit.OK, "not is public"},
			{
				"", "deploy PROJECT/web --host SITE,allow-from=10.0.0.0/8", exit.Conflict,
				"without the allowed networks of SITE|--host files=SITE/media,allow-from=NETWORK",
			},
		},
		"public-path-by-flag": {
			{hosted("web", "SITE") + hosted("files", ""), "up --host files=SITE/media", exit.OK, ""},
			{hosted("web", guarded) + hosted("files", "") + sso, "up", exit.Conflict, "without the forward authentication of SITE"},
			{"", "up --host files=SITE/media,public", exit.OK, "not is public"},
		},
		"second-name": {
			{hosted("web", locked), "up", exit.OK, ""},
			{"", "up --yes --host web=a.SITE", exit.Conflict, "a.SITE makes pages of SITE public, without its login"},
			{"", "up --host web=a.SITE,port=80", exit.Conflict, "PATH_OPENED"},
			{"", "up --host web=a.SITE,redirect-to=SITE --host web=b.SITE,port=81", exit.OK, "not makes pages"},
			{"", "up --host web=a.SITE,redirect-to=none", exit.Conflict, "PATH_OPENED"},
			{"", "up --host web=c.SITE,public", exit.OK, "not makes pages"},
			{"", "up --host web=d.SITE", exit.OK, "not makes pages"},
		},
		"second-name-of-a-path": {
			{hosted("web", "SITE, "+admin), "up", exit.OK, ""},
			{hosted("web", "SITE, a.SITE, "+admin), "up", exit.Conflict, "--host web=a.SITE/admin,logins=FILE"},
			{"", "up --host web=a.SITE/admin,logins=users --host web=b.SITE/hook", exit.OK, "not makes pages"},
		},
		"other-name": {
			{hosted("web", "a.SITE"), "up", exit.OK, ""},
			{hosted("web", ""), "up", exit.OK, ""},
			{"", "up --host web=SITE,logins=users", exit.OK, ""},
			{"", back, exit.Conflict, "a.SITE makes pages of SITE public"},
			{"", "up --remove-host web=SITE --host web=b.SITE", exit.Conflict, "PATH_OPENED"},
			{"", "deploy PROJECT/web --remove-host SITE --host b.SITE", exit.Conflict, "makes pages of SITE public"},
		},
		"networks": {
			{hosted("web", "{host: SITE, allow_from: [192.0.2.1]}"), "up", exit.OK, ""},
			{hosted("web", locked), "up", exit.Conflict, "loses its allowed networks|not becomes public"},
		},
		"unquoted": {
			{hosted("web", "{host: SITE, headers: [X-A: b, 'X-C: d']}"), "up --plan -o json", exit.OK, "X-A: b|X-C: d"},
			{hosted("web", "{host: SITE, headers: {Age: 1, Server: }}"), "up --plan -o json", exit.OK, `Age: 1|Server:\"`},
			{hosted("web", "{host: SITE, headers: {Age: [1]}}"), "up", exit.Usage, "list of texts"},
			{hosted("web", "{host: SITE, forward_auth: }"), "up", exit.Usage, "forward_auth is empty"},
		},
		"wider-networks": {
			{hosted("web", office+", {host: SITE/a, allow_from: [10.1.0.0/16]}, {host: SITE/b, allow_from: [10.0.0.0/7]}"), "up", exit.OK, ""},
			{hosted("web", office), "up", exit.Conflict, "SITE/a loses its allowed networks and admits 10.0.0.0/8|not SITE/b loses"},
			{hosted("web", office+", {host: SITE/a, allow_from: [0.0.0.0/0]}"), "up", exit.Conflict, "admits 0.0.0.0/0"},
			{hosted("web", office+", {host: SITE/a, allow_from: [10.1.0.0/16, 192.0.2.1]}"), "up", exit.OK, "not loses"},
		},
		"edited-while-down": {
			{hosted("web", locked+", SITE/hook"), "up", exit.OK, ""},
			{"", "down", exit.OK, ""},
			{hosted("web", "SITE, SITE/hook"), "up --yes", exit.Conflict, "SITE loses its login|not hook loses"},
			{hosted("site", "SITE"), "up --yes", exit.Conflict, "SITE loses its login"},
			{hosted("web", locked+", SITE/hook"), "up", exit.OK, "not loses"},
		},
		"down-with-volumes": {
			{hosted("web", "SITE, SITE/hook"), "up --host web=SITE,logins=users", exit.OK, ""},
			{"", "down --volumes", exit.OK, "is forgotten"},
			{"", "up --yes", exit.Conflict, "SITE loses its login|not hook loses"},
			{sso, "up", exit.OK, ""},
			{"", "down --volumes", exit.OK, ""},
			{hosted("site", "SITE"), "up --yes", exit.Conflict, "SITE loses its login"},
			{"", "up --acknowledge PATH_OPENED", exit.OK, ""},
			{"", "down --volumes", exit.OK, ""},
			{"", "up", exit.OK, "not loses"},
		},
		"rate-limit": {
			{labelled("web", root, onRoot+"sso", forward, hook, onHook+"rate", rate) + sso, "up", exit.OK, "not is not served"},
			{labelled("web", root, onRoot+"sso", forward), "up --prune", exit.Conflict, "lacks the service|not waive="},
		},
		"final-slash": {
			{labelled("web", root, hook, onHook+"login", login), "up", exit.OK, "write /hook/"},
			{"", show, exit.OK, "it answers 403"},
			{labelled("web", root, strings.Replace(hook, "/hook", "/hook/", 1), onHook+"login", login), "up", exit.OK, "not is not served"},
		},
		"typo": {
			{labelled("web", root), "up", exit.OK, ""},
			{labelled("web", strings.TrimSuffix(root, ")")), "up --yes", exit.Conflict, "HOST_RULE_INVALID"},
			{"", "up --remove-host web=SITE", exit.OK, ""},
		},
	}
	shared := newCluster(t, 1)
	for name, steps := range cases {
		t.Run(name, func(t *testing.T) {
			c := &cluster{t, shared.env}
			c.enter(name, "-- reset.yaml --\nservices: {edge: !reset null}\n-- users --\nann:"+hash)
			expand := strings.NewReplacer("SITE", "www."+name+".internal", "PROJECT", name,
				"$HASH", strings.ReplaceAll(hash, "$", "$$")).Replace
			for _, s := range steps {
				if s.services != "" {
					c.write("compose.yaml", "services:\n"+expand(s.services))
				}
				if s.command == back {
					c.until(func() bool { return !strings.Contains(c.muster(exit.OK, "app list"), "REMOVING") })
				}
				if s.command == "why" { // the server reuses a recent survey
					c.until(func() bool { return strings.Contains(c.muster(exit.OK, "why"), name+"/web") })
				}
				c.muster(s.code, expand(s.command), strings.Split(expand(s.prints), "|")...)
			}
		})
	}
	in := model.ComposeInput{Name: "pasted", File: "services:\n" + hosted("web", "{host: a.internal, allow_from: [192.0.2.1]}")}
	shared.send(applyCompose, in, "version:1")
	in.File = "services:\n" + hosted("web", "a.internal")
	shared.send(planCompose, in, "risks:[a.internal loses its allowed networks")
}
