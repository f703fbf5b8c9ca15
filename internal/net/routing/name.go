package routing

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/idna"

	"github.com/muster-cloud/muster/internal/text/lazy"
)

var (
	namePattern = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+$`)
	pathPattern = lazy.Regexp(`^[A-Za-z0-9/._~@+-]{0,255}$`)
)

// ParseName returns a host name in ASCII and lower case. It accepts internationalised names, and a wildcard.
func ParseName(text string) (string, error) {
	if _, err := netip.ParseAddr(strings.Trim(text, "[]")); err == nil {
		return "", fmt.Errorf("%.80q is an IP address; use a name, or forward a port", text)
	}
	if strings.Contains(text, ":") {
		return "", fmt.Errorf("%.80q has a port; give only the name, and the port of the replicas separately", text)
	}
	bare, wildcard := strings.CutPrefix(strings.TrimSuffix(text, "."), "*.")
	// The library's check of hyphens would refuse names that browsers accept, such as pr--12.
	profile := idna.New(idna.MapForLookup(), idna.CheckHyphens(false), idna.BidiRule(), idna.VerifyDNSLength(true))
	name, err := profile.ToASCII(bare)
	last := name[strings.LastIndex(name, ".")+1:]
	switch {
	case err != nil || !utf8.ValidString(text) || !namePattern.MatchString(name+".") ||
		strings.Trim(last, "0123456789") == "":
		return "", fmt.Errorf("%.80q is not a domain name; use letters, digits and hyphens, as in shop.example", text)
	case last == name && wildcard:
		return "", fmt.Errorf("%.80q is too wide; browsers accept only wildcards such as *.shop.%s", text, name)
	case last == name && name != "localhost":
		return "", fmt.Errorf("%.80q has no domain; use a full name, such as %s.localhost", text, name)
	case wildcard:
		return "*." + name, nil
	}
	return name, nil
}

// ParseHost splits NAME[/PATH] into the values of Site.Name and Route.Path. It ignores https:// before them.
func ParseHost(text string) (name, prefix string, err error) {
	name, prefix, _ = strings.Cut(strings.TrimPrefix(text, "https://"), "/")
	if strings.HasSuffix(name, ":") {
		return "", "", fmt.Errorf("%.80q has a scheme; write NAME[/PATH], as in shop.example/api", text)
	}
	if name, err = ParseName(name); err != nil || prefix == "" {
		return name, "", err
	}
	prefix = "/" + strings.TrimSuffix(prefix, "/")
	if !pathPattern().MatchString(prefix) || path.Clean(prefix) != prefix || prefix == "/" {
		return "", "", fmt.Errorf("%.80q has no valid path; use a prefix such as /api, without a pattern", text)
	}
	return name, prefix, nil
}

// IsInternal reports whether the internal authority issues the certificate of a name.
func IsInternal(name string) bool {
	return name == "localhost" || strings.HasSuffix(name, ".localhost") || strings.HasSuffix(name, ".internal")
}
