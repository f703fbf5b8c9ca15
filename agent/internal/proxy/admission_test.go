package proxy_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/routing"
)

// routeWithPassword returns the route to app-1 for the user ann.
func routeWithPassword(password string) routing.Route {
	hash := must(bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost))
	return routing.Route{App: "app-1", Users: map[string]string{"ann": string(hash)}}
}

// loginRules returns the rules that ask a login service. That is a port of the replicas of an app.
func loginRules(t *testing.T, app string, login http.HandlerFunc) routing.Rules {
	port := netip.MustParseAddrPort(startReplica(t, login).Listener.Addr().String()).Port()
	rules := must(routing.RuleTexts{ForwardAuth: fmt.Sprintf("http://auth:%d/", port)}.Parse())
	rules.Auth.Route.App = app
	return rules
}

// startLoginApp gives the app login a replica.
func (s *site) startLoginApp() {
	s.ApplyDirectory(&directory.Update{Members: []*directory.Member{{
		ID: "i-login", App: "login", Number: 1, Address: netip.MustParseAddr("127.0.0.1"), State: directory.Published,
	}}})
}

// holdRequest sends a request that finds no replica, and returns when it waits for one. The channel gets the answer.
func (s *site) holdRequest(send func() string) <-chan string {
	answer := make(chan string, 1)
	go func() { answer <- send() }()
	for tick := time.Tick(time.Millisecond); s.HeldRequests()+len(answer) == 0; {
		<-tick
	}
	return answer
}

// A request that was admitted by an open route waits for a replica. When the replica comes, the request gets what the
// route gives then.
func TestHeldRequest_GetsThePresentRoute(t *testing.T) {
	refuse := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }
	for _, test := range []struct {
		name   string
		routes []routing.Route
		want   string
	}{
		{name: "a password", routes: []routing.Route{routeWithPassword("secret")}, want: "401"},
		{
			name: "a password on its path",
			routes: []routing.Route{
				{Path: "/a", App: "app-1", Users: routeWithPassword("secret").Users},
				{App: "app-1"},
			},
			want: "401",
		},
		{name: "a network", routes: []routing.Route{{App: "app-1", AllowFrom: network("192.0.2.0/24")}}, want: "403"},
		{
			name:   "a login service",
			routes: []routing.Route{{App: "app-1", Rules: loginRules(t, "login", refuse)}},
			want:   "401",
		},
		{name: "no route for its path", routes: []routing.Route{{Path: "/other", App: "app-1"}}, want: "404"},
		{
			name:   "a redirect",
			routes: []routing.Route{{RedirectTo: "https://b.example"}},
			want:   "to https://b.example/a/b",
		},
		{
			name:   "no restriction, and a stripped path",
			routes: []routing.Route{{Path: "/a", App: "app-1", StripPath: true}},
			want:   "/b+body",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newSite(t)
			s.startLoginApp()
			answer := s.holdRequest(func() string { return s.post(home + "/a/b") })

			s.setRoutes(test.routes...)
			s.setReplica(2, startReplica(t, echo).Listener.Addr(), directory.Published)

			expect(t, "the held request", <-answer, test.want)
		})
	}
}

// A password that was right at the arrival does not let a held request pass after it has changed.
func TestHeldRequest_NeedsThePresentPassword(t *testing.T) {
	s := newSite(t)
	s.setRoutes(routeWithPassword("old"))
	login := "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:old"))
	answer := s.holdRequest(func() string { return s.get(home, "Authorization", login) })

	s.setRoutes(routeWithPassword("new"))
	s.setReplica(2, startReplica(t, echo).Listener.Addr(), directory.Published)

	expect(t, "the held request", <-answer, "401")
}

// The login service is asked again after the wait, although the route has not changed.
func TestHeldRequest_NeedsASessionThatStillExists(t *testing.T) {
	s := newSite(t)
	s.startLoginApp()
	var isSignedOut atomic.Bool
	s.setRoutes(routing.Route{App: "app-1", Rules: loginRules(t, "login", func(w http.ResponseWriter, _ *http.Request) {
		if isSignedOut.Load() {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})})
	answer := s.holdRequest(func() string { return s.get(home) })

	isSignedOut.Store(true)
	s.setReplica(2, startReplica(t, echo).Listener.Addr(), directory.Published)

	expect(t, "the held request", <-answer, "401")
}

// A second admission does not use up the client's allowance.
func TestHeldRequest_CountsOnceForTheRateLimit(t *testing.T) {
	s := newSite(t)
	limited := routing.Route{App: "app-1", Rules: must(routing.RuleTexts{RateLimit: "1/h"}.Parse())}
	s.setRoutes(limited)
	answer := s.holdRequest(func() string { return s.get(home) })

	s.setRoutes(limited)
	s.setReplica(2, startReplica(t, echo).Listener.Addr(), directory.Published)

	expect(t, "the held request", <-answer, "/")
	expect(t, "the next request", s.get(home), "429")
}

// A request waits for the login service to get a replica, and is then judged by that replica.
func TestRequest_WaitsForTheLoginService(t *testing.T) {
	for name, changesTable := range map[string]bool{"the table stays": false, "the table changes": true} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, echo)
			refuse := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }
			route := routing.Route{App: "app-1", Rules: loginRules(t, "login", refuse)}
			s.setRoutes(route)
			answer := s.holdRequest(func() string { return s.get(home) })

			if changesTable {
				s.setRoutes(route)
			}
			s.startLoginApp()

			expect(t, "the held request", <-answer, "401")
		})
	}
}

// The route gets a password while a request waits for the answer of the login service.
func TestRequest_IsAdmittedAgainAfterASlowLogin(t *testing.T) {
	s := newSite(t, echo)
	private := routeWithPassword("secret")
	slowLogin := func(http.ResponseWriter, *http.Request) { s.setRoutes(private) }
	s.setRoutes(routing.Route{App: "app-1", Rules: loginRules(t, "app-1", slowLogin)})

	expect(t, "the answer", s.get(home), "401")
}

// The route gets a password while a replica has the request. The replica then crashes, and no other gets the request.
func TestRequest_IsAdmittedAgainBeforeItIsRepeated(t *testing.T) {
	s := newSite(t)
	private, successor := routeWithPassword("secret"), startReplica(t, echo)
	s.setReplica(1, startReplica(t, func(http.ResponseWriter, *http.Request) {
		s.setRoutes(private)
		s.setReplica(2, successor.Listener.Addr(), directory.Published)
		panic(http.ErrAbortHandler)
	}).Listener.Addr(), directory.Published)

	expect(t, "the answer", s.get(home), "401")
}
