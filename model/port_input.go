package model

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// checkPorts refuses invalid mappings, too many ports, and a node port that occurs twice.
func checkPorts(field string, ports []PortMapping) error {
	total := 0
	taken := map[NodePort]bool{}
	for i, m := range ports {
		item := fmt.Sprintf("%s[%d]", field, i)
		if err := m.validate(item); err != nil {
			return err
		}
		if total += m.Size(); total > MaxPorts {
			return InvalidField(field, "there are more than %d ports; each port of a range counts", MaxPorts)
		}
		for one := range EachPort(m) {
			if taken[one.NodePort()] {
				return InvalidField(item, "port %s of the node is listed twice; give it one target and one address",
					one.NodePort())
			}
			taken[one.NodePort()] = true
		}
	}
	return nil
}

func (m PortMapping) validate(field string) error {
	switch p := m.Published(); {
	case m.Port < 0 || m.Port > lastPort:
		return InvalidField(field+".port", "%d is not between 1 and 65535; omit it for any free port", m.Port)
	case m.Target < 0 || m.Target > lastPort:
		return InvalidField(field+".target", "%d is not between 1 and 65535", m.Target)
	case m.Count < 0 || m.Count > MaxPorts:
		return InvalidField(field, "a range has 1 to %d ports", MaxPorts)
	case max(m.Port, m.Target)+m.Size()-1 > lastPort:
		return InvalidField(field, "the range ends above 65535")
	case p.Protocol != TCP && p.Protocol != UDP:
		return InvalidField(field+".protocol", "%.80q is not supported; use TCP or UDP", m.Protocol)
	case !p.addressIsValid():
		return InvalidField(field+".address", "%.80q is not an IPv4 address; use one of the node's, 0.0.0.0 for all "+
			"of them, or 127.0.0.1 for none", m.Address)
	}
	return nil
}

// checkOnePortForm refuses a single port beside a list that lacks it. So what the API shows is a valid input.
func checkOnePortForm(single *Published, list []PortMapping) error {
	if single == nil || len(list) == 0 {
		return nil
	}
	for _, m := range list {
		if m.Port != 0 && m.Port < single.Port && single.Port < m.Port+m.Size() {
			m.Port = single.Port
		}
		if m.Published() == *single {
			return nil
		}
	}
	return InvalidField("publish", "there is a list of ports too; move this port into the list")
}

// portSettings are the port of a service, and the node ports that lead to it in either of their two forms.
type portSettings struct {
	port     int
	publish  *Published
	mappings []PortMapping
}

// resolve completes the mappings, and derives port and publish from them. given is the port of the original input;
// s.port may be the image's by now. A list that port and publish describe completely is dropped, so that both spellings
// give the same release, which every agent can run.
func (s *portSettings) resolve(given int, exposed []ImagePort) error {
	if given == NoPort {
		s.port = 0
	}
	ports := slices.Clone(s.mappings)
	if len(ports) == 0 {
		return nil
	}
	if err := first(checkPorts("runtime.ports", ports), checkOnePortForm(s.publish, ports)); err != nil {
		return err
	}
	sameNumbers := len(ports) > 1 && keepsNumbers(ports, s.port, exposed)
	for i := range ports {
		m := &ports[i]
		m.Count = m.Size()
		m.Protocol = cmp.Or(m.Protocol, TCP)
		if sameNumbers || m.Count > 1 {
			m.Target = cmp.Or(m.Target, m.Port)
		}
		if m.Target = cmp.Or(m.Target, s.port); m.Target == 0 {
			return InvalidField(fmt.Sprintf("runtime.ports[%d]", i),
				"there is no port to forward to; give a target, as in 80:8080")
		}
	}
	if given == 0 {
		s.port = ports[0].Target
	}
	s.publish = publishedFor(ports, s.port)
	if len(ports) == 1 && ports[0].Count == 1 && !ports[0].Public && s.publish != nil {
		ports = nil
	}
	s.mappings = ports
	return nil
}

