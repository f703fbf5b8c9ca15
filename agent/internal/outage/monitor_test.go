package outage_test

import (
	"cmp"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// changingSite is a site whose behaviour changes.
type changingSite struct {
	before   []phase // nil: the requests have worked for a while
	program  program
	requests string
	want     string
	// The zero values mean one replica, a minute of patience, requests every 3 s, and a change that lasts.
	replicas, patience, every, seconds int
}

func worked(p program, requests string) []phase { return []phase{{30, p, requests}} }

func failingSites() map[string]changingSite {
	const redirects, untiring = "/=>/app /app=>https://shop.example/login", 3600
	never := []phase{}
	return map[string]changingSite{
		"a closed port":           {program: "refuse", requests: "/a", want: "no-connection!"},
		"a frozen replica":        {program: "hang", requests: "/a", want: "frozen!"},
		"a full queue":            {program: "ignore", requests: "/a", want: "frozen!"},
		"one of two is frozen":    {program: "hang", requests: "/a", want: "frozen", replicas: 2},
		"one of two has errors":   {program: "500", requests: "/a", want: "errors", replicas: 2},
		"errors at new addresses": {program: "502", requests: "/ /N", want: "errors!"},
		"errors beside a scanner": {program: "404 /=500", requests: "/ /x /y", want: "errors!"},
		"a database that hangs":   {program: "hang *=200", requests: "/", want: "slow!"},
		"503 without Retry-After": {program: "503", requests: "/", want: "errors!"},
		"all bodies stall":        {program: "stall", requests: "/", want: "stalled!"},

		"a wrong allowed host":  {program: "400", requests: "/a /b", want: "rejected!"},
		"a misdirected request": {program: "421 /favicon.ico=200", requests: "/ /favicon.ico", want: "rejected!"},
		"a redirect loop":       {program: ">https://shop.example/", requests: "/ / / / /", want: "loop!"},

		"an API with one address":    {program: "500 /=200", requests: "POST:/graphql", want: "pages"},
		"an API with few clients":    {program: "500 /=200", requests: "POST:/graphql", want: "pages", every: 9},
		"an API with many queries":   {program: "500 /=200", requests: "/find?q=N", want: "pages"},
		"an API that reads nothing":  {program: "hang /=200", requests: "POST:/graphql", want: "pages-hang"},
		"most pages fail":            {program: "500 /=200", requests: "/ /a /b /c", want: "pages"},
		"only the icon works":        {program: "/a=500", requests: "/a /favicon.ico", want: "pages"},
		"only preflights work":       {program: "/a=500", requests: "preflight:/b /a /robots.txt", want: "pages"},
		"all pages are gone":         {program: "404", requests: "/ /a /b", want: "pages-denied"},
		"all calls are forbidden":    {program: "403 /d=200", requests: "/a /b /c preflight:/d", want: "pages-denied"},
		"connections are reset":      {program: "/a=reset", requests: "/a", want: "pages"},
		"errors, no front page":      {program: "500 /=404", requests: "/a", want: "pages"},
		"hangs, no front page":       {program: "hang /=404", requests: "/a", want: "pages-hang", patience: 5},
		"hangs, and nobody gives up": {program: "/a=hang", requests: "/a", want: "pages-hang", patience: untiring},
		"a page stalls":              {program: "/a=stall", requests: "/a", want: "pages-stall", patience: 10},
		"a page stalls for ever":     {program: "/a=stall", requests: "/a", want: "pages-stall", patience: untiring},
		"a page is cut off":          {program: "/a=cut", requests: "/a", want: "pages-stall"},
		"errors behind a login":      {program: "500 /=>https://login.example/a", requests: "/ /a", want: "pages"},

		"errors behind redirects": {program: "500 " + redirects, requests: "/ /app /login", want: "errors!"},
		"hangs behind redirects":  {program: "hang /=>/login", requests: "/ /login", want: "slow!"},
		"a first release fails":   {before: never, program: "500", requests: "/", want: "errors!"},
		"a first release stalls":  {before: never, program: "stall-with-length", requests: "/", want: "stalled!"},
		"a first release hangs":   {before: never, program: "hang *=200", requests: "/", want: "slow!"},
		"a first release hangs behind a redirect": {
			before: never, program: "hang /=>/a", requests: "/ /a", want: "slow!", patience: untiring,
		},
		"one slow answer, then none": {
			before:  []phase{{9, "", "/"}, {1, "/=9s", "/"}, {10, "/=9s", ""}},
			program: "hang *=200", requests: "/", want: "slow!", patience: 12,
		},
		"slower and slower, then none": {
			before:  []phase{{9, "", "/a"}, {60, "/a=9s", "/a"}, {90, "/a=25s", "/a"}},
			program: "/a=hang", requests: "/a", want: "pages-hang", patience: untiring,
		},
		"long polls get errors": {before: worked("/a=9s", "/a"), program: "/a=500", requests: "/a", want: "pages"},
	}
}

func healthySites() map[string]changingSite {
	home, never := worked("", "/ /a POST:/api"), []phase{}
	polled := []phase{{9, "/p=9s", "/p"}, {9, "/p=9s", ""}}
	return map[string]changingSite{
		"no visitors":                       {before: home},
		"a scanner":                         {before: home, program: "404", requests: "/N.php /.env"},
		"a scanner that causes errors":      {before: home, program: "500 /=200", requests: "/N /x /y /z"},
		"a scanner whose requests hang":     {before: home, program: "hang /=200", requests: "/N /x"},
		"a scanner at a new site":           {before: never, program: "500 /=404", requests: "/x /y /z"},
		"a scanner with another method":     {before: home, program: "/a=500", requests: "POST:/a"},
		"a scanner with another parameter":  {before: home, program: "/?x=1=500", requests: "/?x=1"},
		"a scanner at a broken front page":  {before: worked("", "/a"), program: "/=500", requests: "/"},
		"a scanner at a hanging front page": {before: worked("", "/a"), program: "/=hang", requests: "/"},
		"bad requests at a good page":       {before: home, program: "/a=400", requests: "/a /a /a"},
		"bad requests, never a front page":  {before: worked("/=400", "/a"), program: "400", requests: "/ /a"},
		"bad requests, no front page":       {before: worked("/=404", "/a"), program: "400", requests: "/ /a"},
		"bad requests without a key":        {before: worked("needs-key", "/ /a"), program: "400", requests: "/ /a"},
		"bad requests at a new site":        {before: never, program: "400", requests: "/ /a"},
		"only probes are rejected":          {program: "needs-key /a=400", requests: "/a /a /b /c /"},
		"a new login in front":              {program: ">/login /login=401", requests: "/ /a"},
		"a login in another service":        {program: ">/other/login", requests: "/ /a"},
		"a front page that moves":           {program: "/=>/home", requests: "/"},
		"a move to another domain":          {program: ">https://b.example/", requests: "/ /a"},
		"a redirect that sets a cookie":     {program: "cookie", requests: "/ /a"},
		"unknown methods":                   {program: "501", requests: "/"},
		"a crawler at deleted pages":        {before: worked("", "/ /a /b /c"), program: "404 /=200", requests: "/a /b /c"},
		"a client at a deleted object":      {before: worked("", "/a /b /c"), program: "/a=404", requests: "/a"},
		"deleted pages beside a good one":   {program: "404 /c=200", requests: "/ /a /b /c"},
		"expired logins":                    {program: "401", requests: "/ /a"},
		"one broken page among good ones":   {program: "/a=500", requests: "/a /b /c"},
		"a broken page among new ones":      {program: "/a=500", requests: "/a /N"},
		"a broken page among redirects":     {program: ">https://a.example /a=500", requests: "/a /b /c"},
		"only the front page is broken":     {program: "/=500", requests: "/ /a /b"},
		"long polls":                        {before: home, program: "/poll=40s", requests: "/poll"},
		"long polls at the front":           {before: never, program: "/=40s", requests: "/"},
		"long polls that clients end":       {before: polled, program: "/p=hang", requests: "/p"},
		"long polls that once had news":     {program: "/poll=50s", requests: "/poll"},
		"long polls by a parameter":         {before: home, program: "/a?wait=1=hang", requests: "/a?wait=1"},
		"a slow front page":                 {program: "/=9s", requests: "/"},
		"event streams":                     {program: "/a=events", requests: "/a"},
		"a silent stream at the front":      {before: never, program: "/=stall", requests: "/"},
		"long downloads":                    {program: "/a=trickle", requests: "/a"},
		"slow readers":                      {before: home, requests: "sip:/a", patience: 600},
		"slow uploads":                      {before: home, requests: "upload:/api", patience: 600},
		"aborted uploads":                   {before: home, requests: "abort:/api"},
		"visitors who give up early":        {program: "3s", requests: "/ /a", patience: 2},
		"one malformed request at night":    {program: "/api=500", requests: "POST:/api", seconds: 1},
		"a burst of errors":                 {program: "/a=500", requests: strings.Repeat("/a ", 20), seconds: 40},
		"the pause of a backup":             {program: "hang", requests: "/", seconds: 14},
		"a restart":                         {program: "refuse", requests: "/", seconds: 12},
		"a page for maintenance":            {program: "maintenance", requests: "/ /a", want: "maintenance"},
		"an API in maintenance":             {program: "/a=maintenance", requests: "/a", want: "maintenance"},
	}
}

func (c changingSite) begin(t *testing.T) *site {
	s := newSite(t, max(c.replicas, 1))
	s.patience = time.Duration(cmp.Or(c.patience, 60)) * time.Second
	s.every = cmp.Or(c.every, s.every)
	if c.before == nil {
		s.run(worked("", c.requests)...)
		if s.replicas[0].probes.Load() > 1 {
			t.Error("a working site is probed more than once")
		}
	}
	s.expect("before", "", c.before...)
	return s
}

func TestMonitor_TellsFailingSitesFromHealthyOnes(t *testing.T) {
	for name, c := range failingSites() {
		t.Run("failing: "+name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := c.begin(t)
				isProbed := !strings.HasPrefix(c.want, "pages")
				within := 85 // the report and the server's poll take up to 5 s
				if isProbed && c.before == nil {
					within = 24
				}
				s.expect("at first", c.want, phase{within, c.program, c.requests})
				s.expect("later", "", phase{200, c.program, c.requests}, phase{110, c.program, ""})
				if isProbed {
					s.expect("while probes fail", "", phase{800, c.program, ""})
					c.requests = ""
				}
				s.expect("after the repair", "ok", phase{25, "", c.requests})
				s.replicas[0].probes.Store(0)
				s.expect("at the end", "", phase{120, "", ""})
				if s.replicas[0].probes.Load() > 0 {
					t.Error("the probes continue")
				}
			})
		})
	}
	for name, c := range healthySites() {
		t.Run("healthy: "+name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := c.begin(t)
				s.expect("meanwhile", c.want, phase{cmp.Or(c.seconds, 300), c.program, c.requests})
				if c.want == "" {
					s.expect("afterwards", "", phase{90, "", ""})
				} else {
					s.expect("afterwards", "ok", phase{25, "", c.requests})
				}
			})
		})
	}
}

