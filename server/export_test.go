package server

import "net/http"

// Patterns are those of all that is served.
func (s *Server) Patterns() []string {
	var patterns []string
	for _, r := range s.first.routes() {
		patterns = append(patterns, r.pattern)
	}
	return patterns
}

// KeepEntries shortens the replicated log.
func (o *Options) KeepEntries(n uint64) { o.Several.keptEntries = n }

// OmitDNSCall makes a server that does not run yet treat relayed DNS queries as 0.8.0 does: as an unknown call.
func (s *Server) OmitDNSCall() {
	handler := s.http.Handler
	s.http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == dnsPath {
			r.URL.Path += "-unknown"
		}
		handler.ServeHTTP(w, r)
	})
}
