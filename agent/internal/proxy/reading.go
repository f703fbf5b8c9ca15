package proxy

import (
	"slices"
	"strconv"
	"strings"
)

// A path whose readings exceed one of these limits is ambiguous.
const (
	maxReadings     = 128
	maxReadingBytes = 256 << 10
)

// readingsOf returns the paths as which apps may read an escaped path, or nil if it is ambiguous. Servers differ in the
// steps that they take and in their order, and one may stand behind another, so it tries every sequence of steps.
func readingsOf(escaped string) []string {
	readings := []string{escaped}
	if !strings.ContainsAny(escaped, `%;\`) && !strings.Contains(escaped, "//") && !strings.Contains(escaped, "/.") {
		return readings
	}
	steps := []func(string) string{
		func(path string) string { return decodeExcept(path, "") },
		func(path string) string { return decodeExcept(path, "/") },
		func(path string) string { return decodeExcept(path, `/\;?#%`) },
		func(path string) string { return cutAtAny(path, ";") },
		func(path string) string { return cutAtAny(path, "?#\x00") },
		replaceBackslashes, dropParameters, dropAuthority, trimSegments, mergeSlashes, resolveDots,
	}
	size := len(escaped)
	for i := 0; i < len(readings); i++ {
		for _, step := range steps {
			if next := step(readings[i]); !slices.Contains(readings, next) {
				readings = append(readings, next)
				size += len(next)
			}
		}
		if len(readings) > maxReadings || size > maxReadingBytes {
			return nil
		}
	}
	return readings
}

// decodeExcept decodes the valid escapes of all bytes but some.
func decodeExcept(path, kept string) string {
	decoded := make([]byte, 0, len(path))
	for i := 0; i < len(path); i++ {
		c := path[i]
		if c == '%' && i+2 < len(path) {
			if n, err := strconv.ParseUint(path[i+1:i+3], 16, 8); err == nil && strings.IndexByte(kept, byte(n)) < 0 {
				c = byte(n)
				i += 2
			}
		}
		decoded = append(decoded, c)
	}
	return string(decoded)
}

func cutAtAny(path, ends string) string {
	if i := strings.IndexAny(path, ends); i >= 0 {
		return path[:i]
	}
	return path
}

func replaceBackslashes(path string) string { return strings.ReplaceAll(path, `\`, "/") }

func mapSegments(path string, change func(string) string) string {
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		segments[i] = change(segment)
	}
	return strings.Join(segments, "/")
}

func dropParameters(path string) string {
	return mapSegments(path, func(segment string) string { return cutAtAny(segment, ";") })
}

func trimSegments(path string) string { return mapSegments(path, strings.TrimSpace) }

// dropAuthority reads //name/path as a parser of URLs does.
func dropAuthority(path string) string {
	if !strings.HasPrefix(path, "//") {
		return path
	}
	_, rest, _ := strings.Cut(strings.TrimLeft(path, "/"), "/")
	return "/" + rest
}

func mergeSlashes(path string) string {
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	return path
}

// resolveDots counts empty segments, unlike path.Clean.
func resolveDots(path string) string {
	var kept []string
	for segment := range strings.SplitSeq(strings.TrimPrefix(path, "/"), "/") {
		switch segment {
		case ".":
		case "..":
			kept = kept[:max(len(kept)-1, 0)]
		default:
			kept = append(kept, segment)
		}
	}
	return "/" + strings.Join(kept, "/")
}

// foldCase also maps letters such as ſ and ı, whose capitals are ASCII.
func foldCase(path string) string { return strings.ToLower(strings.ToUpper(path)) }
