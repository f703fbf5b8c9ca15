package model

import (
	"cmp"
	"errors"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"text/template/parse"
	"time"

	"github.com/muster-cloud/muster/internal/text/units"
)

// The limits and defaults of registrations.
const (
	MaxRegistrations       = 8 // of a service
	DefaultPriority        = 100
	MaxPriority            = 255
	MinRegistrationTTL     = time.Second
	RegistrationTTLForever = time.Duration(-1)
)

// registrationName matches valid names of clusters, services and protocols in the feed.
var registrationName = regexp.MustCompile(`^[a-zA-Z][a-zA-Z\d_-]*$`)

// CheckRegistrationName refuses invalid names for the discovery feed. A valid name starts with a letter and consists of
// letters, digits, hyphens and underscores.
func CheckRegistrationName(field, s string) error {
	if len(s) > MaxNameBytes || !registrationName.MatchString(s) {
		return InvalidField(field, "%.80q is not a valid name for the discovery feed; start with a letter, "+
			"and use letters, digits, hyphens and underscores, at most %d", s, MaxNameBytes)
	}
	return nil
}

// checkPriority refuses a priority outside its range.
func checkPriority(field string, p *int) error {
	return checkBetween(field, valueOr(p, DefaultPriority), 1, MaxPriority)
}

// RegistrationSpec is an entry that a service has in the discovery feed while it is stable.
type RegistrationSpec struct {
	Cluster  string `json:"cluster"`
	Protocol string `json:"protocol"`
	Service  string `json:"service,omitempty"` // empty: the name of the service
	// Address is an IP address or a template. Empty: that of the node if a port is published, else of the instance.
	Address     string `json:"address,omitempty"`
	Port        *int   `json:"port,omitempty"`     // nil: the forwarded port, or that of the service
	Priority    *int   `json:"priority,omitempty"` // 1 to 255, lower values are preferred; nil: DefaultPriority
	Annotations Map    `json:"annotations,omitempty"`
	// TTL is the time after which the entry expires without a refresh; nil for the maximum of the feed, or
	// RegistrationTTLForever.
	TTL *time.Duration `json:"ttl,omitempty"`
}

// Validate refuses an invalid entry. The field of the error starts with prefix.
func (r *RegistrationSpec) Validate(prefix string) error {
	if r.Service != "" {
		if err := CheckRegistrationName(prefix+".service", r.Service); err != nil {
			return err
		}
	}
	if isTemplate(r.Address) {
		if err := checkTemplate(prefix+".address", r.Address); err != nil {
			return err
		}
	} else if r.Address != "" {
		if addr, err := netip.ParseAddr(r.Address); err != nil || addr.Zone() != "" {
			return InvalidField(prefix+".address", "%.80q is not an IP address; omit it for the default", r.Address)
		}
	}
	switch {
	case r.Port != nil && (*r.Port < 1 || *r.Port > 65535):
		return InvalidField(prefix+".port", "%d is not between 1 and 65535", *r.Port)
	case r.TTL != nil && *r.TTL != RegistrationTTLForever && (*r.TTL < MinRegistrationTTL || *r.TTL%time.Second != 0):
		return InvalidField(prefix+".ttl", "%s is not a whole number of seconds, at least one", *r.TTL)
	}
	if err := first(checkPriority(prefix+".priority", r.Priority), CheckAnnotations(prefix+".annotations", r.Annotations)); err != nil {
		return err
	}
	for name, value := range r.Annotations {
		if err := checkTemplate(prefix+".annotations."+name, value); err != nil {
			return err
		}
	}
	return first(
		CheckRegistrationName(prefix+".cluster", r.Cluster),
		CheckRegistrationName(prefix+".protocol", r.Protocol),
	)
}

func checkRegistrations(specs []RegistrationSpec) error {
	if len(specs) > MaxRegistrations {
		return InvalidField("registerWhenStable",
			"there are %d entries, at most %d are allowed", len(specs), MaxRegistrations)
	}
	for i := range specs {
		if err := specs[i].Validate("registerWhenStable"); err != nil {
			return ForItem("registerWhenStable", i, err)
		}
		same := func(o RegistrationSpec) bool {
			return o.Cluster == specs[i].Cluster && o.Protocol == specs[i].Protocol &&
				o.Service == specs[i].Service && o.Address == specs[i].Address
		}
		if slices.ContainsFunc(specs[:i], same) {
			return InvalidField("registerWhenStable",
				"two entries have the same cluster, protocol, service and address; remove one")
		}
	}
	return nil
}

