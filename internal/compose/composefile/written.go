package composefile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"github.com/muster-cloud/muster/internal/compose/placeholder"
)

// maxFlatKeyBytes bounds the result of FlattenYAML, which repeats each key in all keys below it.
const maxFlatKeyBytes = 128

// WrittenService is a service as the files have it before a !reset or a profile removes it, or a part of it.
type WrittenService struct {
	Name  string
	files *Files
}

// WrittenServices returns the services of all files, sorted by name.
func (f *Files) WrittenServices() (all []WrittenService) {
	names := map[string]bool{}
	for _, d := range f.documents {
		if services, ok := d.top().child("services"); ok && !d.isBase {
			for name := range services.entries() {
				names[name] = true
			}
		}
	}
	for _, name := range sortedKeys(names) {
		all = append(all, WrittenService{name, f})
	}
	return all
}

// writtenAt returns the values of a key, the prevailing one last.
func (f *Files) writtenAt(at Path) []place {
	all := slices.DeleteFunc(f.candidates(at), func(p place) bool {
		return p.depth != len(at) || p.node.Tag == "!reset"
	})
	slices.Reverse(all)
	return all
}

func (s WrittenService) values(keys ...string) []place {
	return s.files.writtenAt(Path{"services", s.Name}.To(keys...))
}

func (s WrittenService) elements(key string) (all []place) {
	for _, value := range s.values(key) {
		all = append(all, value.elements()...)
	}
	return all
}

// textOf returns "" if the key is missing.
func (p place) textOf(key string) string {
	if child, ok := p.child(key); ok {
		return child.text()
	}
	return ""
}

// Texts returns each value of a key, the prevailing one last. The elements of a list are joined by spaces.
func (s WrittenService) Texts(key string) (all []string) {
	for _, value := range s.values(key) {
		var words []string
		for _, element := range value.elements() {
			words = append(words, element.text())
		}
		all = append(all, strings.Join(words, " "))
	}
	return all
}

// Pairs returns variables or labels, with those in the files of fileKey, and whether all of these could be read.
func (s WrittenService) Pairs(fileKey string, keys ...string) (pairs types.Mapping, complete bool) {
	pairs = types.Mapping{}
	reader := *s.files // a removed service causes no finding
	reader.findings = nil
	for _, p := range s.elements(fileKey) {
		file := types.EnvFile{
			Path:     resolve(p.in.dir, cmp.Or(p.text(), p.textOf("path"))),
			Required: p.textOf("required") != "false",
			Format:   p.textOf("format"),
		}
		reader.readServiceFile(Path{"services", s.Name, fileKey}, file, pairs, p.in.lookup)
	}
	for _, value := range s.values(keys...) {
		for name, p := range value.entries() {
			if p.node.Tag == "!!null" {
				pairs[name], _ = p.in.lookup(name)
			} else if p.node.Tag != "!reset" {
				pairs[name] = p.text()
			}
		}
		for _, p := range value.elements() {
			name, text, isSet := strings.Cut(p.text(), "=")
			if !isSet {
				text, isSet = p.in.lookup(name)
			}
			if isSet {
				pairs[name] = text
			}
		}
	}
	for name, value := range pairs {
		if strings.HasPrefix(name, "TRAEFIK_") && strings.Contains(value, string(placeholder.Variable)) {
			return pairs, false // the setting is on the server
		}
	}
	return pairs, reader.Refusals() == 0
}

// Ports returns the forwarded ports that are valid, without ranges.
func (s WrittenService) Ports() (all []types.ServicePortConfig) {
	for _, p := range s.elements("ports") {
		if short := cmp.Or(p.text(), p.textOf("target")); !strings.Contains(short, "-") {
			ports, _ := types.ParsePortConfig(short)
			for _, port := range ports {
				port.HostIP = cmp.Or(port.HostIP, p.textOf("host_ip"))
				port.Published = cmp.Or(port.Published, p.textOf("published"))
				all = append(all, port)
			}
		}
	}
	return all
}

// MountedFile returns the file that a mount or a config puts at a path. The error is fs.ErrNotExist if there is none,
// and another error if a file may exist but cannot be read here.
func (s WrittenService) MountedFile(path string) ([]byte, error) {
	for _, p := range slices.Backward(s.elements("configs")) {
		source := cmp.Or(p.text(), p.textOf("source"))
		definitions := s.files.writtenAt(Path{"configs", source})
		if cmp.Or(p.textOf("target"), "/"+source) != path || len(definitions) == 0 {
			continue
		}
		config := definitions[len(definitions)-1]
		if content := config.textOf("content"); content != "" {
			return []byte(content), nil
		}
		return s.files.readMounted(resolve(config.in.dir, config.textOf("file")), "")
	}
	missing := fs.ErrNotExist
	for _, p := range slices.Backward(s.elements("volumes")) {
		short := strings.Split(p.text()+":", ":")
		source, target := cmp.Or(short[0], p.textOf("source")), cmp.Or(short[1], p.textOf("target"))
		rest, isBelow := strings.CutPrefix(path+"/", strings.TrimSuffix(target, "/")+"/")
		if !isBelow || target == "" {
			continue
		}
		if !strings.HasPrefix(source, ".") { // a volume, or a path of the machine that ran it
			missing = ErrNoDisk
		} else if text, err := s.files.readMounted(resolve(p.in.dir, source), rest); !errors.Is(err, fs.ErrNotExist) {
			return text, err
		}
	}
	return nil, missing
}

func (f *Files) readMounted(source, below string) ([]byte, error) {
	if f.source.Dir == "" {
		return nil, ErrNoDisk
	}
	if _, err := os.Stat(source); err != nil {
		return nil, ErrNoDisk
	}
	return f.ReadFile(filepath.Join(source, below), MaxFileBytes)
}

// FlattenYAML returns the values of a YAML file by their keys, joined by dots. Lists are joined by commas. It returns
// nil for a file that is invalid, or above the limits of a Compose file.
func FlattenYAML(text []byte) map[string]string {
	var root yaml.Node
	if yaml.Unmarshal(text, &root) != nil || len(root.Content) == 0 || root.Content[0].Kind != yaml.MappingNode {
		return nil
	}
	if _, problem := (&extent{limit: maxPastedNodes}).measure(root.Content[0], 0); problem != "" {
		return nil
	}
	flat := map[string]string{}
	(&document{root: root.Content[0]}).top().flattenInto(flat)
	return flat
}

func (p place) flattenInto(flat map[string]string) {
	for key, child := range p.entries() {
		if len(key) > maxFlatKeyBytes {
			continue
		}
		var values []string
		for _, element := range child.elements() {
			values = append(values, element.node.Value)
		}
		flat[strings.Join(child.keys, ".")] = strings.Join(values, ",")
		child.flattenInto(flat)
	}
}
