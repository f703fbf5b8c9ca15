package composefile

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"github.com/muster-cloud/muster/internal/text/lazy"
)

// maxProbeFindings ends the search for invalid keys.
const maxProbeFindings = 20

var (
	undefinedName = lazy.Regexp(`^service "(.+?)" refers to undefined (\w+) "?([^"]+)"?$`)
	namedService  = lazy.Regexp(`(?:service "?|services[.\[]|reference: )([\w-]+)(?:\]?\.(\w+))?`)
	// errorNoise matches the parts of compose-go's errors that a finding says in its own way.
	errorNoise = lazy.Regexp(`^validating .*?: |: invalid compose project$|^error while interpolating |` +
		`decoding failed due to the following error\(s\): |failed to cast to expected type: |strconv\.\w+: `)
	leadingPath = lazy.Regexp(`^'?(services|networks|volumes|secrets|configs)[.\[]\S+ `)
)

// explainFailure turns an error of compose-go into findings. That error has no line, is only the first, and may quote
// a part of a variable. So each key is loaded alone, to find the invalid ones.
func (f *Files) explainFailure(ctx context.Context, err error) {
	if wrong, ok := errors.AsType[dependencyError](err); ok {
		f.Refuse(f.dependencyKey(wrong.chain[0], wrong.chain[1]), "%v", err)
		return
	}
	text := f.cleanError(err)
	if match := undefinedName().FindStringSubmatch(text); match != nil && match[2] != "build" {
		f.Refuse(Path{"services", match[1], match[2] + "s", match[3]},
			"%q is not defined; add it to the top-level key %ss", match[3], match[2])
		return
	}
	if f.probeKeys(ctx); f.Refusals() > 0 {
		return
	}
	var at Path
	if match := namedService().FindStringSubmatch(text); match != nil {
		at = Path{"services", match[1], match[2]}
	}
	f.refuseAt(f.locate(at), "%s", f.hideParts(text))
}

func (f *Files) dependencyKey(service, other string) Path {
	for _, key := range []string{"depends_on", "links", "volumes_from", "network_mode", "ipc", "pid", "uts", "cgroup"} {
		at := Path{"services", service, key}
		if f.Has(at.To(other)) || f.Has(at) && f.locate(at).hasWord(other) {
			return at.To(other)
		}
	}
	return Path{"services", service, "depends_on"}
}

// hideParts hides the values of all variables, and their fields in short forms, except for names of services.
func (f *Files) hideParts(text string) string {
	variables := f.Variables(nil)
	for _, name := range sortedKeys(variables) {
		value := variables[name]
		for _, part := range append([]string{value}, strings.Fields(strings.ReplaceAll(value, ":", " "))...) {
			if !f.Has(Path{"services", part}) {
				text = HideValues(text, map[string]string{name: part})
			}
		}
	}
	return text
}

func (f *Files) cleanError(err error) string {
	text := errorNoise().ReplaceAllString(strings.Join(strings.Fields(err.Error()), " "), "")
	if len(f.source.Dir) > 1 {
		text = strings.ReplaceAll(text, f.source.Dir+"/", "")
	}
	return strings.NewReplacer("a array", "a list", "a integer", "an integer").Replace(text)
}

func (f *Files) probeKeys(ctx context.Context) {
	for _, d := range f.documents {
		for _, p := range d.top().entries() {
			f.probe(ctx, p)
		}
	}
}

// probe refuses the smallest parts of a value that do not load alone, and reports whether there is one.
func (f *Files) probe(ctx context.Context, p place) (invalid bool) {
	if ctx.Err() != nil || p.node.Tag == "!reset" {
		return false
	}
	err := f.loadAlone(ctx, p)
	if err == nil || f.Refusals() >= maxProbeFindings {
		return err != nil
	}
	for _, part := range p.independentParts() {
		invalid = f.probe(ctx, part) || invalid
	}
	if invalid {
		return true
	}
	text := f.cleanError(err)
	inner := p
	if path := strings.Split(strings.Trim(leadingPath().FindString(text), "': "), "."); len(path) > len(p.keys) {
		inner = p.descend(path[len(p.keys):])
	}
	text = leadingPath().ReplaceAllString(text, "")
	if strings.HasPrefix(text, "must be ") {
		text = "it " + text
	} else if variables := sortedKeys(inner.variables()); len(variables) > 0 {
		text = "it is not valid with the value of " + strings.Join(variables, " and ") +
			"; correct that in the environment or in .env"
	}
	f.refuseAt(inner, "%s", text)
	return true
}

// independentParts returns the parts of a value that are valid or invalid whatever their siblings are.
func (p place) independentParts() (parts []place) {
	inService := p.keys[0] == "services"
	isSettings := inService && (len(p.keys) == 2 || len(p.keys) > 2 &&
		slices.Contains([]string{"deploy", "healthcheck"}, p.keys[2]))
	if len(p.keys) == 1 || isSettings {
		for _, child := range p.entries() {
			parts = append(parts, child)
		}
	}
	if inService && len(p.keys) == 3 && p.node.Kind == yaml.SequenceNode && p.node.Line != 0 {
		for _, element := range p.elements() {
			element.node = &yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{element.node}} // has no line
			parts = append(parts, element)
		}
	}
	return parts
}

func (f *Files) loadAlone(ctx context.Context, p place) (err error) {
	defer recoverAs(&err)
	var value any
	if p.node.Decode(&value) != nil {
		return errStructure
	}
	for _, key := range slices.Backward(p.keys[1:]) {
		value = map[string]any{key: value}
	}
	config := map[string]any{"name": f.Name, p.keys[0]: value}
	details := types.ConfigDetails{ConfigFiles: []types.ConfigFile{{Filename: "file", Config: config}}}
	_, err = loader.LoadWithContext(ctx, details, f.configure, func(o *loader.Options) {
		o.Interpolate.LookupValue = p.in.lookup
		o.SkipConsistencyCheck = true
		o.SkipExtends = true
		o.SkipInclude = true
	})
	return err
}
