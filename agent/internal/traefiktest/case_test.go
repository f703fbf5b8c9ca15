package traefiktest_test

import "strings"

// setup is a Compose project. Its lists are separated by semicolons, and use the short forms of expand.
type setup struct {
	web, other, traefik string // labels
	flags               string // of Traefik, beside its provider and its entry points web and lan
	inVariables         bool   // Traefik gets its flags as variables
	open                string // the paths of probes that muster serves to everyone
}

const (
	probes = "/ /admin/ /admin/x /admin.php /api/x"
	beside = "/ /admin.php /api/x"

	site  = "ON;R.a.rule=HOST;"
	admin = site + "R.b.rule=HOST && PathPrefix(`/admin/`);"
	uses  = site + "R.a.middlewares=m;M.m."
	login = "M.login.basicauth.users=ann:$2y$05$v2BNILRiq/hlUbEzYrcql.lYMcLgYF2zliDNBL8JdHHP.gp1OQJkS;"
	onWeb = "entrypoints.web.http.middlewares="
	optIn = "providers.docker.exposedbydefault=false"
)

func expand(list string) []string {
	list = strings.NewReplacer("ON", "traefik.enable=true", "HOST", "Host(`shop.internal`)",
		"R.", "traefik.http.routers.", "M.", "traefik.http.middlewares.", "S.", "traefik.http.services.").Replace(list)
	return strings.FieldsFunc(list, func(r rune) bool { return r == ';' })
}

