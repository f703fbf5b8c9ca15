package compose

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/lazy"
	"github.com/muster-cloud/muster/internal/routing"
	"github.com/muster-cloud/muster/model"
)

var (
	routerRule = lazy.Regexp(`^(traefik\.http\.routers\.[^.]+\.)rule$`)
	// knownLabel matches the labels that are translated, or whose purpose the ingress serves by itself.
	knownLabel = lazy.Regexp(`^traefik\.(enable|(docker|swarm)\.network|http\.(middlewares\..*|` +
		`routers\.[^.]+\.(rule|entrypoints|middlewares|service|tls.*)|` +
		`services\.[^.]+\.loadbalancer\.server\.(port|scheme)))$`)
	// publicEntrypoint matches the usual names of the ports 80 and 443. Another one may be private.
	publicEntrypoint = lazy.Regexp(`(?i)^(https?|web([-_]?secured?)?)$`)
)

// traefikLabels are labels with names in lower case.
type traefikLabels map[string]string

func (l traefikLabels) list(name string) []string {
	return strings.Fields(strings.ReplaceAll(l[name], ",", " "))
}

// below returns the labels that have a prefix, without it.
func (l traefikLabels) below(prefix string) traefikLabels {
	found := traefikLabels{}
	for name, value := range l {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			found[rest] = value
		}
	}
	return found
}

func (s *Service) traefikLabels() traefikLabels {
	all := traefikLabels{}
	for name, value := range s.labels() {
		all[strings.ToLower(name)] = value
	}
	if on, err := strconv.ParseBool(cmp.Or(all["traefik.enable"], "true")); err != nil || !on {
		return nil
	}
	return all
}

// route is a host of a router.
type route struct {
	match
	service *Service
	at      keyPath
	host    model.HostInput // empty if the rule is not supported
	doubt   string          // what may protect it under Traefik, and is not translated
	// isWider reports that Traefik may give it more requests than the ingress does, such as /admin.php for /admin.
	isWider bool
}

// translateRouters turns Traefik's labels into hosts. A doubt withholds all routes of its name: without the route for
// /admin and its login, the one for / would serve that path.
func (p *Project) translateRouters() {
	middlewares := traefikLabels{}
	for _, s := range p.Services {
		maps.Copy(middlewares, s.traefikLabels().below("traefik.http.middlewares."))
	}
	var routes []route
	for _, s := range p.Services {
		routes = append(routes, s.readRoutes(middlewares)...)
	}
	doubts := map[string]string{}
	for _, r := range routes {
		isSibling := func(other route) bool { return other.name == r.name && other.path != r.path }
		if r.isWider && isProtected(r.host) && slices.ContainsFunc(routes, isSibling) {
			r.doubt = cmp.Or(r.doubt, "a priority, or a PathPrefix without a final slash,")
		}
		doubts[r.name] = cmp.Or(doubts[r.name], r.doubt)
	}
	for _, r := range routes {
		switch doubt, s := cmp.Or(r.doubt, doubts[r.name], doubts[""]), r.service; {
		case r.host.Host == "":
		case doubt != "":
			s.withheld = append(s.withheld, r.host)
			s.note(r.at, "this label publishes nothing, because %s may protect the host and is not supported; "+
				"to publish it without that, confirm with --host %s=%s", doubt, s.Name, r.host.Host)
		default:
			s.mergeHost(r.host)
		}
	}
}

func (s *Service) readRoutes(middlewares traefikLabels) (routes []route) {
	labels := s.traefikLabels()
	if labels == nil {
		return nil
	}
	hasRule := false
	for _, written := range sortedKeys(s.labels()) {
		name, at := strings.ToLower(written), s.labelKey(written)
		if found := routerRule().FindStringSubmatch(name); found != nil {
			hasRule = true
			routes = append(routes, s.readRouter(at, labels.below(found[1]), middlewares)...)
		} else if strings.HasPrefix(name, "traefik.") && !knownLabel().MatchString(name) {
			s.note(at, "this label of Traefik has no effect; use x-muster.hosts for HTTP, and ports for TCP and UDP")
		}
	}
	if !hasRule && labels["traefik.enable"] != "" {
		s.note(s.labelKey("traefik.enable"), "no HTTP router names a host; give one with --host %s=NAME", s.Name)
	}
	return routes
}

