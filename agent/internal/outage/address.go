package outage

import (
	"math"
	"net/url"
	"strings"
	"time"
)

const (
	// maxAddresses is the number of addresses that a route remembers. They take about 13 KiB.
	maxAddresses = 768
	// evictionSample is the number of addresses of which the least used one makes room for another.
	evictionSample = 4
	// longWait is the time from which an answer is late, and a visitor who gives up was failed by the app.
	longWait = 4 * time.Second
	// hangAfter is the time after which a request counts as failed although its visitor still waits.
	hangAfter = 20 * time.Second
	// usuallyLate is the number of late answers from which their duration counts as normal.
	usuallyLate = 3
)

// addressKey is a hash of the method, the host, the path and the names in the query. A further parameter can turn a
// page into a long poll or into an error, so it makes another address. Memory stores the hash.
type addressKey uint32

func keyOf(method, host string, u *url.URL) addressKey {
	key := addressKey(2166136261).with(method).with(host).with(strings.TrimSuffix(u.Path, "/"))
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		if name, _, hasValue := strings.Cut(parameter, "="); hasValue {
			key = key.with("&").with(name)
		}
	}
	return key
}

// with continues the hash, which is FNV-1a.
func (k addressKey) with(text string) addressKey {
	for i := range len(text) {
		k = (k ^ addressKey(text[i])) * 16777619
	}
	return k
}

// address describes the successful requests to an address. It is zero until the address has worked.
type address struct {
	successes uint8
	failing   bool // its last request has failed
	redirects bool // its last success was a redirect
	// header describes the waits for the header, and body the longest pause of each complete body.
	header, body pace
}

func (a address) hasWorked() bool { return a.successes > 0 }

func (a address) hasServedPage() bool { return a.hasWorked() && !a.redirects }

// pace describes how long an app has kept visitors waiting.
type pace struct {
	wasPrompt bool // otherwise the address is a long poll or a stream
	late      uint8
	longest   uint8 // in seconds
}

func (p *pace) recordWait(wait time.Duration) {
	if wait >= longWait {
		p.late = min(p.late+1, 2*usuallyLate)
		p.longest = max(p.longest, uint8(min(wait/time.Second, math.MaxUint8)))
		return
	}
	p.wasPrompt = true
	if p.late > 0 {
		p.late--
	} else {
		p.longest = 0
	}
}

// isExceeded reports whether a wait is a failure.
func (p pace) isExceeded(wait time.Duration, gaveUp bool) bool {
	switch {
	case !p.wasPrompt:
		return false
	case gaveUp:
		return wait >= longWait
	case p.late < usuallyLate:
		return wait >= hangAfter
	}
	return p.longest < math.MaxUint8 && wait >= max(hangAfter, time.Duration(p.longest)*time.Second+longWait)
}

// addresses is the set of addresses that have worked.
type addresses map[addressKey]address

// makeRoom forgets a rarely used address if the map is full, so that a crawler does not displace the popular ones.
func (all addresses) makeRoom() {
	if len(all) < maxAddresses {
		return
	}
	var rarest addressKey
	fewest, sampled := uint8(math.MaxUint8), 0
	for key, a := range all { // from a random position
		if a.successes <= fewest {
			rarest, fewest = key, a.successes
		}
		sampled++
		if sampled == evictionSample {
			break
		}
	}
	delete(all, rarest)
}
