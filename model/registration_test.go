package model_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestRegistration_Validate(t *testing.T) {
	valid := func() *model.Registration {
		return &model.Registration{Cluster: "c", Protocol: "http", Service: "web", Address: "10.0.0.5"}
	}
	r := valid()
	r.Address = "2001:DB8:0::5"
	if err := r.Validate(); err != nil || r.Address != "2001:db8::5" || r.Priority != model.DefaultPriority {
		t.Errorf("got %v, %+v", err, r)
	}
	zero, many, below := 0, 65536, -time.Second
	fraction := 1500 * time.Millisecond
	for _, c := range []struct {
		field string
		spoil func(*model.Registration)
	}{
		{"cluster", func(r *model.Registration) { r.Cluster = "" }},
		{"cluster", func(r *model.Registration) { r.Cluster = "a.b" }},
		{"protocol", func(r *model.Registration) { r.Protocol = "1http" }},
		{"service", func(r *model.Registration) { r.Service = "web*" }},
		{"service", func(r *model.Registration) { r.Service = strings.Repeat("x", 64) }},
		{"address", func(r *model.Registration) { r.Address = "" }},
		{"address", func(r *model.Registration) { r.Address = "localhost" }},
		{"address", func(r *model.Registration) { r.Address = "010.0.0.5" }},
		{"address", func(r *model.Registration) { r.Address = "[::1]" }},
		{"address", func(r *model.Registration) { r.Address = "fe80::1%eth0" }},
		{"address", func(r *model.Registration) { r.Address = "10.0.0.0/8" }},
		{"port", func(r *model.Registration) { r.Port = &zero }},
		{"port", func(r *model.Registration) { r.Port = &many }},
		{"priority", func(r *model.Registration) { r.Priority = -1 }},
		{"priority", func(r *model.Registration) { r.Priority = 256 }},
		{"ttl", func(r *model.Registration) { r.TTL = new(time.Duration) }},
		{"ttl", func(r *model.Registration) { r.TTL = &below }},
		{"ttl", func(r *model.Registration) { r.TTL = &fraction }},
		{"annotations", func(r *model.Registration) { r.Annotations = model.Map{"": "x"} }},
		{"annotations.a", func(r *model.Registration) { r.Annotations = model.Map{"a": "\x00"} }},
		{"annotations", func(r *model.Registration) {
			r.Annotations = model.Map{}
			for k := range strings.SplitSeq("abcdefghi", "") {
				r.Annotations[k] = strings.Repeat("x", model.MaxMapValueBytes)
			}
		}},
	} {
		r := valid()
		c.spoil(r)
		if e, ok := errors.AsType[*model.Error](r.Validate()); !ok || e.Code != model.Invalid || e.Field != c.field {
			t.Errorf("%+v: got %v, want something about %s", r, e, c.field)
		}
	}
}

// A priority that is given is one; without one it is the default.
func TestRegister_PriorityIsOne(t *testing.T) {
	for p, valid := range map[int]bool{1: true, 255: true, 0: false, -1: false, 256: false} {
		in := model.RegisterInput{Priority: &p}
		spec := model.RegistrationSpec{Cluster: "prod", Protocol: "http", Priority: &p}
		for field, err := range map[string]error{"priority": in.Validate(), "entry.priority": spec.Validate("entry")} {
			if (err == nil) != valid || err != nil && !strings.HasPrefix(err.Error(), field+": ") {
				t.Errorf("%d: %v", p, err)
			}
		}
	}
	in, spec := model.RegisterInput{}, model.RegistrationSpec{Cluster: "prod", Protocol: "http"}
	if err := errors.Join(in.Validate(), spec.Validate("entry")); err != nil || in.Registration().Priority != model.DefaultPriority {
		t.Errorf("%v: %+v, %+v", err, in.Registration(), spec)
	}
}