// MaxAnnotationBytes limits the total size of annotations, so that an entry fits into a message of the feed even after
// escaping.
const MaxAnnotationBytes = 32 << 10

// Registration is an endpoint of a service in the discovery feed.
type Registration struct {
	Cluster     string `gorm:"column:cluster" json:"cluster"`
	Protocol    string `gorm:"column:protocol" json:"protocol"`
	Service     string `gorm:"column:service" json:"service"`
	Address     string `gorm:"column:address" json:"address"`   // IP address in canonical form
	Port        *int   `gorm:"column:port" json:"port"`         // nil: none
	Priority    int    `gorm:"column:priority" json:"priority"` // 1 to 255, lower values are preferred
	Annotations Map    `gorm:"column:annotations;serializer:json" json:"annotations"`
	// TTL is the time after which the entry expires without a refresh; nil for the maximum of the feed, or
	// RegistrationTTLForever.
	TTL *time.Duration `gorm:"column:ttl" json:"ttl"`
}

// Validate refuses an invalid entry. It converts the address to its canonical form, and a priority of 0 to
// DefaultPriority.
func (r *Registration) Validate() error {
	r.Priority = cmp.Or(r.Priority, DefaultPriority)
	addr, err := netip.ParseAddr(r.Address)
	switch {
	case err != nil || addr.Zone() != "":
		return InvalidField("address", "%.80q is not an IP address; use one such as 10.0.0.5 or 2001:db8::5", r.Address)
	case r.Port != nil && (*r.Port < 1 || *r.Port > 65535):
		return InvalidField("port", "%d is not between 1 and 65535", *r.Port)
	case r.Priority < 1 || r.Priority > MaxPriority:
		return InvalidField("priority", "%d is not between 1 and %d", r.Priority, MaxPriority)
	}
	r.Address = addr.String()
	return first(
		CheckRegistrationName("cluster", r.Cluster),
		CheckRegistrationName("protocol", r.Protocol),
		CheckRegistrationName("service", r.Service),
		checkTTL("ttl", r.TTL),
		CheckAnnotations("annotations", r.Annotations),
	)
}

// IsRegistrationName reports whether s is a valid name for the feed, regardless of its length.
func IsRegistrationName(s string) bool { return registrationName.MatchString(s) }

// CheckAnnotations refuses invalid maps and those larger than MaxAnnotationBytes.
func CheckAnnotations(field string, m Map) error {
	if err := CheckMap(field, m); err != nil {
		return err
	}
	size := 0
	for k, v := range m {
		size += len(k) + len(v)
	}
	if size > MaxAnnotationBytes {
		return InvalidField(field, "they have %d bytes, at most %d are allowed", size, MaxAnnotationBytes)
	}
	return nil
}

func checkTTL(field string, ttl *time.Duration) error {
	if ttl == nil || *ttl == RegistrationTTLForever {
		return nil
	}
	if *ttl < MinRegistrationTTL || *ttl%time.Second != 0 {
		return InvalidField(field,
			"%s is not a whole number of seconds, at least one; use a duration such as 30s or 1d12h, or never", *ttl)
	}
	return nil
}

// ParseRegistrationTTL parses a TTL: `never`, or a duration with Go's units and d (24 hours), w (7 days), M (30 days)
// and y (365 days). A number alone means seconds. The result must be a whole number of seconds, at least one.
func ParseRegistrationTTL(field, text string) (time.Duration, error) {
	if units.IsNever(text) {
		return RegistrationTTLForever, nil
	}
	ttl, err := units.Duration(text)
	if err != nil || ttl < 0 {
		return 0, InvalidField(field,
			"%.80q is not a time to live; use never, or a duration such as 30s, 5m, 1d12h, 2w", text)
	}
	if err := checkTTL(field, &ttl); err != nil {
		return 0, err
	}
	return ttl, nil
}

