package network

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// SavedRuleset is a file of the machine's firewall that contains tables of muster, as after `nft list ruleset >FILE`.
type SavedRuleset struct {
	Path   string
	Tables []string // their names
}

var (
	savedTable   = regexp.MustCompile(`^table\s+(?:ip|bridge)\s+(muster-mb[0-9a-f]{12}[\w-]*)`)
	savedInclude = regexp.MustCompile(`^include\s+"([^"]+)"`)
)

// SavedRulesets searches a file of nft, and the files that it includes, for tables of muster. If file is empty, it
// searches the files that nftables.service loads. Files that cannot be read are skipped.
func SavedRulesets(file string) (found []SavedRuleset) {
	paths := []string{file}
	if file == "" {
		paths = []string{"/etc/nftables.conf", "/etc/sysconfig/nftables.conf"}
	}
	seen := map[string]bool{}
	for queue := slices.Clone(paths); len(queue) > 0; queue = queue[1:] {
		path := filepath.Clean(queue[0])
		if info, err := os.Stat(path); seen[path] || err != nil || !info.Mode().IsRegular() {
			continue
		}
		seen[path] = true
		tables, included := scanRuleset(path)
		queue = append(queue, included...)
		if len(tables) > 0 {
			found = append(found, SavedRuleset{path, tables})
		}
	}
	return found
}

func scanRuleset(path string) (tables, included []string) {
	text, _ := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if m := savedTable.FindStringSubmatch(line); m != nil && !slices.Contains(tables, m[1]) {
			tables = append(tables, m[1])
		}
		if m := savedInclude.FindStringSubmatch(line); m != nil {
			pattern := m[1]
			if !filepath.IsAbs(pattern) {
				pattern = filepath.Join("/etc", pattern) // the default include path of nft
			}
			matches, _ := filepath.Glob(pattern)
			included = append(included, matches...)
		}
	}
	return tables, included
}