func TestRegistrationSpec_Templates(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		says string // empty: it is taken
	}{
		"a field":                {"{{ .Node.ID }}", ""},
		"a label":                {"{{ .Node.Labels.zone }}", ""},
		"a condition":            {`{{ if eq .Node.Labels.zone "a" }}near{{ else if not .Service.Port }}no{{ else }}far{{ end }}`, ""},
		"with":                   {`{{ with .Node.Labels.zone }}{{ . }} of {{ $.Node.ID }}{{ else }}none{{ end }}`, ""},
		"an index":               {`{{ index .Instance.Labels "a.b" | len }}`, ""},
		"a method":               {`{{ (.Instance.CreatedAt.UTC).Year }}`, ""},
		"a comment":              {`{{/* nothing */}}`, ""},
		"braces that are closed": {`}} {`, ""},
		"half of one":            {"{{ .Node.ID", "not a valid template"},
		"a function of no one":   {"{{ getenv \"HOME\" }}", "not a valid template"},
		"a loop without end":     {"{{ range 9223372036854775807 }}{{ end }}", "range"},
		"a loop within":          {"{{ if true }}{{ with 1 }}{{ range 10 }}x{{ end }}{{ end }}{{ end }}", "range"},
		"a wide number":          {`{{ printf "%1000000d" 1 }}`, "printf"},
		"a wide one in a pipe":   {`{{ if (1 | printf "%1000000d" | len) }}{{ end }}`, "printf"},
		"itself":                 {`{{ define "x" }}{{ template "x" }}{{ end }}`, "a nested template"},
		"one that calls itself":  {`{{ template "template" }}`, "template"},
		"a variable":             {`{{ $x := "xxxxxxxx" }}{{ $x }}`, "$x"},
		"a call":                 {`{{ call .Node.Clone }}`, "call"},
	} {
		t.Run(name, func(t *testing.T) {
			spec := model.RegistrationSpec{Cluster: "c", Protocol: "http", Annotations: model.Map{"a": c.text}}
			err := spec.Validate("entry")
			refused, _ := errors.AsType[*model.Error](err)
			switch {
			case c.says == "" && err != nil:
				t.Errorf("refused: %v", err)
			case c.says != "" && (refused == nil || refused.Field != "entry.annotations.a" || !strings.Contains(err.Error(), c.says)):
				t.Errorf("got %v, want something about %q", err, c.says)
			}
			if _, err := (model.EntryFacts{}).FillIn("a", c.text); c.says != "" && err == nil {
				t.Error("it is filled in all the same")
			}
		})
	}
	address := model.RegistrationSpec{Cluster: "c", Protocol: "http", Address: "{{ .Node.Addr }}"}
	if err := address.Validate("entry"); err != nil {
		t.Errorf("an address: %v", err)
	}
	address.Address = "{{ range 3 }}1{{ end }}"
	if e, ok := errors.AsType[*model.Error](address.Validate("entry")); !ok || e.Field != "entry.address" {
		t.Errorf("an address that is odd: %+v", e)
	}
}

func TestEntryFacts_FillIn(t *testing.T) {
	facts := model.EntryFacts{Node: &model.Node{ID: "n1", Labels: model.Map{"zone": "a"}}, Instance: &model.Instance{}, Service: &model.Service{StatusReason: strings.Repeat("x", 1000)}}
	for text, want := range map[string]string{
		"plain": "plain", "{{ .Node.ID }}/{{ .Node.Labels.zone }}": "n1/a", "{{/* nothing */}}": "",
	} {
		if got, err := facts.FillIn("a", text); err != nil || got != want {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	}
	for text, says := range map[string]string{
		"{{ .Node.Labels.rack }}": "no entry", "{{ .Nod.ID }}": "Nod", "{{ .Service.Publish.Port }}": "nil pointer",
		strings.Repeat("{{ .Service.StatusReason }}", 33): "too long",
	} {
		if got, err := facts.FillIn("a", text); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%.40s: got %.40q, %v; want something about %q", text, got, err, says)
		}
	}
}