func setups() map[string]setup {
	return map[string]setup{
		"plain":                    {web: site, open: probes},
		"exposed by default":       {web: "R.a.rule=HOST", open: probes},
		"enabled":                  {web: site, flags: optIn, open: probes},
		"not enabled":              {web: "R.a.rule=HOST", flags: optIn},
		"not enabled, by variable": {web: "R.a.rule=HOST", flags: optIn, inVariables: true},
		"disabled":                 {web: "traefik.enable=false;R.a.rule=HOST"},
		"a twin that is off":       {web: site, other: "R.b.rule=HOST", flags: optIn, open: probes},
		"constraints":              {web: site, flags: "providers.docker.constraints=Label(`zone`,`public`)"},

		"a login":                {web: site + login + "R.a.middlewares=login"},
		"a login of Traefik":     {web: site + "R.a.middlewares=login@docker", traefik: "ON;" + login},
		"a login of a neighbour": {web: admin + "R.b.middlewares=login", other: "ON;" + login, open: beside},
		"a login with MD5":       {web: uses + "basicauth.users=ann:$apr1$a$b"},
		"a login in a chain":     {web: login + uses + "chain.middlewares=z,login;M.z.compress=true"},
		"a login on the service": {web: site + login + "S.s.loadbalancer.server.scheme=http;S.s.middlewares=login"},
		"a login in mixed case":  {web: site + login + "traefik.HTTP.Routers.a.Middlewares=login"},
		"a misspelt option":      {web: site + login + "R.a.middleware=login"},
		"digest":                 {web: uses + "digestauth.users=ann:realm:0123"},
		"other addresses":        {web: uses + "ipallowlist.sourcerange=192.0.2.0/24"},
		"the own address":        {web: uses + "ipallowlist.sourcerange=127.0.0.1", open: probes},
		"forwarded addresses":    {web: uses + "ipallowlist.sourcerange=127.0.0.1;M.m.ipallowlist.ipstrategy.depth=2"},
		"two lists of addresses": {web: uses + "chain.middlewares=x,y;M.x.ipallowlist.sourcerange=127.0.0.1;M.y.ipallowlist.sourcerange=192.0.2.1"},
		"a middleware of a file": {web: site + "R.a.middlewares=sso@file"},
		"two definitions":        {web: uses + "compress=true", other: "ON;M.m.ipallowlist.sourcerange=192.0.2.1"},
		"a router in two places": {web: site, other: "ON;" + login + "R.a.middlewares=login"},
		"authentication refuses": {web: uses + "forwardauth.address=http://localhost:PORT/refuse"},
		"authentication admits":  {web: uses + "forwardauth.address=http://localhost:PORT/admit;M.m.forwardauth.authResponseHeaders=Remote-User", open: probes},
		"a rate limit":           {web: uses + "ratelimit.average=1;M.m.ratelimit.period=1h;M.m.ratelimit.burst=2", open: "/ /admin/"},
		"a redirect":             {web: uses + "redirectregex.regex=/admin/(.*);M.m.redirectregex.replacement=/new/${1};M.m.redirectregex.permanent=true", open: beside},
		"allowed hosts":          {web: uses + "headers.allowedhosts=other.internal"},
		"a stripped prefix":      {web: admin + "R.b.middlewares=m;M.m.stripprefix.prefixes=/admin", open: probes},
		"headers": {
			web: uses + "headers.stsSeconds=60;M.m.headers.stsPreload=true;M.m.headers.stsIncludeSubdomains=true;" +
				"M.m.headers.forceSTSHeader=true;M.m.headers.frameDeny=true;M.m.headers.browserXssFilter=true;" +
				"M.m.headers.contentTypeNosniff=true;M.m.headers.referrerPolicy=no-referrer;" +
				"M.m.headers.customResponseHeaders.Server=;M.m.headers.customResponseHeaders.X-Robots-Tag=none",
			open: probes,
		},
		"two sets of headers": {
			web:  uses + "chain.middlewares=x,y;M.x.headers.customResponseHeaders.X-A=x;M.y.headers.customResponseHeaders.X-A=y",
			open: probes,
		},

		"a login on the entry point": {web: site + "R.a.entrypoints=web", traefik: "ON;" + login, flags: onWeb + "login@docker"},
		"the same by variable":       {web: site + login, flags: onWeb + "login@docker", inVariables: true},
		"a file on the entry point":  {web: site, flags: onWeb + "sso@file"},
		"another entry point's":      {web: site + login, flags: "entrypoints.lan.http.middlewares=login@docker", open: probes},
		"a private entry point":      {web: site + "R.a.entrypoints=lan"},
		"a private default":          {web: site, flags: "entrypoints.lan.asdefault=true"},

		"a path with digest":       {web: admin + "R.b.middlewares=m;M.m.digestauth.users=ann:realm:0123", open: beside},
		"a path to nowhere":        {web: admin + "R.b.service=noop@internal", open: beside},
		"a path of Traefik":        {web: site, traefik: "ON;" + login + "R.b.rule=HOST && PathPrefix(`/admin/`);R.b.middlewares=login", open: beside},
		"a prefix without a slash": {web: site + login + "R.b.rule=HOST && PathPrefix(`/admin`);R.b.middlewares=login"},
		"an exact path":            {web: site + login + "R.b.rule=HOST && Path(`/admin.php`);R.b.middlewares=login", open: "/ /admin/ /admin/x /api/x"},
		"a pattern":                {web: site + login + "R.b.rule=HOST && PathRegexp(`php$`);R.b.middlewares=login"},
		"a negation":               {web: "ON;R.a.rule=HOST && !PathPrefix(`/admin`)"},
		"a bypass by address":      {web: site + login + "R.a.middlewares=login;R.b.rule=HOST && ClientIP(`192.0.2.1`)"},
		"a path of all names":      {web: site + login + "R.b.rule=PathPrefix(`/admin/`);R.b.priority=99;R.b.middlewares=login", open: beside},
		"a public exception":       {web: admin + login + "R.a.middlewares=login", open: "/admin/ /admin/x"},
		"an exception that loses":  {web: admin + login + "R.a.middlewares=login;R.a.priority=99"},
		"a longer rule that wins": {
			web: "ON;" + login + "R.a.rule=HOST || Host(`www.a-long-name.internal`);R.a.middlewares=login;" +
				"R.b.rule=HOST && PathPrefix(`/api/`)",
		},
	}
}
