package cli

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/model"
)

// labelPrefix starts the --filter keys for labels, such as label.app=web.
const labelPrefix = "label."

// criterion is a key by which a list can be filtered.
type criterion[F any] struct {
	key   string
	flag  string   // help of the flag with the same name; empty: no such flag
	words []string // allowed values, case-insensitive; nil: any text
	many  bool     // accepts several values, of which one has to match
	add   func(filter *F, value string)
}

// narrowing has the --filter flag of a list command and the flags for single keys.
type narrowing[F any] struct {
	criteria []criterion[F]
	label    func(filter *F, labels model.Map) // nil: the objects have no labels

	terms  []string
	short  map[string]*[]string // by key
	labels map[string]string
}

const filterHelp = "only results that match `KEY=VALUE`, with the keys "

func (n *narrowing[F]) declare(f *pflag.FlagSet) {
	n.short = map[string]*[]string{}
	for _, c := range n.criteria {
		if c.flag == "" {
			continue
		}
		n.short[c.key] = new([]string)
		if c.many {
			f.StringSliceVar(n.short[c.key], c.key, nil, c.flag)
		} else {
			f.StringArrayVar(n.short[c.key], c.key, nil, c.flag)
		}
	}
	if n.label != nil {
		f.StringToStringVar(&n.labels, "label", nil, "only results with the label `KEY=VALUE`; may be repeated")
	}
	f.StringSliceVar(&n.terms, "filter", nil,
		filterHelp+listed(n.keys(), "and")+"; may be repeated or separated by commas")
}

// keys returns the keys of --filter.
func (n *narrowing[F]) keys() []string {
	keys := make([]string, 0, len(n.criteria)+1)
	for _, c := range n.criteria {
		keys = append(keys, c.key)
	}
	if n.label != nil {
		keys = append(keys, labelPrefix+"KEY")
	}
	return keys
}

// choices returns the allowed values by key; nil for any text.
func (n *narrowing[F]) choices() map[string][]string {
	choices := map[string][]string{}
	for _, c := range n.criteria {
		choices[c.key] = c.words
	}
	return choices
}

// filter combines all flags into one filter.
func (n *narrowing[F]) filter() (*F, error) {
	s := selection[F]{narrowing: n, filter: new(F), labels: model.Map{}, given: map[string]string{}}
	for _, c := range n.criteria {
		if n.short[c.key] == nil {
			continue
		}
		for _, value := range *n.short[c.key] {
			if err := s.add("--"+c.key+" "+value, c.key, value); err != nil {
				return nil, err
			}
		}
	}
	for key, value := range n.labels {
		if err := s.add("--label "+key+"="+value, labelPrefix+key, value); err != nil {
			return nil, err
		}
	}
	for _, term := range n.terms {
		key, value, ok := strings.Cut(term, "=")
		if !ok {
			return nil, usageError("--filter: %s is not KEY=VALUE; KEY is %s", quote(term), listed(n.keys(), "or"))
		}
		if err := s.add("--filter "+term, strings.TrimSpace(key), value); err != nil {
			return nil, err
		}
	}
	if len(s.labels) > 0 {
		n.label(s.filter, s.labels)
	}
	return s.filter, nil
}

// selection builds a filter.
type selection[F any] struct {
	*narrowing[F]
	filter *F
	labels model.Map
	given  map[string]string // by key, as written by the user
}

// add applies one value; written is the user's text for error messages.
func (s *selection[F]) add(written, key, value string) error {
	if label, ok := strings.CutPrefix(key, labelPrefix); ok && s.label != nil {
		if label == "" {
			return usageError(
				"%s: the label's key is missing; write for example label.app=web", cut(oneLine(written), 80))
		}
		s.labels[label] = value
		return s.once(written, key)
	}
	at := slices.IndexFunc(s.criteria, func(c criterion[F]) bool { return c.key == key })
	if at < 0 {
		return usageError("--filter: unknown key %s; use %s", quote(key), listed(s.keys(), "or"))
	}
	c := s.criteria[at]
	if c.words != nil {
		word := slices.IndexFunc(c.words, func(word string) bool { return strings.EqualFold(word, value) })
		if word < 0 {
			return usageError(
				"%s: %s is not a valid %s; use %s", cut(oneLine(written), 80), quote(value), key, listed(c.words, "or"))
		}
		value = c.words[word]
	}
	if value == "" {
		return usageError("%s: the value is missing", cut(oneLine(written), 80))
	}
	c.add(s.filter, value)
	if c.many {
		return nil
	}
	return s.once(written, key)
}