// FormatRegistrationTTL returns `never`, or the TTL in Go's format.
func FormatRegistrationTTL(ttl time.Duration) string {
	if ttl == RegistrationTTLForever {
		return "never"
	}
	return ttl.String()
}

// EntryFacts is the data for templates in the address and the annotations of an entry, such as {{ .Node.Addr }}.
type EntryFacts struct {
	Node     *Node
	Instance *Instance
	Service  *Service
}

// FillIn executes the template in a text, or returns the text if it has none. The result has at most
// MaxAnnotationBytes.
func (f EntryFacts) FillIn(field, text string) (string, error) {
	if !isTemplate(text) {
		return text, nil // avoids parsing, because this is called often and templates are rare
	}
	t, err := parseTemplate(field, text)
	if err != nil {
		return "", err
	}
	out := bounded{left: MaxAnnotationBytes}
	if err := t.Execute(&out, f); err != nil {
		return "", InvalidField(field, "the template failed: %v", err).
			orWithoutValues("the template failed" + templateExample)
	}
	return out.text.String(), nil
}

func isTemplate(text string) bool { return strings.Contains(text, "{{") }

const templateExample = "; write for example {{ .Node.Addr }}"

// checkTemplate refuses an invalid template.
func checkTemplate(field, text string) error {
	if !isTemplate(text) {
		return nil
	}
	_, err := parseTemplate(field, text)
	return err
}

// parseTemplate parses a template and refuses actions whose time or memory is not bounded by the length of the text,
// because the server executes it repeatedly.
func parseTemplate(field, text string) (*template.Template, error) {
	t, err := template.New("template").Option("missingkey=error").Parse(text)
	if err != nil {
		return nil, InvalidField(field, "it is not a valid template: %v", err).
			orWithoutValues("it is not a valid template" + templateExample)
	}
	for _, part := range t.Templates() {
		if part != t {
			return nil, InvalidField(field, "it defines a nested template; write its text where it is used")
		}
	}
	if t.Tree == nil {
		return t, nil // only a comment
	}
	if odd := oddIn(t.Root); odd != "" {
		problem := " is not allowed; use fields such as {{ .Node.Addr }}, if, with and else, and the functions " +
			strings.Join(templateFunctions(), ", ")
		return nil, InvalidField(field, "%.80q%s", odd, problem).
			orWithoutValues("a part of the template" + problem)
	}
	return t, nil
}

// templateFunctions returns the allowed functions. Their results are not larger than their arguments.
func templateFunctions() []string {
	return []string{"and", "or", "not", "eq", "ne", "lt", "le", "gt", "ge", "index", "len"}
}

// oddIn returns the first forbidden part of a template, or an empty string.
func oddIn(node parse.Node) string {
	switch n := node.(type) {
	case *parse.ListNode:
		if n == nil {
			return ""
		}
		return firstOdd(n.Nodes)
	case *parse.ActionNode:
		return oddIn(n.Pipe)
	case *parse.IfNode:
		return firstOdd([]parse.Node{n.Pipe, n.List, n.ElseList})
	case *parse.WithNode:
		return firstOdd([]parse.Node{n.Pipe, n.List, n.ElseList})
	case *parse.PipeNode:
		if len(n.Decl) > 0 {
			return n.String()
		}
		return firstOdd(n.Cmds)
	case *parse.CommandNode:
		return firstOdd(n.Args)
	case *parse.ChainNode:
		return oddIn(n.Node)
	case *parse.IdentifierNode:
		if !slices.Contains(templateFunctions(), n.Ident) {
			return n.Ident
		}
		return ""
	case *parse.TextNode, *parse.CommentNode, *parse.FieldNode, *parse.DotNode, *parse.VariableNode,
		*parse.StringNode, *parse.NumberNode, *parse.BoolNode, *parse.NilNode:
		return ""
	}
	return node.String()
}

func firstOdd[T parse.Node](nodes []T) string {
	for _, n := range nodes {
		if odd := oddIn(n); odd != "" {
			return odd
		}
	}
	return ""
}

// bounded is a buffer with a maximum size.
type bounded struct {
	text strings.Builder
	left int
}

func (b *bounded) Write(p []byte) (int, error) {
	if b.left -= len(p); b.left < 0 {
		return 0, errors.New("the result is too long")
	}
	return b.text.Write(p)
}
