package program

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/Masterminds/sprig/v3"
)

var undefined = regexp.MustCompile(`function "(\w+)" not defined`)

// functions returns the template functions that `muster render` supports, both those of sprig and muster's own. Each
// name is followed by " function", in the format of Result.Fields.
func (b *Binary) functions(ctx context.Context) ([]string, error) {
	names := append(slices.Collect(maps.Keys(sprig.TxtFuncMap())), "word", "oneLine", "registrations", "services")
	slices.Sort(names)
	for {
		var text strings.Builder
		for _, name := range names {
			fmt.Fprintf(&text, "{{ if false }}{{ %s }}{{ end }}", name)
		}
		if err := os.WriteFile(filepath.Join(b.dir, "functions.tmpl"), []byte(text.String()), 0o600); err != nil {
			return nil, err
		}
		a, err := b.run(ctx, "render", "--template", "functions.tmpl", "--output", "functions.txt", "--dry-run")
		if err != nil {
			return nil, err
		}
		missing := undefined.FindStringSubmatch(a.err)
		if missing == nil && a.exit != 0 {
			return nil, fmt.Errorf("render a template that calls each function: %s", a.err)
		}
		if missing == nil {
			break
		}
		names = slices.DeleteFunc(names, func(name string) bool { return name == missing[1] })
	}
	for n := range names {
		names[n] += " function"
	}
	return slices.Compact(names), nil
}
