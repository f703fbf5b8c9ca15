package compose_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// numbered repeats a format with the numbers n, n-1 and n-2, for n from 2 on.
func numbered(count int, format string) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, format, i+2, i+1, i)
	}
	return text.String()
}

func TestTranslate_WithoutDirectoryLimitsGrowth(t *testing.T) {
	tier.Require(t, tier.Full)
	const two = "services:\n  s0: {image: a}\n  s1: {image: a}\n"
	const expanded = "more than 20000 values"
	for name, c := range map[string]struct{ text, want string }{
		"aliases":         {"x-0: &a0 [a]\n" + multiply("x-%[1]d: &a%[1]d [*a%[2]d, *a%[2]d]\n"), "larger than 20000 values"},
		"documents":       {strings.Repeat(web("")+"---\n", 5), "more than 4 files and documents"},
		"services":        {two + numbered(300, "  s%[1]d: {image: a}\n"), ":258: refused"},
		"port ranges":     {web("ports: ['1-65535:1-65535']"), expanded},
		"a cycle":         {web("depends_on: [db]") + "  db: {image: db, depends_on: [web]}", "db -> web -> db"},
		"a long list":     {web("volumes: [" + numbered(600, "'/a:/a%[1]d',") + "]"), "too long to check"},
		"unset variables": {web("user: " + numbered(10_000, "$A%[1]d")), "too long to check"},
		"a long line":     {web("user: " + strings.Repeat("${A:-"+strings.Repeat("a", 400)+"}", 499)), "too many variables"},
		"extends": {
			web("dns_search: ["+numbered(500, "a%[1]d,")+"]") + numbered(100, "  s%[1]d: {extends: web}\n"), expanded,
		},
		"configs": {
			web("configs: ["+numbered(99, "{source: a, target: /%[1]d},")+"]") +
				"configs: {a: {content: " + strings.Repeat("a", 50_000) + "}}", expanded,
		},
	} {
		t.Run(name, func(t *testing.T) { contains(t, findings(paste(t, c.text)), "refused", c.want) })
	}
}

// compose-go makes a value of each port in a range, so the ranges of local files are counted before it reads them.
func TestTranslate_CountsRangesOfPortsBeforeExpandingThem(t *testing.T) {
	for name, text := range map[string]string{
		"one range":   web("ports: ['1-65535:1-65535']"),
		"many ranges": web("ports: [" + numbered(2000, "'127.0.0.1:%[1]d-65535:%[1]d-65535',") + "]"),
		"a variable":  web("ports: ['${RANGE:-1-65535}']"),
		"extends":     web("ports: ['1-1000:1-1000']") + numbered(200, "  s%[1]d: {extends: web}\n"),
	} {
		t.Run(name, func(t *testing.T) { contains(t, findings(load(t, write(t, text))), "more than 50000 ports") })
	}
}

func TestTranslate_WithoutDirectoryAcceptsALargeProject(t *testing.T) {
	tier.Require(t, tier.Full)
	p := paste(t, web("")+numbered(255, "  s%[1]d: {image: a, depends_on: [web], volumes: ['./d%[1]d:/d'], ports: [80]}\n"))
	if p.Files.Refusals() > 0 || len(p.Binds) != 255 {
		t.Errorf("%d binds, and %s", len(p.Binds), findings(p))
	}
}

// A search along each chain of these dependencies would never end.
func TestTranslate_AcceptsManyChainsOfDependencies(t *testing.T) {
	tier.Require(t, tier.Full)
	for _, key := range []string{"depends_on", "links", "volumes_from"} {
		text := "services:\n  s0: {image: a}\n  s1: {image: a}\n" + numbered(80, "  s%d: {image: a, "+key+": [s%d, s%d]}\n")
		contains(t, compact(accept(t, write(t, text)).Service("s81").DependsOn), "app:s79", "app:s80")
		cyclic := strings.Replace(text, "s0: {", "s0: {depends_on: [s81], ", 1)
		contains(t, findings(load(t, write(t, cyclic))), "in a cycle, s0 -> s81")
	}
}