// resolvePorts applies portSettings.resolve to the input.
func (in *DeployServiceInput) resolvePorts(given int, exposed []ImagePort) error {
	ports := portSettings{in.Port, in.Publish, in.Runtime.Ports}
	err := ports.resolve(given, exposed)
	in.Port, in.Publish, in.Runtime.Ports = ports.port, ports.publish, ports.mappings
	return err
}

// keepsNumbers reports whether the mappings without a target lead to their own numbers instead of the service's port.
func keepsNumbers(ports []PortMapping, servicePort int, exposed []ImagePort) bool {
	isExposed := map[NodePort]bool{}
	for _, p := range exposed {
		isExposed[NodePort(p)] = true
	}
	return servicePort == 0 || slices.ContainsFunc(ports, func(m PortMapping) bool {
		if m.Target == 0 && isExposed[m.NodePort()] {
			return true
		}
		m.Target = cmp.Or(m.Target, m.Port)
		return m.leadsTo(servicePort)
	})
}

// withoutReplacedPorts returns the settings of an app without the node ports that the input replaces or resets. Publish
// and Runtime.Ports are two forms of one setting.
func (in *DeployAppInput) withoutReplacedPorts(s AppSettings) AppSettings {
	list := in.Runtime.Ports
	resets := slices.Contains(in.Reset, "publish") || slices.Contains(in.Reset, "ports")
	if in.Publish == nil && list == nil && !resets {
		return s
	}
	port := valueOr(s.Port, 0)
	needsPort := func(m PortMapping) bool { return m.Target == 0 || m.leadsTo(port) }
	switch old := s.Runtime.Ports; {
	case len(list) == 0 && port == 0 && len(old) > 0 && old[0].Target != 0:
		s.Port = new(old[0].Target) // 81 after 80:8080 still leads to 8080
	case len(list) > 0 && s.Publish != nil && !slices.ContainsFunc(list, needsPort):
		s.Port = nil // it was the target of the replaced port
	}
	s.Publish = nil
	s.Runtime.Ports = nil
	return s
}

// KeptTarget returns the port to which the single node port of a release leads, if the next release would lead it to
// its own number instead, only because the image exposes that too. Otherwise it returns 0. An unrelated deployment must
// not open another port of the app to the public.
func (r *Release) KeptTarget(next AppSettings, env Map, image *Image) int {
	in := next.service(r.Spec.Name)
	before, after := r.Spec.Ports(), in.Ports()
	isChosen := in.Port != 0 || valueOr(r.Settings.Port, 0) != 0 || env["PORT"] != "" || r.Env["PORT"] != ""
	if isChosen || image == nil || image.OCI == nil || !image.OCI.Config.exposesOwnNumber(after) {
		return 0
	}
	if len(before) != 1 || before[0].NodePort() != after[0].NodePort() {
		return 0
	}
	if !slices.Contains(image.OCI.Config.Ports, ImagePort{r.Spec.Port, after[0].NodePort().Protocol}) {
		return 0
	}
	return r.Spec.Port
}

// portCheck returns the check that an app with a TCP port has by default.
func portCheck() Check {
	return Check{Name: "tcp", Kind: TCPCheck, Interval: 5 * time.Second, Tries: 2}
}

// PortCheckAdvice returns what to do about a new replica that fails the default check of its port, or "".
func (s *Service) PortCheckAdvice() string {
	failed := len(s.CheckResults) == 1 && s.CheckResults[0].Status == CheckCritical
	isNew := s.Replica != nil && !s.Replica.Serving
	if !failed || !isNew || len(s.Checks) != 1 || !reflect.DeepEqual(s.Checks[0], portCheck().WithDefaults()) {
		return ""
	}
	switch found := s.HealthReason + s.CheckResults[0].Output; { // a stored result may lack its output
	case strings.Contains(found, "listens only on"): // the port is right, and the check has the advice
		return ""
	case strings.Contains(found, "listens on 127."), strings.Contains(found, "listens on [::1]"):
		return fmt.Sprintf("make the program listen on 0.0.0.0:%d, because nothing reaches it at localhost", s.Port)
	}
	return fmt.Sprintf("if the app does not listen on port %d, deploy it with another --port, or with --port none",
		s.Port)
}