func (s *Service) readRouter(at keyPath, router, middlewares traefikLabels) (routes []route) {
	target, known := s.routerTarget(router)
	for _, m := range parseRule(router["rule"]) {
		r := route{match: m, service: s, at: at, host: target}
		name, prefix, err := routing.ParseHost(m.name + m.path)
		r.host.Host = name + prefix
		r.isWider = router["priority"] != "" || m.path != "" && strings.Contains(
			strings.ReplaceAll(router["rule"], `"`, "`"), m.path+"`")
		known = known && err == nil && checkHost(r.host) == nil
		r.applyProtections(router, middlewares)
		routes = append(routes, r)
	}
	if known && len(routes) > 0 {
		return routes
	}
	s.note(at, "this router publishes nothing: only a valid Host with an optional PathPrefix, for a port of this "+
		"service, is supported; give a name with --host %s=NAME", s.Name)
	rule := strings.ToLower(router["rule"])
	const doubt = "the rule of another router"
	if !strings.Contains(rule, "host(") && router["middlewares"] != "" {
		return []route{{doubt: doubt}} // for every name
	}
	routes = nil
	for _, argument := range ruleArgument().FindAllStringSubmatch(rule, -1) {
		routes = append(routes, route{match: match{name: argument[1]}, doubt: doubt})
	}
	return routes
}

// routerTarget returns port and protocol of a router, and whether it leads to this service.
func (s *Service) routerTarget(router traefikLabels) (h model.HostInput, ok bool) {
	services := s.traefikLabels().below("traefik.http.services.")
	name := withoutProvider(router["service"])
	if router["service"] == "" {
		for label := range services {
			only, _, _ := strings.Cut(label, ".")
			if name = cmp.Or(name, only); name != only {
				return h, false
			}
		}
	} else if len(services.below(name+".")) == 0 && name != strings.ToLower(s.Name+"-"+s.project.spec.Name) {
		return h, false
	}
	server := services.below(name + ".loadbalancer.server.")
	port, err := strconv.ParseUint(cmp.Or(server["port"], "0"), 10, 16)
	h.Port = unlessZero(int(port))
	h.Protocol = unlessZero(model.HostProtocol(strings.ToUpper(server["scheme"])))
	return h, err == nil
}

func withoutProvider(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(name), "@docker"), "@swarm")
}

func (r *route) applyProtections(router, middlewares traefikLabels) {
	if len(slices.DeleteFunc(router.list("entrypoints"), publicEntrypoint().MatchString)) > 0 {
		r.doubt = "an unusual entry point"
	}
	if router["tls.options"] != "" {
		r.doubt = "tls.options"
	}
	for _, name := range router.list("middlewares") {
		before := r.host
		if !r.applyMiddleware(middlewares.below(withoutProvider(name)+".")) || checkHost(r.host) != nil {
			r.host = before
			r.doubt = r.service.project.Files.Hide(r.at[:len(r.at)-1], "the middleware "+name)
		}
	}
}

// applyMiddleware reports whether the ingress does all that the settings of a middleware ask for.
func (r *route) applyMiddleware(settings traefikLabels) bool {
	notBcrypt := func(login string) bool { return !strings.Contains(login, ":$2") }
	for name := range settings {
		values := settings.list(name)
		switch kind, _, _ := strings.Cut(name, "."); {
		case kind == "redirectscheme", kind == "compress", name == "basicauth.realm":
		case len(values) == 0:
			return false
		case name == "stripprefix.prefixes" && (slices.Contains(values, r.path) || slices.Contains(values, r.path+"/")):
			r.host.StripPath = unlessZero(r.path != "")
		case name == "basicauth.users" && r.host.Logins == nil && !slices.ContainsFunc(values, notBcrypt):
			r.host.Logins = values
		case (name == "ipallowlist.sourcerange" || name == "ipwhitelist.sourcerange") && r.host.AllowFrom == nil:
			r.host.AllowFrom = values
		default:
			return false
		}
	}
	return len(settings) > 0
}