func TestMonitor_ContinuesFromItsMemory(t *testing.T) {
	for name, c := range failingSites() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := c.begin(t)
				s.restartIngress()
				s.expect("broken since a boot", c.want, phase{85, c.program, c.requests})
				s.restartIngress()
				s.expect("after another boot", "", phase{60, c.program, ""}, phase{90, c.program, c.requests})
				s.restartIngress()
				s.expect("repaired by a boot", "ok", phase{25, "", c.requests})
			})
		})
	}
}

func TestMonitor_SaysThatItSawNoRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := changingSite{requests: "/ /a"}.begin(t)
		s.expect("with visitors", "pages", phase{90, "/a=500", "/a"})
		s.expect("while only another page is requested", "", phase{590, "/a=500", "/"})
		s.expect("without evidence", "unconfirmed ok", phase{200, "/a=500", ""})
	})
}

func TestMonitor_FindsFivePathsWhateverTheirShare(t *testing.T) {
	const five, broken = "/a /b /c /d /e", "500 /=200"
	front := strings.Repeat(" /", 12)
	for name, c := range map[string]changingSite{
		"four paths":           {program: broken, requests: "/a /b /c /d"},
		"five forms of one":    {program: broken, requests: "/a /a?b=1 /a?c=1 /a?d=1 POST:/a"},
		"less than a minute":   {program: broken, requests: five, seconds: 55},
		"maintenance":          {program: "maintenance /=200", requests: five},
		"they only redirected": {before: worked(">/ /=200", five+front), program: broken, requests: five},
		"they never worked":    {before: worked("", front), program: broken, requests: five},
		"one works at times":   {program: broken + " /e?x=2=200", requests: "/a /b /c /d /e?x=1 /e?x=2"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.requests += front
			c.begin(t).expect(name, "", phase{cmp.Or(c.seconds, 90), c.program, c.requests}, phase{30, c.program, ""})
		})
	}
	synctest.Test(t, func(t *testing.T) {
		s := changingSite{requests: five + front}.begin(t)
		s.expect("five paths", "pages", phase{65, broken, five + front})
		s.restartIngress()
		if got := s.Check(time.Now(), s.listReplicas).Paths; got != 5 {
			t.Errorf("paths after a restart = %d, want 5", got)
		}
		s.expect("after the repair", "ok", phase{15, "", five + front})
		s.expect("broken again", "pages", phase{65, broken, five + front}, phase{590, broken, "/"})
		s.expect("without evidence", "ok", phase{25, broken, "/"})
	})
}

func TestMonitor_KeepsAFaultThatOutlastsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := changingSite{requests: "/a"}.begin(t)
		s.expect("a restart", "pages no-connection! pages",
			phase{90, "/a=500", "/a"}, phase{30, "refuse", "/a"}, phase{60, "/a=500", ""})
		s.ForgetFaults()
		s.expect("a stop", "ok pages", phase{90, "/a=500", "/a"})
	})
}

func TestVisit_HangsOnlyWhereItUsedNotTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := changingSite{requests: "/a /b /c"}.begin(t)
		const p = "/a=hang /b=stall /c=30s /poll=hang"
		s.run(phase{1, p, "/a /b /c /poll"}, phase{70, p, ""})
		if got := s.hung.Load(); got != 2 {
			t.Errorf("%d visits have hung, want 2", got)
		}
	})
}

func TestMonitor_KeepsPopularAddressesInBoundedMemory(t *testing.T) {
	liveBytes := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	synctest.Test(t, func(t *testing.T) {
		s := changingSite{requests: "/a"}.begin(t)
		before := liveBytes()
		for k := range 50_000 {
			s.visit(fmt.Sprint("/crawled/", k), s.replicas[0])
		}
		if grown := liveBytes() - before; grown > 200<<10 {
			t.Errorf("the memory has grown by %d bytes", grown)
		}
		s.expect("after a crawler", "pages", phase{85, "/a=500", "/a"})
	})
}

func TestMonitor_RemembersDeniedPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1)
		s.expect("at first", "pages-denied", phase{9, "", "/"}, phase{70, "404", "/"})
		s.restartIngress()
		s.expect("after a restart", "", phase{30, "404", ""})
		s.expect("without visitors", "ok", phase{600, "404", ""})
	})
}
