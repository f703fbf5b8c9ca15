package externaluse

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/model"
)

// hostPattern matches an IPv6 address in brackets or a whole word, and the port after it.
var hostPattern = lazy.Regexp(`(?:\[([0-9a-fA-F:.]+)\]|([\w.-]+))(?::(\d+)\b)?`)

// mention is a word in a variable that may be a host.
type mention struct {
	host string // in canonical form
	port int    // 0: none belongs to it
}

// findMentions returns the possible hosts in some variables, and the numbers that stand alone.
func findMentions(env model.Map) (mentions []mention, numbers []int) {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		for _, found := range parseMentions(env[name]) {
			if number, err := strconv.Atoi(found.host); err == nil {
				numbers = append(numbers, number)
				continue
			}
			found.port = cmp.Or(found.port, portBeside(env, name))
			mentions = append(mentions, found)
		}
	}
	return mentions, numbers
}

func parseMentions(value string) (mentions []mention) {
	if _, err := netip.ParseAddr(value); err == nil { // an IPv6 address needs no brackets here
		return []mention{{host: canonicalHost(value)}}
	}
	for _, match := range hostPattern().FindAllStringSubmatch(value, -1) {
		port, _ := strconv.Atoi(match[3]) // 0 if there is none
		mentions = append(mentions, mention{canonicalHost(match[1] + match[2]), port})
	}
	return mentions
}

// portBeside returns the value of DB_PORT for the variable DB_HOST, or 0.
func portBeside(env model.Map, name string) int {
	prefix, isHost := strings.CutSuffix(name, "HOST")
	if !isHost || prefix == "" { // PORT is usually that of the app itself
		return 0
	}
	port, _ := strconv.Atoi(env[prefix+"PORT"]) // 0 if there is none
	return port
}

func canonicalHost(host string) string {
	host = strings.TrimSuffix(host, ".")
	if address, err := netip.ParseAddr(host); err == nil {
		return address.String()
	}
	return strings.ToLower(host)
}

// isLoopback reports whether a host means the app's own container.
func isLoopback(host string) bool {
	address, _ := netip.ParseAddr(host) // a name gives the zero address
	return host == "localhost" || address.IsLoopback()
}
