package outage

import (
	"net/http"
	"net/url"
	"slices"
	"time"
)

// denials is an unbroken run of 403 and 404 at addresses that used to give 2xx. Any page that is served ends it.
type denials struct {
	first, last   time.Time
	count         int
	keys          []addressKey // at most manyAddresses
	includesFront bool
	isProven      bool
}

func (d *denials) showFault() bool { return d.isProven && time.Since(d.last) < evidenceTime }

// recordDenial counts a visit with an error status, if it has not got a page that used to be served.
func (v *visits) recordDenial(visit *Visit) {
	isDenied := visit.status == http.StatusForbidden || visit.status == http.StatusNotFound
	if !isDenied || visit.isAuxiliary() || !v.known[visit.key].hasServedPage() {
		return
	}
	d := &v.denials
	if time.Since(d.last) >= evidenceTime {
		*d = denials{first: time.Now()}
	}
	d.last = time.Now()
	d.count++
	if len(d.keys) < manyAddresses && !slices.Contains(d.keys, visit.key) {
		d.keys = append(d.keys, visit.key)
	}
	d.includesFront = d.includesFront || v.isFront(visit)
	isLasting := d.count >= leastFailures && d.last.Sub(d.first) >= failTime
	if isLasting && v.isSiteDenied(visit.front) {
		d.isProven = true
	}
}

// isSiteDenied tells the loss of all pages from a crawler that asks for some deleted ones.
func (v *visits) isSiteDenied(front Front) bool {
	if v.known[keyOf(http.MethodGet, front.Host, &url.URL{Path: front.Path})].hasServedPage() {
		return v.denials.includesFront
	}
	return len(v.denials.keys) >= min(manyAddresses, len(v.known))
}