// once refuses a second value for a key that accepts only one.
func (s *selection[F]) once(written, key string) error {
	if before, twice := s.given[key]; twice {
		return usageError(
			"%s: %s was already given with %s; use one of them",
			cut(oneLine(written), 80), key, cut(oneLine(before), 80))
	}
	s.given[key] = written
	return nil
}

// listed joins words as in a sentence: a, b or c.
func listed(words []string, last string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " " + last + " " + words[len(words)-1]
}

// texts converts the values of an enumeration to strings.
func texts[S ~string](values []S) []string {
	out := make([]string, len(values))
	for i, v := range values {
		out[i] = string(v)
	}
	return out
}

func nodeNarrowing() *narrowing[model.NodeFilter] {
	type filter = model.NodeFilter
	return &narrowing[filter]{
		criteria: []criterion[filter]{
			{
				key: "status", flag: "only nodes with this `STATUS`; may be repeated",
				words: texts(liveNodeStatuses()), many: true,
				add: func(f *filter, v string) { f.Status = append(f.Status, model.NodeStatus(v)) },
			},
			{key: "role", words: texts(nodeRoles()), add: func(f *filter, v string) { role := model.NodeRole(v); f.Role = &role }},
			{
				key: "schedulable", words: []string{"true", "false"},
				add: func(f *filter, v string) { yes := v == "true"; f.Schedulable = &yes },
			},
		},
		label: func(f *filter, labels model.Map) { f.Labels = labels },
	}
}

// liveNodeStatuses returns the statuses of listed nodes.
func liveNodeStatuses() []model.NodeStatus {
	return []model.NodeStatus{model.Healthy, model.Unhealthy}
}

func nodeRoles() []model.NodeRole { return model.NodeRoles() }

func instanceNarrowing() *narrowing[model.InstanceFilter] {
	type filter = model.InstanceFilter
	return &narrowing[filter]{
		criteria: []criterion[filter]{
			{
				key: "status", flag: "only instances with this `STATUS`; may be repeated",
				words: texts(model.InstanceStatuses()), many: true,
				add: func(f *filter, v string) { f.Status = append(f.Status, model.InstanceStatus(v)) },
			},
			{
				key: "node", flag: "only instances on this `NODE`, by id or uid",
				add: func(f *filter, v string) { f.NodeID = &v },
			},
			{
				key: "type", flag: "only instances of this `TYPE`", words: instanceTypes(),
				add: func(f *filter, v string) { size := model.InstanceType(v); f.Type = &size },
			},
			{key: "name", flag: "only instances with this `NAME`", add: func(f *filter, v string) { f.Name = &v }},
		},
		label: func(f *filter, labels model.Map) { f.Labels = labels },
	}
}

func instanceTypes() []string {
	var names []string
	for _, t := range model.InstanceTypes() {
		names = append(names, string(t.Type))
	}
	return names
}

func serviceNarrowing() *narrowing[model.ServiceFilter] {
	type filter = model.ServiceFilter
	return &narrowing[filter]{criteria: []criterion[filter]{
		{
			key: "status", flag: "only services with this `STATUS`; may be repeated",
			words: texts(model.ServiceStatuses()), many: true,
			add: func(f *filter, v string) { f.Status = append(f.Status, model.ServiceStatus(v)) },
		},
		{
			key: "health", flag: "only services with this `HEALTH`; may be repeated",
			words: texts(serviceHealths()), many: true,
			add: func(f *filter, v string) { f.Health = append(f.Health, model.ServiceHealth(v)) },
		},
		{key: "name", flag: "only services with this `NAME`", add: func(f *filter, v string) { f.Name = &v }},
		{
			key: "instance", flag: "only services in this `INSTANCE`",
			add: func(f *filter, v string) { f.InstanceID = new(model.InstanceID(v)) },
		},
		{
			key: "node", flag: "only services on this `NODE`, by id or uid",
			add: func(f *filter, v string) { f.NodeID = &v },
		},
	}}
}

func serviceHealths() []model.ServiceHealth {
	return []model.ServiceHealth{model.HealthOK, model.HealthWarning, model.HealthBad, model.HealthUnknown}
}
