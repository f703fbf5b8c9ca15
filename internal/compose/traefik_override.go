package compose

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// refuseDockerMount refuses the socket or the state of Docker. For Traefik, it gives the override that removes it.
func (s *Service) refuseDockerMount(m mount) {
	p := s.project
	if p.replaced == nil {
		p.replaced = p.findReplacedServices()
	}
	if !p.replaced[s.Name] || len(p.replaced) == len(p.spec.Services) {
		s.refuse(m.at, "it needs Docker's socket or state, and nodes run no Docker; remove the mount or the service. "+
			"muster routes domains itself")
		return
	}
	s.refuse(m.at, "nodes lack Docker's socket, and the ingress reads Traefik's labels by itself. To replace Traefik, "+
		"put this in compose.override.yaml, or in a last file of -f: %s", p.overrideWithout(p.replaced))
}

// findReplacedServices returns the active services that run Traefik, or pass Docker's socket to it.
func (p *Project) findReplacedServices() map[string]bool {
	names := map[string]bool{}
	for _, proxy := range p.findProxies() {
		if _, active := p.spec.Services[proxy.name]; !active {
			continue
		}
		names[proxy.name] = true
		endpoint, err := url.Parse(proxy.settings["providers.docker.endpoint"])
		if err != nil || endpoint.Hostname() == "" {
			continue
		}
		for name, s := range p.spec.Services {
			if endpoint.Hostname() == name || endpoint.Hostname() == s.ContainerName {
				names[name] = true
			}
		}
	}
	return names
}

// overrideWithout returns one line of YAML that removes services, and the references to them.
func (p *Project) overrideWithout(removed map[string]bool) string {
	var entries []string
	all := p.spec.AllServices()
	for _, name := range sortedKeys(all) {
		if removed[name] {
			entries = append(entries, name+": !reset null")
		} else if keys := keysWithout(all[name], removed); len(keys) > 0 {
			entries = append(entries, fmt.Sprintf("%s: {%s}", name, strings.Join(keys, ", ")))
		}
	}
	return "services: {" + strings.Join(entries, ", ") + "}"
}

// keysWithout returns the overrides for the keys of a service that name a removed one.
func keysWithout(s types.ServiceConfig, removed map[string]bool) (keys []string) {
	var dependencies []string
	for _, name := range sortedKeys(s.DependsOn) {
		if removed[name] {
			dependencies = append(dependencies, name+": !reset null")
		}
	}
	if len(dependencies) > 0 {
		keys = append(keys, "depends_on: {"+strings.Join(dependencies, ", ")+"}")
	}
	isRemoved := func(reference string) bool { return removed[strings.Split(reference, ":")[0]] }
	for key, list := range map[string][]string{"links": s.Links, "volumes_from": s.VolumesFrom} {
		if rest := slices.DeleteFunc(slices.Clone(list), isRemoved); len(rest) < len(list) {
			keys = append(keys, key+": !override ["+strings.Join(rest, ", ")+"]")
		}
	}
	slices.Sort(keys)
	return keys
}
