package compose

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/model"
)

// The limits of a project's routers. Each route is compared with all others.
const (
	maxRoutes      = 1024
	maxRouterBytes = 16 << 20 // of labels and settings, counted for each use
)

var (
	routerOption = lazy.Regexp(`^(rule|rulesyntax|priority|entrypoints|middlewares|service|tls.*|observability\..*)$`)
	// knownLabel matches the labels that are judged, or whose purpose the ingress serves by itself.
	knownLabel = lazy.Regexp(`^traefik\.(enable|(docker|swarm)\.network|http\.((middlewares|routers)\..*|` +
		`services\.[^.]+\.(middlewares|loadbalancer\.(server\.(port|scheme)|` +
		`sticky(\.cookie(\.(name|secure|httponly))?)?))))$`)
)

// traefik is the translation of Traefik's labels.
type traefik struct {
	project     *Project
	proxies     []*traefikProxy
	routers     map[string]traefikLabels // nil: two services define it differently, so Traefik drops it
	middlewares map[string]traefikLabels // likewise
	variables   map[string]string        // that messages hide
	spent       int                      // see maxRouterBytes

	routes   []*route
	nameless []*route // their rules have no name that a host can have
}

// container has the labels of a service.
type container struct {
	name    string
	service *Service // nil: a proxy that is removed
	labels  traefikLabels
	isOff   bool // no proxy reads its labels
}

// translateRouters turns Traefik's labels into hosts.
func (p *Project) translateRouters() {
	t := &traefik{
		project:     p,
		routers:     map[string]traefikLabels{},
		middlewares: map[string]traefikLabels{},
		variables:   map[string]string{},
	}
	p.traefik = t
	containers := t.findContainers()
	for _, c := range containers {
		if !c.isOff {
			addDefinitions(t.routers, c.labels.below("traefik.http.routers."))
			addDefinitions(t.middlewares, c.labels.below("traefik.http.middlewares."))
		}
	}
	for _, c := range containers {
		t.readRouters(c)
	}
	t.applyNameless()
	if !t.spend(0) {
		p.Files.Refuse(keyPath{"services"}, "Traefik's labels are too large, or have more than %d routes; "+
			"use x-muster.hosts", maxRoutes)
		t.nameless = nil
		return
	}
	t.publishRoutes()
}

// spend counts work, and reports whether the project is within the limits.
func (t *traefik) spend(bytes int) bool {
	t.spent += bytes
	return t.spent <= maxRouterBytes && len(t.routes)+len(t.nameless) <= maxRoutes
}

func (t *traefik) hide(text string) string {
	const longest = 80
	hidden := composefile.HideValues(text, t.variables)
	t.spend(len(text) * len(t.variables))
	return hidden[:min(len(hidden), longest)]
}

// findContainers returns those with labels, unless traefik.enable is false. It sets t.proxies and t.variables.
func (t *traefik) findContainers() (all []*container) {
	p := t.project
	for _, s := range p.Services {
		if labels := newTraefikLabels(s.labels()); len(labels.below("traefik.")) > 0 {
			all = append(all, &container{name: s.Name, service: s, labels: labels})
		}
	}
	if all == nil {
		return nil
	}
	t.proxies = p.findProxies()
	for _, proxy := range t.proxies {
		if proxy.name != "" && !slices.ContainsFunc(all, func(c *container) bool { return c.name == proxy.name }) {
			all = append(all, &container{name: proxy.name, labels: proxy.labels})
		}
	}
	mayReadAll := slices.ContainsFunc(t.proxies, func(proxy *traefikProxy) bool { return !proxy.needsEnable() })
	for _, c := range all {
		c.isOff = c.labels["traefik.enable"] == "" && !mayReadAll
		for _, key := range []string{"labels", "deploy", "command"} {
			maps.Copy(t.variables, p.Files.Variables(keyPath{"services", c.name, key}))
		}
	}
	return slices.DeleteFunc(all, func(c *container) bool { return c.labels.isOff("traefik.enable") })
}

func addDefinitions(all map[string]traefikLabels, labels traefikLabels) {
	for name, settings := range labels.groups() {
		if other, exists := all[name]; exists && !maps.Equal(other, settings) {
			settings = nil
		}
		all[name] = settings
	}
}

func (t *traefik) readRouters(c *container) {
	rules := c.noteLabels()
	routers := c.labels.below("traefik.http.routers.").groups()
	for _, name := range sortedKeys(routers) {
		if !t.spend(c.labels.size()) {
			return
		}
		router := routers[name]
		matches := parseRule(router["rule"])
		isOwn := router["rule"] == "" || len(matches) == 0
		if isOwn {
			matches = []match{{}}
		}
		for _, m := range matches {
			if !t.spend(c.labels.size()) {
				return
			}
			r := t.readRoute(c, name, router, m)
			r.at = rules[name]
			r.isForOwnService = isOwn
			if m.name != "" {
				t.routes = append(t.routes, r)
				continue
			}
			t.nameless = append(t.nameless, r)
			if r.at != nil {
				c.service.note(r.at, "this router publishes nothing, because its rule has no valid Host; "+
					"give a name with --host %s=NAME", c.name)
			}
		}
	}
}

