package server

import (
	"net/http"
	"net/http/pprof"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/server/console"
)

// route is an HTTP route with its access level.
type route struct {
	pattern string
	access  muster.Access
	handler http.Handler
}

// routes lists all HTTP routes.
func (s *Server) routes() []route {
	return []route{
		{"/graphql", public, s.transport}, // checks the access level of each field itself
		{"/playground", public, toPlayground()},
		{"/playground/", public, playground()},
		{"GET /console/{file}", public, http.StripPrefix("/console", console.Handler())},
		{"POST /sign-in", public, s.signIn()}, // takes a one-time code instead of a key
		{"POST /sign-out", muster.ForAnyKey, s.signOut()},
		{"PUT /images/{name}", muster.ForOperator, s.putImage()},
		{"GET /images/blobs/{digest}", muster.ForNode, s.getImage()},
		{"PUT /uploads/{name}", muster.ForOperator, s.putUpload()},
		{"GET /uploads/{sha256}", muster.ForNode, s.getUpload()},
		{"/volume-backups/{job}/{name}/{path...}", muster.ForNode, s.volumeBackups()},
		{"GET /backup", muster.ForAdmin, s.getBackup()},
		{"GET /exec/{instance}", muster.ForOperator, s.exec()},
		{"GET /exec/sessions/{session}", muster.ForNode, s.execAgent()},
		{"GET /healthz", public, healthz()},
		{"GET /readyz", public, readyz(s.ready)},
		{"GET /discovery/prometheus", muster.ForLookup, s.prometheus()},
		{"GET /metrics", muster.ForViewer, s.metrics()},
		{"GET /debug/pprof/", muster.ForAdmin, http.HandlerFunc(pprof.Index)},
		{"GET /debug/pprof/profile", muster.ForAdmin, http.HandlerFunc(pprof.Profile)},
		{"GET /debug/pprof/trace", muster.ForAdmin, http.HandlerFunc(pprof.Trace)},
		{"GET /{$}", public, console.Page(landing())},
	}
}

// action returns the name of a route's action in the audit log, in the style of mutations.
func (r route) action() string {
	switch r.pattern {
	case "PUT /images/{name}":
		return "importImage"
	case "PUT /uploads/{name}":
		return "upload"
	case "GET /backup":
		return "createBackup"
	case "GET /exec/{instance}":
		return "exec"
	}
	return r.pattern
}

func (s *Server) mux() http.Handler {
	mux := http.NewServeMux()
	for _, r := range s.routes() {
		mux.Handle(r.pattern, s.auth.guard(r))
	}
	return mux
}
