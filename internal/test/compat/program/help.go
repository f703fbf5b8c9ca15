package program

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// help is the parsed output of --help for a command.
type help struct {
	command  string // full name, such as "muster node list"
	commands []string
	aliases  []string
	flags    map[string]shownFlag
}

// shownFlag is a flag in the output of --help.
type shownFlag struct {
	short, standard string // standard is the default
	variables       []string
	required        bool
}

var (
	helpSection = regexp.MustCompile(`^([A-Z][a-z ]+):$`)
	helpFlag    = regexp.MustCompile(`^ +(?:-(\w), )?--([a-z0-9-]+)(?: \S+)?(?:  +(.*))?$`)
	helpDefault = regexp.MustCompile(`\(default (.*?)\)(?: \[[A-Z_, ]+\])?$`)
	helpNames   = regexp.MustCompile(`\[([A-Z_]+(?:, [A-Z_]+)*)\]$`)
)

// parseHelp parses the output of --help for the command whose full name is path.
func parseHelp(path, text string) help {
	h := help{flags: map[string]shownFlag{}}
	section := ""
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if m := helpSection.FindStringSubmatch(line); m != nil {
			section = m[1]
			if strings.HasPrefix(section, "Commands ") { // a group of them
				section = "Commands"
			}
			continue
		}
		if !strings.HasPrefix(line, "  ") {
			continue
		}
		switch first := strings.Fields(line)[0]; section {
		case "Usage":
			if words := strings.TrimSpace(line); words == path || strings.HasPrefix(words, path+" ") {
				h.command = path
			}
		case "Commands":
			h.commands = append(h.commands, first)
		case "Aliases":
			h.aliases = strings.Split(strings.TrimSpace(line), ", ")
		default:
			if m := helpFlag.FindStringSubmatch(line); m != nil && strings.HasPrefix(section, "Flags") {
				h.flags[m[2]] = parseFlag(m[1], m[3])
			}
		}
	}
	return h
}

func parseFlag(short, text string) shownFlag {
	f := shownFlag{short: short, required: strings.Contains(text, "(required)")}
	if m := helpDefault.FindStringSubmatch(text); m != nil && m[1] != "none" {
		f.standard = m[1]
	}
	if m := helpNames.FindStringSubmatch(text); m != nil {
		f.variables = strings.Split(m[1], ", ")
	}
	return f
}

// sameDefault reports whether two defaults have the same value, such as 1m and 60s, or 1048576 and 1 MiB.
func sameDefault(a, b string) bool { return a == b || plain(a) == plain(b) }

// isRaisedLimit reports whether a flag --max-… has a higher default, which accepts all that it accepted before.
// --max-shrink is a guard on which users rely.
func isRaisedLimit(flag, was, is string) bool {
	before, err := strconv.ParseInt(plain(was), 10, 64)
	now, _ := strconv.ParseInt(plain(is), 10, 64)
	return strings.HasPrefix(flag, "max-") && flag != "max-shrink" && err == nil && before > 0 && now > before
}

// plain converts sizes to bytes, durations to nanoseconds, and zero values to an empty text. It returns other text
// unchanged.
func plain(text string) string {
	switch text {
	case "", "0", "0s", "false", "[]", "none":
		return ""
	}
	if d, err := time.ParseDuration(text); err == nil {
		return strconv.FormatInt(int64(d), 10) + "ns"
	}
	number := strings.NewReplacer(",", "", " ", "", "_", "").Replace(text)
	for shift, unit := range []string{"B", "KiB", "MiB", "GiB", "TiB"} {
		digits, ok := strings.CutSuffix(number, unit)
		if value, err := strconv.ParseInt(digits, 10, 64); ok && err == nil {
			return strconv.FormatInt(value<<(10*shift), 10)
		}
	}
	if _, err := strconv.ParseInt(number, 10, 64); err == nil {
		return number
	}
	return text
}
