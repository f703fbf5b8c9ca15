package spec

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

type registerInput = model.RegisterServiceInput

// serviceSetting describes a setting of a registered service.
type serviceSetting struct {
	field string // as in the API
	flag  string
	// declare adds a flag that writes to the field of given. Nil: `service deploy` has the flag too, in ExposeFlags.
	declare func(f *pflag.FlagSet, s serviceSetting, given *registerInput)

	noun string // names the setting in notes; empty: its flag
	// isSame reports whether a service has the setting of an input. Nil: it does if the two fields are equal.
	isSame func(*registerInput, *client.Service) bool

	// title and show give `service show` a line, unless show returns "". Nil: a section of that command has the setting.
	title string
	show  func(*client.Service) string
}

// serviceSettings has a row for each setting of a registered service. The row gives `service register` and
// `service update` the flag, the name in errors and in notes about differences, and the line of `service show`.
func serviceSettings() []serviceSetting {
	return slices.Concat(exposeSettings(), placeSettings(), []serviceSetting{
		{
			field: "removeAfter",
			flag:  "remove-after",
			declare: func(f *pflag.FlagSet, s serviceSetting, given *registerInput) {
				f.DurationVar(&given.RemoveAfter, s.flag, 0, "remove the service when a check has been CRITICAL for this long")
			},
			title: "removed after",
			show: func(s *client.Service) string {
				if s.RemoveAfter == 0 {
					return ""
				}
				return output.FormatDuration(s.RemoveAfter) + " with a CRITICAL check"
			},
		},
		{
			field: "labels",
			flag:  "label",
			declare: func(f *pflag.FlagSet, s serviceSetting, given *registerInput) {
				f.StringToStringVar((*map[string]string)(&given.Labels), s.flag, nil,
					"label `KEY=VALUE` of the service; may be repeated")
			},
			noun: "labels",
			isSame: func(in *registerInput, s *client.Service) bool {
				return in.Labels == nil || maps.Equal(in.Labels, s.Labels)
			},
			title: "labels",
			show:  func(s *client.Service) string { return output.FormatPairs(s.Labels) },
		},
	})
}

func exposeSettings() []serviceSetting {
	return []serviceSetting{
		{field: "port", flag: "port", noun: "port", isSame: hasPort},
		{field: "publish", flag: "publish", noun: "node port", isSame: hasNodePort},
		{field: "checks", flag: "check", noun: "checks", isSame: hasChecks},
		{field: "registerWhenStable", flag: "register", noun: "entries", isSame: hasEntries},
		{field: "stableFor", flag: "stable-for"},
		{field: "requireReachable", flag: "require-reachable"},
	}
}

// placeSettings say where an external service is. A note never names them, because they identify the service.
func placeSettings() []serviceSetting {
	always := func(*registerInput, *client.Service) bool { return true }
	return []serviceSetting{
		{
			field: "address",
			flag:  "address",
			declare: func(f *pflag.FlagSet, s serviceSetting, given *registerInput) {
				f.StringVar(&given.Address, s.flag, "", "IP address or `HOSTNAME` of a service outside muster")
			},
			isSame: always,
		},
		{
			field: "nodeId",
			flag:  "node",
			declare: func(f *pflag.FlagSet, s serviceSetting, given *registerInput) {
				f.StringVar(&given.NodeID, s.flag, "",
					"`NODE` under which a service outside muster is listed; without --address, the node's address is used")
			},
			isSame: always,
		},
	}
}

// fieldIn returns the setting's field of the struct to which a pointer leads.
func (s serviceSetting) fieldIn(pointer any) reflect.Value {
	isField := func(name string) bool { return strings.EqualFold(name, s.field) }
	return reflect.ValueOf(pointer).Elem().FieldByNameFunc(isField)
}

// applyTo gives an input the value of the setting's flag. The entries of a map are added to those from a file.
func (s serviceSetting) applyTo(in, given *registerInput) {
	target, value := s.fieldIn(in), s.fieldIn(given)
	if entries, isMap := value.Interface().(model.Map); isMap {
		value = reflect.ValueOf(MergeMaps(target.Interface().(model.Map).Clone(), entries))
	}
	target.Set(value)
}

// addTo makes an update change the setting to its value in an input.
func (s serviceSetting) addTo(update *model.UpdateServiceInput, in *registerInput) {
	target, value := s.fieldIn(update), s.fieldIn(in)
	switch {
	case value.Kind() == reflect.Slice && value.IsNil(): // nil would leave the list as it is
		target.Set(reflect.MakeSlice(value.Type(), 0, 0))
	case value.Type() == target.Type():
		target.Set(value)
	default:
		target.Set(value.Addr())
	}
}

func (s serviceSetting) isIn(service *client.Service, input *registerInput) bool {
	if s.isSame != nil {
		return s.isSame(input, service)
	}
	return reflect.DeepEqual(s.fieldIn(input).Interface(), s.fieldIn(service).Interface())
}

// DifferingSettings names the settings in which a service differs from an input.
func DifferingSettings(input model.RegisterServiceInput, service *client.Service) (names []string) {
	for _, setting := range serviceSettings() {
		if !setting.isIn(service, &input) {
			names = append(names, cmp.Or(setting.noun, "--"+setting.flag))
		}
	}
	return names
}

// FormatServiceSettings returns the titles and values of the settings that a service has, for output.PrintFields.
func FormatServiceSettings(service *client.Service) (pairs []string) {
	for _, setting := range serviceSettings() {
		if setting.show != nil && setting.show(service) != "" {
			pairs = append(pairs, setting.title, setting.show(service))
		}
	}
	return pairs
}

func hasPort(in *registerInput, service *client.Service) bool {
	return in.Port <= 0 || in.Port == service.Port
}

func hasNodePort(in *registerInput, service *client.Service) bool {
	isWanted := func(m model.PortMapping) bool { return in.Publish.Port == 0 || in.Publish.Port == m.Port }
	return in.Publish == nil || slices.ContainsFunc(service.Ports, isWanted)
}

func hasChecks(in *registerInput, service *client.Service) bool {
	return slices.EqualFunc(in.Checks, service.Checks, IsSameCheck)
}

// hasEntries reports whether a service has the entries of an input. Nil stands for the default.
func hasEntries(in *registerInput, service *client.Service) bool {
	wanted, stored := in.RegisterWhenStable, service.RegisterWhenStable
	if wanted == nil && service.Address != "" && len(stored) == 1 {
		wanted = []model.RegistrationSpec{
			{Cluster: model.DefaultProject, Protocol: stored[0].Protocol, Service: model.FeedName(service.Name)},
		}
	}
	return slices.EqualFunc(wanted, stored, func(a, b model.RegistrationSpec) bool {
		a.Priority = cmp.Or(a.Priority, new(model.DefaultPriority))
		hasSameAnnotations := maps.Equal(a.Annotations, b.Annotations)
		a.Annotations, b.Annotations = nil, nil
		return hasSameAnnotations && isSameJSON(a, b)
	})
}

// IsSameCheck reports whether two checks are equal once they have their defaults.
func IsSameCheck(a, b model.Check) bool { return isSameJSON(a.WithDefaults(), b.WithDefaults()) }

func isSameJSON(a, b any) bool {
	left, _ := json.Marshal(a) // inputs of the API always encode
	right, _ := json.Marshal(b)
	return bytes.Equal(left, right)
}
