package server

import (
	"fmt"
	"io"
	"net/http"
	"net/http/pprof"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/console"
	"github.com/muster-cloud/muster/server/internal/exec"
	"github.com/muster-cloud/muster/server/internal/ha/join"
	"github.com/muster-cloud/muster/server/internal/metrics"
	"github.com/muster-cloud/muster/server/internal/respond"
	"github.com/muster-cloud/muster/server/internal/routeauth"
)

// route is an HTTP route with its access level.
type route struct {
	pattern string
	access  model.Access
	handler http.Handler
}

// routes lists all HTTP routes.
func (t *leaderTerm) routes() []route {
	budgeted := func(handler http.Handler) http.Handler { return t.transport.Budgeted(handler, respond.LookupError) }
	return []route{
		{"/graphql", routeauth.Public, t.transport}, // checks the access level of each field itself
		{"/playground", routeauth.Public, toPlayground()},
		{"/playground/", routeauth.Public, playground()},
		{"GET /console/{file}", routeauth.Public, http.StripPrefix("/console", console.Handler())},
		{"POST /sign-in", routeauth.Public, t.auth.SignIn()}, // takes a one-time code instead of a key
		{"POST /sign-out", model.ForAnyKey, t.auth.SignOut()},
		{"PUT /images/{name}", model.ForOperator, t.files.PutImage(routeauth.CheckImporter)},
		{"GET /images/blobs/{digest}", model.ForNode, t.files.GetImage()},
		{"PUT /uploads/{name}", model.ForOperator, t.files.PutUpload()},
		{"PUT /mounted-files", model.ForOperator, t.files.PutMountedFile()},
		{"GET /uploads/{sha256}", model.ForNode, t.files.GetUpload()},
		{"/volume-backups/{job}/{name}/{path...}", model.ForNode, t.backups.ServeRepositories()},
		{"POST /volume-copies/{job}", model.ForNode, t.files.RelayVolumeCopies()},
		{"GET /backup", model.ForAdmin, t.backups.Download(routeauth.WholeCluster)},
		{"GET /exec/{instance}", model.ForOperator, t.execs.CallerHandler(exec.InInstance)},
		{"GET /exec/attach/{instance}", model.ForOperator, t.execs.CallerHandler(exec.ToInstance)},
		{"GET /exec/services/{service}", model.ForOperator, t.execs.CallerHandler(exec.InService)},
		{"GET /exec/volumes/{volume}", model.ForOperator, t.execs.CallerHandler(exec.ToVolume)},
		{"GET /forward/{instance}", model.ForOperator, t.execs.CallerHandler(exec.ToPort)},
		{"GET /exec/sessions/{session}", model.ForNode, t.execs.AgentHandler()},
		{"POST " + join.Path, model.ForJoining, t.admitServer()},
		{"GET /healthz", routeauth.Public, respond.Healthz()},
		{"GET /readyz", routeauth.Public, respond.Readyz(t.ready)},
		{"GET /discovery/prometheus", model.ForLookup, budgeted(t.discovery.PrometheusHandler(respond.LookupError))},
		{"GET /metrics", model.ForViewer, budgeted(t.metrics())},
		{"GET /debug/pprof/", model.ForAdmin, http.HandlerFunc(pprof.Index)},
		{"GET /debug/pprof/profile", model.ForAdmin, http.HandlerFunc(pprof.Profile)},
		{"GET /debug/pprof/trace", model.ForAdmin, http.HandlerFunc(pprof.Trace)},
		{"GET /{$}", routeauth.Public, console.Page(landing())},
	}
}

// metrics serves the metrics to callers whose key has no scope.
func (t *leaderTerm) metrics() http.Handler {
	all := metrics.Handler(metrics.Sources{
		Registry:   t.registry,
		Hub:        t.hub,
		Transport:  t.transport,
		Feed:       t.discovery.Feed(),
		Agents:     t.agents,
		Listener:   t.listener,
		Authority:  t.authority,
		Servers:    t.members.List,
		Statements: t.store.Statements,
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := routeauth.WholeCluster(model.PrincipalOf(r.Context())); err != nil {
			respond.Refusal(w, err)
			return
		}
		all.ServeHTTP(w, r)
	})
}

// action returns the name of a route's action in the audit log, in the style of mutations.
func (r route) action() string {
	switch r.pattern {
	case "PUT /images/{name}":
		return "importImage"
	case "PUT /uploads/{name}", "PUT /mounted-files":
		return "upload"
	case "POST " + join.Path:
		return "joinServer"
	case "GET /backup":
		return "createBackup"
	case "GET /exec/volumes/{volume}":
		return "transferVolume"
	case "GET /forward/{instance}":
		return "forward"
	case "GET /exec/{instance}", "GET /exec/services/{service}":
		return "exec"
	}
	return r.pattern
}

func (t *leaderTerm) mux() http.Handler {
	mux := http.NewServeMux()
	for _, r := range t.routes() {
		rule := routeauth.Route{Pattern: r.pattern, Access: r.access, Action: r.action()}
		mux.Handle(r.pattern, t.auth.Guard(rule, r.handler))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, pattern := mux.Handler(r); pattern == "" {
			w = unroutedWriter{w}
		}
		mux.ServeHTTP(w, r)
	})
}

// unroutedWriter adds directions to the response for an unknown path. A route for all other paths would also take the
// requests with a wrong method. The response has no error code: by that, clients recognise a route that a server lacks.
type unroutedWriter struct{ http.ResponseWriter }

func (w unroutedWriter) WriteHeader(status int) {
	w.ResponseWriter.WriteHeader(status)
	if status == http.StatusNotFound {
		_, _ = io.WriteString(w, "muster's API is at /graphql, and its playground at /playground/\n")
	}
}

const landingText = `muster: the control plane of a small cloud

  /graphql               GraphQL API: queries and mutations by POST, subscriptions by WebSocket
  /playground/           editor for the API in the browser
  /images/               archives of images: PUT /images/NAME
  /discovery/prometheus  targets for Prometheus' http_sd_configs
  /metrics               metrics of this server for Prometheus
  /healthz               liveness probe
  /readyz                readiness probe
`

// landing serves an overview of the routes.
func landing() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = fmt.Fprint(w, landingText)
	})
}

// playground serves GraphiQL below /playground/.
func playground() http.Handler {
	return http.StripPrefix("/playground", console.Handler())
}

// toPlayground redirects /playground to /playground/. The target is relative, so that it keeps the path of a proxy;
// http.Redirect would make it absolute.
func toPlayground() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "playground/")
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(http.StatusMovedPermanently)
		_, _ = io.WriteString(w, `<a href="playground/">Moved Permanently</a>.`+"\n")
	})
}
