package spec

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/yamlfile"
	"github.com/muster-cloud/muster/model"
)

// parseServicePort parses the value of --port.
func parseServicePort(text string) (int, error) {
	if strings.EqualFold(strings.TrimSpace(text), "none") {
		return model.NoPort, nil
	}
	port, err := flagvalue.ParseInteger(text)
	if err != nil || port < 0 {
		return 0, errors.New("use a whole number from 1 to 65535, or none; ports of the node belong to --publish")
	}
	return port, nil
}

// ApplyPorts replaces a single port and a list by the values of --publish, if there are any. It reports whether they
// say none. A single port without a target is sent in the form that every server knows.
func (x *ExposeFlags) ApplyPorts(single **model.Published, list *[]model.PortMapping) (none bool, err error) {
	var ports []model.PortMapping
	seen := map[model.PortMapping]bool{}
	for _, text := range x.publish {
		if text == "" {
			continue
		}
		if none = strings.EqualFold(text, "none"); none {
			ports = nil
			clear(seen)
			continue
		}
		m, err := parsePortMapping(text)
		if err != nil {
			return false, exit.UsageError("--publish %s: %w", output.Quote(text), err)
		}
		if !seen[m] {
			seen[m] = true
			ports = append(ports, m)
		}
	}
	switch {
	case len(ports) == 1 && isPlain(ports[0]):
		*single, *list = new(ports[0].Published()), nil
	case len(ports) > 0 || none:
		*single, *list = nil, ports
	}
	return none, nil
}

// isPlain reports whether model.Published can hold a mapping.
func isPlain(m model.PortMapping) bool { return m.Target == 0 && m.Size() == 1 && !m.Public }

// parsePortMapping parses [ADDRESS:]PORTS[:TARGETS][/PROTOCOL][:public]. PORTS may be any or empty for free ones.
func parsePortMapping(text string) (m model.PortMapping, err error) {
	text, m.Public = strings.CutSuffix(strings.TrimSpace(text), ":public")
	numbers, protocol, hasProtocol := strings.Cut(text, "/")
	m.Protocol = model.TCP
	if hasProtocol {
		var ok bool
		if m.Protocol, ok = flagvalue.MatchWord(protocol, []model.PortProtocol{model.TCP, model.UDP}); !ok {
			return m, fmt.Errorf("the protocol %s is not supported; use tcp or udp", output.Quote(protocol))
		}
	}
	parts := strings.Split(numbers, ":")
	if len(parts) > 3 || strings.HasPrefix(numbers, "[") {
		return m, errors.New("use [ADDRESS:]PORT[:TARGET] with an IPv4 address; without one, IPv6 is served too")
	}
	if len(parts) == 3 || len(parts) == 2 && !isAny(parts[0]) && strings.Trim(parts[0], "0123456789-") != "" {
		if err := (*flagvalue.Address)(&m.Address).Set(parts[0]); err != nil {
			return m, fmt.Errorf("%s: %w", output.Quote(parts[0]), err)
		}
		parts = parts[1:]
	}
	if free := isAny(parts[0]) || parts[0] == "0" && len(parts) == 2; !free {
		if m.Port, m.Count, err = parsePortRange(parts[0]); err != nil {
			return m, fmt.Errorf("%w, or any for a free one", err)
		}
	}
	if len(parts) == 1 {
		return m, nil
	}
	count := m.Count
	if m.Target, m.Count, err = parsePortRange(parts[1]); err == nil && m.Port != 0 && m.Count != count {
		err = errors.New("the two sides differ in length; write ranges as 5000-5009:6000-6009, or any for a free port")
	}
	return m, err
}

func isAny(text string) bool { return text == "" || strings.EqualFold(text, "any") }

// parsePortRange parses 80 or 5000-5009. count is 0 for a single port.
func parsePortRange(text string) (first, count int, err error) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, firstErr := strconv.Atoi(from)
	last, lastErr := strconv.Atoi(to)
	switch {
	case firstErr != nil || lastErr != nil || first < 1 || last > 65535:
		return 0, 0, fmt.Errorf("%s is not a port; use 1 to 65535", output.Quote(text))
	case last < first:
		return 0, 0, fmt.Errorf("%s ends before it begins; use a range such as 5000-5009", output.Quote(text))
	case last == first:
		return first, 0, nil
	}
	return first, last - first + 1, nil
}

// readFilePublished parses a single port of a file, with an error that does not repeat the text.
func readFilePublished(text string) (model.Published, error) {
	m, err := parsePortMapping(text)
	if err != nil || text == "" || !isPlain(m) {
		return model.Published{}, errors.New("use a port of the node such as 30080 or 30053/udp, or any for a free " +
			"one; for targets, ranges and public ports write ports: [80:8080]")
	}
	return m.Published(), nil
}

// readFileMapping parses an element of a file's list of ports, with an error that does not repeat the text.
func readFileMapping(text string) (model.PortMapping, error) {
	m, err := parsePortMapping(text)
	if err != nil || strings.TrimSpace(text) == "" {
		return m, errors.New("use [ADDRESS:]PORT[:TARGET][/udp] such as 80:8080, any:53/udp or " +
			"127.0.0.1:5000-5009:6000-6009, with an IPv4 address and ranges of equal length")
	}
	return m, nil
}

// addPortRules adds the rules for the lists of ports in a file.
func addPortRules(rules map[string]yamlfile.Field) {
	refuse := func(string) (any, error) { return nil, errors.New("the server sets it; remove the key") }
	for _, key := range []string{"ports", "runtime.ports"} {
		rules[key] = yamlfile.Field{Example: "80:8080", Parse: parsedBy(readFileMapping)}
		rules[key+".port"] = yamlfile.Field{Example: "80"}
		rules[key+".target"] = yamlfile.Field{Example: "8080", NonZero: true}
		rules[key+".count"] = yamlfile.Field{Example: "10", NonZero: true}
		rules[key+".protocol"] = yamlfile.Enum(model.TCP, model.UDP)
		rules[key+".assigned"] = yamlfile.Field{Parse: refuse}
	}
}

// MovePorts copies the key ports of a file to runtime.ports, for which it is short.
func MovePorts(file *yamlfile.File, ports []model.PortMapping, to *model.Runtime) error {
	if ports == nil {
		return nil
	}
	if to.Ports != nil {
		return exit.UsageError("%w", file.Errorf("ports", "runtime.ports is the same list; remove one"))
	}
	to.Ports = ports
	return nil
}

// FormatPorts returns a list of ports in the syntax of --publish.
func FormatPorts(ports []model.PortMapping) string {
	texts := make([]string, len(ports))
	for i, m := range ports {
		texts[i] = m.String()
	}
	return strings.Join(texts, ", ")
}
