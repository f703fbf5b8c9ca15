package compose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
)

func (s *Service) translateHost(entry any) {
	fields, isMapping := entry.(map[string]any)
	if !isMapping {
		fields = map[string]any{"host": entry}
	}
	fields = maps.Clone(fields)
	if headers := fields["headers"]; headers != nil {
		fields["headers"] = headerLines(headers)
	}
	if url, given := fields["forward_auth"]; given && url == nil {
		fields["forward_auth"] = "" // refused below, because the host would be public
	}
	var h model.HostInput
	var name, protocol *string
	at := s.key("x-muster", "hosts", fmt.Sprint(fields["host"]))
	s.decodeKeys(at, fields, map[string]any{
		"host":         &name,
		"port":         &h.Port,
		"protocol":     &protocol,
		"strip_path":   &h.StripPath,
		"redirect_to":  &h.RedirectTo,
		"allow_http":   &h.AllowHTTP,
		"logins":       &h.Logins,
		"allow_from":   &h.AllowFrom,
		"public":       &h.Public,
		"headers":      &h.Headers,
		"redirects":    &h.Redirects,
		"rate_limit":   &h.RateLimit,
		"rate_burst":   &h.RateBurst,
		"forward_auth": &h.ForwardAuth,
		"auth_headers": &h.AuthHeaders,
		"waive":        &h.Waive,

		"sticky":         &h.Sticky,
		"no_compression": &h.NoCompression,
		"request_grace":  &h.RequestGrace,
	})
	h.Host = orZero(name)
	h.Protocol = unlessZero(model.HostProtocol(strings.ToUpper(orZero(protocol))))
	_, _, nameErr := routing.ParseHost(h.Host)
	if err := cmp.Or(checkHostSettings(h), nameErr); err != nil {
		s.refuse(at, "%s", messageOf(err))
		return
	}
	s.AddHost(h)
}

// headerLines returns headers as a list of NAME: VALUE, which YAML reads as a mapping unless it is quoted.
func headerLines(value any) []any {
	lines := []any{}
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			lines = append(lines, headerLines(element)...)
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			switch field := value[name]; {
			case field == nil:
				lines = append(lines, name+":")
			case isNested(field):
				lines = append(lines, field) // decodeKeys refuses it
			default:
				lines = append(lines, fmt.Sprintf("%s: %v", name, field))
			}
		}
	default:
		lines = append(lines, value)
	}
	return lines
}

// AddHost gives the service a host that the user has named. What h leaves open comes from the same host in the file.
func (s *Service) AddHost(h model.HostInput) {
	if name, prefix, err := routing.ParseHost(h.Host); err == nil {
		h.Host = name + prefix
	}
	if url := s.project.appURL(orZero(h.ForwardAuth)); url != "" {
		h.ForwardAuth = &url
	}
	isInFile := false
	for _, owner := range s.project.Services {
		k := slices.IndexFunc(owner.App.Hosts, func(other model.HostInput) bool { return other.Host == h.Host })
		if k < 0 || owner != s && !owner.App.Hosts[k].LacksConsent() {
			continue
		}
		written := owner.App.Hosts[k]
		owner.App.Hosts = slices.Delete(owner.App.Hosts, k, k+1)
		if owner != s {
			written.Port = nil
			written.Protocol = nil
		}
		isInFile = true
		h = h.WithDefaults(written)
		h.Untranslated = written.Untranslated
		if h.Waive == nil {
			h.Waive = written.Waive
		}
	}
	if !isInFile {
		s.project.traefik.doubtNamedHost(s, &h)
	}
	if h.Untranslated != nil {
		h.Untranslated.Confirmed = true
		s.project.pinProtectedPaths(h)
	}
	s.App.Hosts = append(s.App.Hosts, h)
}

// pinProtectedPaths lets the protected paths below a pinned host outlast their labels, as the host does.
func (p *Project) pinProtectedPaths(h model.HostInput) {
	for _, s := range p.Services {
		for k, below := range s.App.Hosts {
			isProtected := restrictsAccess(below) || below.Untranslated != nil
			if isProtected && strings.HasPrefix(below.Host, h.Host+"/") {
				s.App.Hosts[k].Pinned = cmp.Or(below.Pinned, h.Pinned)
			}
		}
	}
}

// ServedHosts returns the hosts of the service that need no earlier consent.
func (s *Service) ServedHosts() []model.HostInput {
	return slices.DeleteFunc(slices.Clone(s.App.Hosts), model.HostInput.LacksConsent)
}

// checkHostSettings refuses what a server would refuse of a host, except for its name, logins and redirect_to.
func checkHostSettings(h model.HostInput) error {
	for _, text := range h.AllowFrom {
		if _, _, err := net.ParseCIDR(text); err != nil && net.ParseIP(text) == nil {
			return errors.New("allow_from takes IP addresses and networks, such as 192.0.2.0/24")
		}
	}
	if orZero(h.Public) && h.IsRestricted() {
		return errors.New("public excludes logins, allow_from and forward_auth; remove one of them")
	}
	protocols := []model.HostProtocol{"", model.HostHTTP, model.HostH2C, model.HostHTTPS}
	if !slices.Contains(protocols, orZero(h.Protocol)) {
		return errors.New("its protocol has to be http, h2c or https")
	}
	if port := orZero(h.Port); port < 0 || port > math.MaxUint16 {
		return errors.New("its port has to be between 1 and 65535")
	}
	if grace := orZero(h.RequestGrace); grace < 0 || grace > model.MaxRequestGrace {
		return errors.New("its request_grace has to be between 0s and 1h")
	}
	if h.ForwardAuth != nil && *h.ForwardAuth == "" { // as from a variable that is not set
		return errors.New("its forward_auth is empty; give a URL, or remove the key")
	}
	return routing.RuleTexts{
		Headers:     h.Headers,
		Redirects:   h.Redirects,
		RateLimit:   orZero(h.RateLimit),
		RateBurst:   orZero(h.RateBurst),
		ForwardAuth: orZero(h.ForwardAuth),
		AuthHeaders: h.AuthHeaders,
	}.Check()
}
