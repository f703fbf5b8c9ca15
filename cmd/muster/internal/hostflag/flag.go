package hostflag

import (
	"errors"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/internal/text/units"
	"github.com/muster-cloud/muster/model"
)

// MaxFileBytes limits a file with logins, a certificate or a key.
const MaxFileBytes = 48 << 10

// Parse reads a value of --host: NAME[/PATH][,KEY=VALUE]….
func Parse(text string) (model.HostInput, error) {
	parsed, err := Merge(nil, text)
	if err != nil {
		return model.HostInput{}, err
	}
	return parsed[0], nil
}

// Merge applies a value of --host to the same host in a list, or appends it.
func Merge(hosts []model.HostInput, text string) ([]model.HostInput, error) {
	address, settings, _ := strings.Cut(text, ",")
	name, path, err := routing.ParseHost(address)
	if err != nil {
		return nil, exit.UsageError("--host: %w", err)
	}
	for k := range hosts {
		if Same(hosts[k].Host, address) {
			return hosts, parseSettings(&hosts[k], settings)
		}
	}
	h := model.HostInput{Host: name + path}
	err = parseSettings(&h, settings)
	return append(hosts, h), err
}

// Same reports whether two texts are spellings of one NAME[/PATH].
func Same(a, b string) bool {
	name, path, err := routing.ParseHost(a)
	otherName, otherPath, _ := routing.ParseHost(b)
	return err == nil && name == otherName && path == otherPath
}

func parseSettings(h *model.HostInput, text string) error {
	if text == "" {
		return nil
	}
	protocol := func(to *model.HostProtocol) func(string) error {
		return flagvalue.WordKey(to, spec.HostProtocols()...)
	}
	lists := map[string]*[]string{ // these keys may be repeated
		units.Fold("allow-from"):  &h.AllowFrom,
		units.Fold("header"):      &h.Headers,
		units.Fold("redirect"):    &h.Redirects,
		units.Fold("auth-header"): &h.AuthHeaders,
		units.Fold("waive"):       &h.Waive,
	}
	given := map[*[]string][]string{}
	addToList := func(key, value string) bool {
		list := lists[units.Fold(key)]
		if list != nil {
			given[list] = append(given[list], value)
			*list = ListOrNone(given[list])
		}
		return list != nil
	}
	err := flagvalue.ParseKeyValues("--host "+h.Host, text, []flagvalue.Key{
		{Name: "port", Set: optional(&h.Port, orNone(flagvalue.NumberKey))},
		{Name: "protocol", Set: optional(&h.Protocol, protocol)},
		{Name: "strip-path", Set: optional(&h.StripPath, flagvalue.SwitchKey)},
		{Name: "redirect-to", Set: optional(&h.RedirectTo, flagvalue.TextKey)},
		{Name: "allow-http", Set: optional(&h.AllowHTTP, flagvalue.SwitchKey)},
		{Name: "allow-from", Set: needsValue("an IP address, a network")},
		{Name: "logins", Set: func(file string) error { return readLogins(h, file) }},
		{Name: "public", Set: optional(&h.Public, orNone(flagvalue.SwitchKey))},
		{Name: "header", Set: needsValue("'NAME: VALUE'")},
		{Name: "redirect", Set: needsValue("'PATTERN TARGET'")},
		{Name: "rate-limit", Set: optional(&h.RateLimit, guardKey)},
		{Name: "rate-burst", Set: optional(&h.RateBurst, orNone(flagvalue.NumberKey))},
		{Name: "forward-auth", Set: optional(&h.ForwardAuth, guardKey)},
		{Name: "auth-header", Set: needsValue("the name of a header")},
		{Name: "sticky", Set: optional(&h.Sticky, orNone(flagvalue.SwitchKey))},
		{Name: "no-compression", Set: optional(&h.NoCompression, orNone(flagvalue.SwitchKey))},
		{Name: "request-grace", Set: optional(&h.RequestGrace, orNone(flagvalue.DurationKey))},
		{Name: "waive", Set: needsValue("a name that muster up has printed")},
	}, addToList)
	for _, text := range []*string{h.RedirectTo, h.RateLimit, h.ForwardAuth} {
		if text != nil && strings.EqualFold(*text, "none") {
			*text = ""
		}
	}
	if err != nil || h.Public == nil || !*h.Public {
		return err
	}
	if h.IsRestricted() {
		return exit.UsageError("--host %s: public excludes logins, allow-from and forward-auth", h.Host)
	}
	*h = h.WithoutRestrictions()
	return nil
}

func needsValue(form string) func(string) error {
	return func(string) error { return errors.New("give " + form + " or none") }
}

// guardKey refuses an empty value, which an unset variable of the shell leaves, and which would end the protection.
func guardKey(to *string) func(string) error {
	return func(value string) error {
		if value == "" {
			return errors.New("give a value or none")
		}
		return flagvalue.TextKey(to)(value)
	}
}

func optional[T any](field **T, parser func(*T) func(string) error) func(string) error {
	return func(value string) error {
		*field = new(T)
		return parser(*field)(value)
	}
}

// orNone makes a parser accept none, which leaves the zero value for the default.
func orNone[T any](parser func(*T) func(string) error) func(*T) func(string) error {
	return func(to *T) func(string) error {
		return func(value string) error {
			if strings.EqualFold(value, "none") {
				return nil
			}
			return parser(to)(value)
		}
	}
}

// ListOrNone returns an empty list for the single word none, and any other list unchanged.
func ListOrNone(values []string) []string {
	if len(values) == 1 && strings.EqualFold(values[0], "none") {
		return []string{}
	}
	return values
}

// readLogins refuses a file without logins, which would open the host to everyone.
func readLogins(h *model.HostInput, file string) error {
	const form = "give a file with a line USER:PASSWORD for each user, or none"
	h.Logins = []string{}
	if strings.EqualFold(file, "none") {
		return nil
	}
	if file == flagvalue.BareValue || strings.Contains(file, ":") {
		return errors.New(form)
	}
	text, err := textfile.Read(file, MaxFileBytes)
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimRight(line, "\r\n"); strings.TrimSpace(line) != "" && line[0] != '#' {
			h.Logins = append(h.Logins, line)
		}
	}
	if err == nil && len(h.Logins) == 0 {
		return errors.New("the file is empty; " + form)
	}
	return err
}
