package pagecheck

import "strconv"

// The results that have no HTTP status of their own.
const (
	StatusNone        = 0  // no whole answer in HTTP
	StatusMaintenance = -1 // 503 with Retry-After
	StatusLoop        = -2 // redirects without an end
)

// StatusOf returns an HTTP status, or StatusMaintenance if the app says that it is unavailable on purpose.
func StatusOf(status int, retryAfter string) int {
	if MayBeMaintenance(status) && retryAfter != "" {
		return StatusMaintenance
	}
	return status
}

// Verdict says what a status means for a visitor.
type Verdict int

// The verdicts.
const (
	OK          Verdict = iota
	Redirected          // to another page
	Denied              // 401, 403, 404 and the like, which may be intended
	Rejected            // 400, 421 or a loop, as from an app that does not know its domain or its proxy
	Broken              // a server error, or no answer
	Unsupported         // 501 and 505, which blame the request
	Limited             // 429
	Maintenance
)

// Classify returns the meaning of a status by itself.
func Classify(status int) Verdict {
	switch {
	case status == StatusMaintenance:
		return Maintenance
	case status == StatusLoop, status == 400, status == 421:
		return Rejected
	case status == 429:
		return Limited
	case status == 501, status == 505:
		return Unsupported
	case status == StatusNone, status >= 500:
		return Broken
	case status >= 400:
		return Denied
	case status >= 300 && status != 304:
		return Redirected
	}
	return OK
}

// Judge compares the status of a page with an earlier one. It returns OK unless the page has worked then, and now has
// another verdict. A page that was closed can only become Broken.
func Judge(before, now int) Verdict {
	if IsClosed(before) && Classify(now) == Broken {
		return Broken
	}
	if !Works(before) || Classify(before) == Classify(now) {
		return OK
	}
	return Classify(now)
}

// IsFailure reports whether nobody can intend that a working page gets this verdict.
func (v Verdict) IsFailure() bool { return v == Broken || v == Rejected }

// Works reports whether a status is a success or a redirect.
func Works(status int) bool { return Classify(status) == OK || IsRedirect(status) }

// IsClosed reports whether a status is usual at the front page of an API, which needs a login or has no such page.
func IsClosed(status int) bool { return NeedsLogin(status) || status == 404 }

// IsBaseline reports whether a status shows that an app answers, so that Judge can compare later ones with it.
func IsBaseline(status int) bool { return Works(status) || IsClosed(status) }

// MayBeMaintenance reports whether a status only lacks the header Retry-After to be StatusMaintenance.
func MayBeMaintenance(status int) bool { return status == 503 }

// IsRedirect reports whether a status leads to another page.
func IsRedirect(status int) bool { return Classify(status) == Redirected }

// NeedsLogin reports whether a status may be different for a visitor who has logged in.
func NeedsLogin(status int) bool { return status == 401 || status == 403 }

// MayBeStarting reports whether a status is usual while an app starts, also behind a proxy of its own.
func MayBeStarting(status int) bool {
	return status == StatusNone || status == 502 || status == 503 || status == 504
}

// Describe returns the end of the sentence "the page gives …".
func Describe(status int) string {
	switch status {
	case StatusNone:
		return "no answer"
	case StatusMaintenance:
		return "503 for maintenance"
	case StatusLoop:
		return "a redirect loop"
	}
	return strconv.Itoa(status)
}

// The results of Advise.
const (
	LoopAdvice      = "check that the app trusts the header X-Forwarded-Proto of the ingress"
	RejectionAdvice = "check the app's allowed hosts and trusted proxies"
)

// Advise returns what usually repairs a status that is Rejected, and "" for any other.
func Advise(status int) string {
	switch {
	case status == StatusLoop:
		return LoopAdvice
	case Classify(status) == Rejected:
		return RejectionAdvice
	}
	return ""
}
