package server

import "github.com/muster-cloud/muster/server/internal/authority"

// authorityMetrics returns none for nil, which is the authority of a server without TLS.
func authorityMetrics(a *authority.Authority) []metric {
	if a == nil {
		return nil
	}
	return []metric{gauge("muster_server_ca_expiry_timestamp_seconds",
		"Time at which the cluster's certificate authority expires. Absent without TLS.",
		func() int64 { return a.Current().NotAfter().Unix() })}
}
