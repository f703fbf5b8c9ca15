package imagebuild

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/internal/text/textfile"
)

// argumentsLabel has a checksum of the build arguments that an image was made with.
const argumentsLabel = "muster.build-args"

var (
	variableUse    = lazy.Regexp(`\$\{?(\w+)`)
	heredoc        = lazy.Regexp(`(?:^|\s)\d*<<-?["']?([A-Za-z_][\w.-]*)`)
	backtickEscape = lazy.Regexp("(?im)^#\\s*escape\\s*=\\s*`")
)

// keyCacheByArguments works around the layer cache of Podman and Buildah, which compares instructions other than RUN
// without the values of their build arguments. It builds from a copy of the Dockerfile in dir, in which a label with a
// checksum of the values precedes these instructions. --no-cache would not do: the next build takes the wrong layer
// again.
func (b *Build) keyCacheByArguments(ctx context.Context, dir string) error {
	values := b.argumentValues()
	path := b.findDockerfile()
	text, err := os.ReadFile(path)
	if err != nil { // as for a remote context. A label at the end still corrects the last stage
		if len(values) > 0 && b.usesBuildah(ctx) {
			b.Extra = append(slices.Clip(b.Extra), "--label="+labelFor(values))
		}
		return nil
	}
	labelled := labelArgumentUses(string(text), values)
	if labelled == string(text) || !b.usesBuildah(ctx) {
		return nil
	}
	b.File = filepath.Join(dir, "Dockerfile")
	for _, suffix := range []string{".containerignore", ".dockerignore"} {
		if _, err := os.Stat(path + suffix); err == nil {
			b.Extra = slices.Concat([]string{"--ignorefile=" + path + suffix}, b.Extra)
			break
		}
	}
	return os.WriteFile(b.File, []byte(labelled), 0o600)
}

// usesBuildah also recognises a Podman that is named docker.
func (b *Build) usesBuildah(ctx context.Context) bool {
	if b.Builder != "docker" {
		return true
	}
	text, _ := b.command(ctx, "build", "--help").Output() // the build reports a docker that does not work
	return slices.Contains(strings.Fields(string(text)), "--layers")
}

// findDockerfile returns "" unless the instructions are in one regular file that needs no preprocessor.
func (b *Build) findDockerfile() string {
	if len(b.flagValues("--file"))+len(b.flagValues("-f")) > 0 || filepath.Ext(b.File) == ".in" {
		return ""
	}
	paths := []string{filepath.Join(b.dir, "Containerfile"), filepath.Join(b.dir, "Dockerfile")}
	if b.File != "" {
		paths = []string{b.File, filepath.Join(b.dir, b.File)}
	}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && filepath.IsAbs(b.dir) {
			return path
		}
	}
	return ""
}

// flagValues returns the values of a flag among the builder's arguments.
func (b *Build) flagValues(flag string) (values []string) {
	for k, arg := range b.Extra {
		if value, found := strings.CutPrefix(arg, flag+"="); found {
			values = append(values, value)
		} else if arg == flag && k+1 < len(b.Extra) {
			values = append(values, b.Extra[k+1])
		}
	}
	return values
}

const maxArgumentFile = 16 << 20

// argumentValues returns the build arguments that the builder gets.
func (b *Build) argumentValues() map[string]string {
	var given []string
	for _, path := range b.flagValues("--build-arg-file") {
		text, _ := textfile.Read(path, maxArgumentFile) // the builder reports it
		given = append(given, strings.Split(string(text), "\n")...)
	}
	values := map[string]string{}
	for _, argument := range append(given, b.flagValues("--build-arg")...) {
		name, value, isSet := strings.Cut(argument, "=")
		if !isSet {
			value, isSet = os.LookupEnv(name)
		}
		if isSet {
			values[name] = value
		}
	}
	return values
}

func labelFor(inputs any) string {
	return fmt.Sprintf("%s=%.8x", argumentsLabel, sha256.Sum256(fmt.Appendf(nil, "%q", inputs)))
}

// labelArgumentUses returns a Dockerfile with a label before each instruction that expands a build argument.
func labelArgumentUses(text string, values map[string]string) string {
	var out strings.Builder
	inputs := map[string]string{} // a checksum of all that decides the value of an argument, by its name
	inputsOf := func(instruction string) (used []string) {
		for _, match := range variableUse().FindAllStringSubmatch(instruction, -1) {
			if sum, isArgument := inputs[match[1]]; isArgument {
				used = append(used, sum)
			}
		}
		return used
	}
	for _, instruction := range splitInstructions(text) {
		used := inputsOf(instruction)
		switch keywordOf(instruction) {
		case "ARG":
			for _, word := range strings.Fields(instruction)[1:] {
				name, _, _ := strings.Cut(word, "=")
				value, isGiven := values[name]
				inputs[name] = labelFor([]any{inputs[name], instruction, used, value, strconv.FormatBool(isGiven)})
			}
		case "ADD", "COPY", "ENV", "EXPOSE", "LABEL", "STOPSIGNAL", "USER", "VOLUME", "WORKDIR":
			if len(used) > 0 {
				out.WriteString("LABEL " + labelFor(used) + "\n")
			}
		}
		out.WriteString(instruction)
	}
	return out.String()
}

func keywordOf(instruction string) string {
	text, _ := textfile.Decode([]byte(instruction)) // the builder reports what is not text
	for word := range strings.FieldsSeq(string(text)) {
		return strings.ToUpper(word)
	}
	return ""
}

// splitInstructions cuts a Dockerfile into comments, empty lines, and instructions with their further lines.
func splitInstructions(text string) (all []string) {
	escape := `\`
	if backtickEscape().MatchString(text) {
		escape = "`"
	}
	continues := false
	var ends []string // of the open here-documents
	for line := range strings.Lines(text) {
		if !continues && len(ends) == 0 {
			all = append(all, "")
		}
		all[len(all)-1] += line
		switch trimmed := strings.TrimSpace(line); {
		case !continues && len(ends) > 0:
			if trimmed == ends[0] {
				ends = ends[1:]
			}
		case trimmed != "" && !strings.HasPrefix(trimmed, "#"):
			continues = strings.HasSuffix(trimmed, escape)
			for _, match := range heredoc().FindAllStringSubmatch(line, -1) {
				ends = append(ends, match[1])
			}
		}
	}
	return all
}