// noteLabels notes the labels without effect, and returns the keys of the rules by router.
func (c *container) noteLabels() map[string]keyPath {
	s, rules := c.service, map[string]keyPath{}
	if s == nil {
		return nil
	}
	for _, written := range sortedKeys(s.labels()) {
		name, at := strings.ToLower(written), s.labelKey(written)
		if rest, ok := strings.CutPrefix(name, "traefik.http.routers."); ok && strings.HasSuffix(rest, ".rule") {
			rules[strings.TrimSuffix(rest, ".rule")] = at
		} else if strings.HasPrefix(name, "traefik.") && !knownLabel().MatchString(name) {
			s.note(at, "this label of Traefik has no effect; use x-muster.hosts for HTTP, and ports for TCP and UDP")
		}
	}
	if len(rules) == 0 && c.labels["traefik.enable"] != "" {
		s.note(s.labelKey("traefik.enable"), "no HTTP router names a domain; give one with --host %s=NAME", s.Name)
	}
	return rules
}

func (t *traefik) readRoute(c *container, name string, router traefikLabels, m match) *route {
	r := &route{match: m, container: c, router: t.hide(name), rule: router["rule"]}
	priority, _ := strconv.Atoi(router["priority"])
	r.hasPriority = priority != 0
	r.priority = cmp.Or(priority, len(r.rule))
	ofService := r.readTarget(router)
	for _, proxy := range t.proxies {
		t.applyProxy(r, proxy, router.list("entrypoints"))
	}
	t.applyMiddlewares(r, router.list("middlewares"), c.service == nil)
	t.applyMiddlewares(r, ofService, true)
	for _, option := range sortedKeys(router) {
		if isTLS := option == "tls.options"; isTLS && router[option] != "" || !routerOption().MatchString(option) {
			r.addDoubt(newDoubt(t.hide(option), "the option "+t.hide(option), router[option]), !isTLS)
		}
	}
	if t.routers[name] == nil && !c.isOff {
		r.addDoubt(newDoubt("router."+r.router, "the second definition of the router "+r.router), true)
	}
	return r
}

// readTarget sets port and protocol, or r.leadsElsewhere. It returns the middlewares of Traefik's service.
func (r *route) readTarget(router traefikLabels) []string {
	s := r.container.service
	services := r.container.labels.below("traefik.http.services.").groups()
	name := withoutProvider(router["service"])
	if name == "" && len(services) == 1 {
		name = sortedKeys(services)[0]
	}
	isImplicit := s != nil && len(services) == 0 &&
		(name == "" || name == strings.ToLower(s.Name+"-"+s.project.spec.Name))
	server := services[name].below("loadbalancer.server.")
	port, err := strconv.ParseUint(cmp.Or(server["port"], "0"), 10, 16)
	target := model.HostInput{
		Port:     unlessZero(int(port)),
		Protocol: unlessZero(model.HostProtocol(strings.ToUpper(server["scheme"]))),
	}
	if sticky := services[name].below("loadbalancer.sticky"); len(sticky) > 0 {
		target.Sticky = unlessZero(!sticky.isOff("") && !sticky.isOff(".cookie"))
	}
	r.leadsElsewhere = s == nil || services[name] == nil && !isImplicit || err != nil ||
		checkHostSettings(target) != nil
	if !r.leadsElsewhere {
		r.host = target
	}
	return services[name].list("middlewares")
}

// applyProxy adds what the settings of a proxy mean for a route on some entry points.
func (t *traefik) applyProxy(r *route, proxy *traefikProxy, entrypoints []string) {
	if !t.spend(proxy.settings.size() * (1 + len(entrypoints)) * (1 + len(proxy.ports)/16)) {
		return
	}
	if r.container.labels["traefik.enable"] == "" && (!proxy.isKnown || proxy.needsEnable()) {
		r.addDoubt(newDoubt(routing.NotEnabled, "the lack of the label traefik.enable=true"), true)
	}
	limit := proxy.settings["providers.docker.constraints"] + proxy.settings["providers.swarm.constraints"]
	if limit != "" {
		r.addDoubt(newDoubt("constraints", "the constraints of Traefik's provider", limit), true)
	}
	isNamed := len(entrypoints) > 0
	if !isNamed {
		entrypoints = proxy.defaultEntrypoints()
	}
	for _, name := range entrypoints {
		name = strings.ToLower(name)
		shown, prefix := t.hide(name), "entrypoints."+name+".http."
		if !proxy.isPublic(name) {
			r.addDoubt(newDoubt("entrypoint."+shown, "the entry point "+shown+", which may be private"),
				!isNamed || publicEntrypoint().MatchString(name))
		}
		if options := proxy.settings[prefix+"tls.options"]; options != "" {
			r.addDoubt(newDoubt("tls.options", "tls.options of the entry point "+shown, options), true)
		}
		t.applyMiddlewares(r, proxy.settings.list(prefix+"middlewares"), true)
	}
}
