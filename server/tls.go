package server

import (
	"context"
	"crypto/tls"
	"net"
	"os"
	"regexp"
	"slices"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/net/loopback"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/authority"
	"github.com/muster-cloud/muster/server/internal/certfile"
	"github.com/muster-cloud/muster/server/internal/feedcluster"
	"github.com/muster-cloud/muster/server/internal/httpguard"
	"github.com/muster-cloud/muster/server/internal/listener"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// servesTLS reports whether other machines connect with TLS.
func (o Options) servesTLS() bool {
	host, _, err := net.SplitHostPort(o.Listen)
	return o.TLS || o.TLSCert != "" || err == nil && !o.Insecure && !loopback.IsHost(host)
}

// InsecureAt returns the address at which other machines connect without TLS, or an empty string if they cannot.
func (o Options) InsecureAt() string {
	if host, _, err := net.SplitHostPort(o.Listen); err != nil || !o.Insecure || o.servesTLS() || loopback.IsHost(host) {
		return ""
	}
	return o.Listen
}

// checkTLS refuses contradictory TLS settings.
func (o Options) checkTLS() error {
	switch {
	case o.TLSCert != "" && o.TLSKey == "":
		return model.InvalidField("tls-key", "--tls-cert requires --tls-key; set both or neither")
	case o.TLSKey != "" && o.TLSCert == "":
		return model.InvalidField("tls-cert", "--tls-key requires --tls-cert; set both or neither")
	}
	for _, name := range o.TLSNames {
		if !validName(name) {
			return model.InvalidField("tls-name", "%q is neither a name nor an IP address", httpguard.Printable(name))
		}
	}
	return nil
}

// validName reports whether name is a DNS name or an IP address.
func validName(name string) bool { return net.ParseIP(name) != nil || dnsName.MatchString(name) }

// dnsName matches DNS names.
var dnsName = regexp.MustCompile(`^[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?(?:\.[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?)*$`)

// tlsNames returns the names in the server's own certificate: auth.ServerName for members of the cluster, and for other
// clients the names of loopback and of this machine, the listening address and the configured names.
func (o Options) tlsNames() []string {
	names := []string{auth.ServerName, "localhost", "127.0.0.1", "::1"}
	if hostname, err := os.Hostname(); err == nil {
		names = append(names, hostname)
	}
	names = append(names, o.TLSNames...)
	if o.Several.Advertise != "" {
		names = append(names, httpguard.HostOf(o.Several.Advertise))
	}
	names = append(names, o.AllowedHosts...)
	if host, _, err := net.SplitHostPort(o.Listen); err == nil && host != "" {
		if ip := net.ParseIP(host); ip == nil || !ip.IsUnspecified() {
			names = append(names, host)
		} else {
			names = append(names, listener.MachineAddresses()...)
		}
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(names, func(name string) bool {
		before := seen[httpguard.HostOf(name)]
		seen[httpguard.HostOf(name)] = true
		return before || !validName(name)
	})
}

// hostNames returns the accepted Host headers in addition to loopback names. With TLS, these include all names in the
// certificate.
func (o Options) hostNames() []string {
	if !o.servesTLS() {
		return o.AllowedHosts
	}
	return slices.Concat(o.AllowedHosts, o.tlsNames())
}

// openTLS loads the certificate authority and the operator's certificate, if the server uses TLS.
func (s *Server) openTLS(ctx context.Context, cluster string) error {
	if s.authority == nil {
		unused := authority.New(authority.Options{DataDir: s.options.DataDir, Logger: s.log, Now: s.options.Now})
		unused.SetStore(s.store)
		return unused.Reserve(ctx, cluster)
	}
	if err := s.openGivenCertificate(); err != nil {
		return err
	}
	if err := s.authority.Open(ctx, cluster, s.options.NewAuthority); err != nil {
		return err
	}
	_, err := s.authority.Certificate()
	return err
}

func (s *Server) openGivenCertificate() (err error) {
	o := s.options
	if o.TLSCert == "" {
		return nil
	}
	s.given, err = certfile.Open(o.TLSCert, o.TLSKey, o.Now, s.log)
	return err
}

// CAFile returns the path of the file with the certificates that verify this server, which every user may read. It is
// empty if the server has no TLS.
func (s *Server) CAFile() string {
	if s.authority == nil {
		return ""
	}
	return s.authority.BundlePath()
}

// serverTLS returns the TLS configuration of the listener. Members of the cluster request auth.ServerName and get a
// certificate of the cluster's authority. Other clients get the operator's certificate, if there is one.
func (s *Server) serverTLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: []string{"http/1.1"}, // required for WebSockets
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			switch g := s.membership.Group(); {
			case g != nil && slices.Contains(hello.SupportedProtos, feedcluster.Protocol):
				return feedcluster.TLS(g), nil
			case g != nil && hello.ServerName == quorum.ServerName:
				return g.TLS(), nil
			}
			return nil, nil
		},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if s.authority == nil {
				return nil, errOnlyVotes
			}
			if s.given != nil && hello.ServerName != auth.ServerName {
				return s.given.Current(), nil
			}
			// A client that dials an address sends no name. The machine may have got that address after the start.
			if at, ok := hello.Conn.LocalAddr().(*net.TCPAddr); ok && hello.ServerName == "" {
				s.authority.AddAddress(at.IP.String())
			}
			return s.authority.Certificate()
		},
	}
}
