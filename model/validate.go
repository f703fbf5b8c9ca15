package model

import (
	"cmp"
	"maps"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// The limits of input from clients and agents.
const (
	MaxNameBytes      = 63
	MaxRequestIDBytes = 128
	MaxReasonBytes    = 1024
	MaxMapEntries     = 256
	MaxMapKeyBytes    = 128
	MaxMapValueBytes  = 4096
	MaxCommandWords   = 256
	MaxCommandBytes   = 32 << 10
	MaxEnvEntries     = 2048
	MaxEnvBytes       = 256 << 10
	MaxVariableBytes  = 120 << 10 // name and value; Linux starts no program with one above 128 KiB
	MaxImages         = 256
	MaxReported       = 1024
	MaxGeneration     = 1<<53 - 1 // largest integer that is exact in JSON parsers
	MaxCPUCount       = 4096
	MaxMemoryMB       = 64 << 20
	MaxOutputBytes    = 4096
)

// CheckText refuses text that is longer than limit bytes, is not valid UTF-8 or has control characters.
func CheckText(field, s string, limit int) error {
	if len(s) > limit {
		return InvalidField(field, "it has %d bytes, at most %d are allowed", len(s), limit)
	}
	if !utf8.ValidString(s) {
		return InvalidField(field, "it is not valid UTF-8")
	}
	if i := strings.IndexFunc(s, unicode.IsControl); i >= 0 {
		c, _ := utf8.DecodeRuneInString(s[i:])
		return InvalidField(field, "it has a control character (%U) at byte %d; remove it", c, i)
	}
	return nil
}

// CheckName accepts 1 to MaxNameBytes letters, digits, dots, hyphens and underscores, with a letter or digit at both
// ends.
func CheckName(field, s string) error {
	if s == "" {
		return InvalidField(field,
			"it is empty; give 1 to %d letters, digits, dots, hyphens or underscores", MaxNameBytes)
	}
	if err := first(CheckText(field, s, MaxNameBytes), checkNoSecret(field, s)); err != nil {
		return err
	}
	for i, c := range s {
		alnum := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		edge := i == 0 || i == len(s)-1
		if !alnum && (edge || c != '.' && c != '-' && c != '_') {
			const advice = "; use letters, digits, dots, hyphens and underscores, with a letter or digit at both ends"
			return InvalidField(field, "%q cannot have %q there"+advice, s, c).
				orWithoutValues("the value has a character that is not allowed" + advice)
		}
	}
	return nil
}

// CheckID refuses ids that are empty, longer than MaxNameBytes or have control characters.
func CheckID(field, s string) error {
	if s == "" {
		return InvalidField(field, "it is empty; use an id from the list")
	}
	most := MaxNameBytes
	if strings.Contains(s, "/") { // PROJECT/NAME
		most += 1 + MaxNameBytes
	}
	if strings.Contains(s, "@") { // NAME@ADDRESS:PORT
		most += len("@:65535") + maxAddressBytes
	}
	return first(CheckText(field, s, most), checkNoSecret(field, s))
}

// CheckMap refuses a map with too many entries or with invalid keys or values.
func CheckMap(field string, m Map) error {
	if len(m) > MaxMapEntries {
		return InvalidField(field, "it has %d entries, at most %d are allowed", len(m), MaxMapEntries)
	}
	for k, v := range m {
		if k == "" {
			return InvalidField(field, "it has an empty key")
		}
		if err := CheckText(field, k, MaxMapKeyBytes); err != nil {
			return err
		}
		if err := CheckText(field+"."+k, v, MaxMapValueBytes); err != nil {
			return err
		}
	}
	return nil
}

// variable matches names of environment variables that shells accept, and names with dots such as discovery.type.
var variable = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*(\.[A-Za-z0-9_-]+)*$`)

func checkEnv(env Map) error {
	if len(env) > MaxEnvEntries {
		return InvalidField("env", "it has %d entries, at most %d are allowed", len(env), MaxEnvEntries)
	}
	size := 0
	for k, v := range env {
		size += len(k) + len(v)
		if !variable.MatchString(k) {
			const problem = " cannot be the name of a variable; use letters, digits and underscores, with no digit first"
			return InvalidField("env", "%q"+problem, k).orWithoutValues("a key" + problem)
		}
		if len(k)+len(v) > MaxVariableBytes {
			return InvalidField("env."+Printable(k, MaxMapKeyBytes),
				"it has %d bytes, at most %d are allowed; use a file", len(k)+len(v), MaxVariableBytes)
		}
		if !utf8.ValidString(v) || strings.ContainsRune(v, 0) {
			return InvalidField("env."+k, "it has a NUL or is not valid UTF-8")
		}
	}
	if size > MaxEnvBytes {
		return InvalidField("env", "it has %d bytes, at most %d are allowed", size, MaxEnvBytes)
	}
	return nil
}

func checkCommand(words []string) error {
	if len(words) > 0 && words[0] == "" {
		return InvalidField("command", "its first word is empty; omit command for the default of the image")
	}
	return checkWords("command", words)
}

// checkWords refuses a command that is too long or has invalid characters.
func checkWords(field string, words []string) error {
	if len(words) > MaxCommandWords {
		return InvalidField(field, "it has %d words, at most %d are allowed", len(words), MaxCommandWords)
	}
	size := 0
	for _, w := range words {
		size += len(w)
		if !utf8.ValidString(w) || strings.ContainsRune(w, 0) {
			return InvalidField(field, "a word has a NUL or is not valid UTF-8")
		}
	}
	if size > MaxCommandBytes {
		return InvalidField(field, "it has %d bytes, at most %d are allowed", size, MaxCommandBytes)
	}
	return nil
}

// first returns the first non-nil error.
func first(errs ...error) error {
	return cmp.Or(errs...)
}

// checkRange refuses a number outside 0 to most.
func checkRange(field string, n, most int64) error { return checkBetween(field, n, 0, most) }

// checkBetween checks a number or a duration against inclusive bounds.
func checkBetween[T int | int64 | time.Duration](field string, value, least, most T) error {
	if value < least || value > most {
		return InvalidField(field, "%v is not between %v and %v", value, least, most)
	}
	return nil
}

// checkList checks the length of a list, and then each item.
func checkList[T any](field string, items []T, most int, check func(field string, item T) error) error {
	if len(items) > most {
		return InvalidField(field, "there are %d, at most %d are allowed", len(items), most)
	}
	for _, item := range items {
		if err := check(field, item); err != nil {
			return err
		}
	}
	return nil
}

// Printable converts untrusted text to one line that can be stored: valid UTF-8, spaces instead of control characters,
// at most the first limit bytes.
func Printable(s string, limit int) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, "\uFFFD"))
	if len(s) > limit {
		s = strings.ToValidUTF8(s[:limit], "")
	}
	return s
}

// Storable converts untrusted output to text that can be stored: valid UTF-8 without NUL, at most the last limit bytes.
// Line breaks remain.
func Storable(s string, limit int) string {
	s = strings.ReplaceAll(strings.ToValidUTF8(s, "\uFFFD"), "\x00", "\uFFFD")
	if len(s) > limit {
		s = strings.ToValidUTF8(s[len(s)-limit:], "")
	}
	return s
}

// Map has string values, such as labels or environment variables.
type Map map[string]string

// Matches reports whether m contains all entries of want.
func (m Map) Matches(want Map) bool {
	for k, v := range want {
		if got, ok := m[k]; !ok || got != v {
			return false
		}
	}
	return true
}

// Edits are changes of labels that persist when the agent registers again. A nil value removes a label.
type Edits map[string]*string

// Clone returns a copy that may be modified.
func (e Edits) Clone() Edits { return maps.Clone(e) }

// Edited returns a copy of m with the edits applied.
func (m Map) Edited(edits Edits) Map {
	out := Map{}
	maps.Copy(out, m)
	for k, v := range edits {
		if v == nil {
			delete(out, k)
		} else {
			out[k] = *v
		}
	}
	return out
}

// Clone returns a copy that may be modified.
func (m Map) Clone() Map { return maps.Clone(m) }

// PageInput selects a page of a list.
type PageInput struct {
	First *int    // number of results, 1 to MaxPage; nil: DefaultPage
	After *string // cursor of the previous result; nil: from the start
	// OrderBy applies to the lists of nodes, instances, services and apps; nil: by id.
	OrderBy *Order
}

// The sizes of a page.
const (
	DefaultPage = 20
	MaxPage     = 100
)

// Limit returns the number of requested results. It returns INVALID for values outside 1 to MaxPage.
func (p PageInput) Limit() (int, error) {
	if p.First == nil {
		return DefaultPage, nil
	}
	if *p.First < 1 || *p.First > MaxPage {
		return 0, InvalidField("first",
			"%d is not between 1 and %d; request fewer and continue with `after`", *p.First, MaxPage)
	}
	return *p.First, nil
}

// PageInfo describes the position of a page in a list.
type PageInfo struct {
	HasNextPage     bool
	HasPreviousPage bool
	StartCursor     *string
	EndCursor       *string
}
