package join

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/listener"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// timeout limits the attempts to join a cluster that does not answer.
const timeout = time.Minute

// Applicant is a server at its start, which may have to join a cluster. Only Target and Advertised may be empty.
type Applicant struct {
	DataDir    string
	Target     string // --join-server
	Name       string
	VoteOnly   bool
	Listening  net.Addr
	Advertised string            // HOST:PORT at which the other servers reach this one; default: it is found out
	Settings   map[string]string // those that must be the same on all servers, by flag
	Now        func() time.Time
	Logger     *slog.Logger

	HasData       func() bool                       // reports whether DataDir has a database
	Lock          func() (unlock func(), err error) // locks DataDir
	CheckSettings func() error                      // refuses settings with which a server cannot be one of several
	CheckFeedPort func() error                      // refuses a port for NATS that is in use
}

// LoadMember returns this server as a member of its group, after joining if it is to. The member is nil for a single
// server, and the answer is nil unless the server has just joined.
func (a Applicant) LoadMember(ctx context.Context) (*quorum.Member, *Answer, error) {
	m, err := quorum.Load(a.DataDir)
	hasData := a.HasData()
	switch {
	case err != nil || m.Joined():
		return m, nil, err
	case a.Target == "" && a.VoteOnly:
		return nil, nil, model.InvalidField("vote-only", "it requires --join-server")
	case a.Target == "" && m != nil:
		return nil, nil, model.Errorf(model.Conflict, "this server has begun to join a cluster: start it with "+
			"--join-server again, or empty %s to start a new cluster", a.DataDir)
	case a.Target == "", hasData && m == nil && a.wasMember():
		return nil, nil, nil
	}
	to, err := a.joinTarget()
	if err != nil {
		return nil, nil, err
	}
	if hasData && m == nil {
		return nil, nil, model.Errorf(model.Conflict, "%s has the data of a single server, which joining would "+
			"replace: to keep it, start without --join-server; to join, move the directory away first", a.DataDir)
	}
	if err := a.CheckFeedPort(); err != nil {
		return nil, nil, err
	}
	answer, err := a.join(ctx, to, m)
	if err != nil {
		return nil, nil, err
	}
	return answer.Member, answer, nil
}

// wasMember reports whether a recovery has made this server the only one.
func (a Applicant) wasMember() bool {
	_, err := os.Stat(filepath.Join(a.DataDir, quorum.FormerDir))
	return err == nil
}

// joinTarget parses and checks --join-server.
func (a Applicant) joinTarget() (auth.Join, error) {
	to, err := auth.ParseJoin(a.Target)
	if known, ok := errors.AsType[*model.Error](err); ok {
		return to, model.InvalidField("join-server", "%s", bytes.TrimPrefix([]byte(known.Message), []byte("join: ")))
	}
	if a.listensAt(to) {
		return to, model.InvalidField("join-server", "%s is this server itself; start the first server without the "+
			"flag, and give the others its address", to.Address())
	}
	if err := a.CheckSettings(); err != nil {
		return to, err
	}
	if to.Token.Pin.IsZero() {
		return to, model.InvalidField("join-server", "the token is from a server without TLS; start that server with "+
			"--listen 0.0.0.0:9000 and without --insecure, and create another token")
	}
	return to, nil
}

// listensAt reports whether an address is that of this server's own port.
func (a Applicant) listensAt(to auth.Join) bool {
	own, err := netip.ParseAddrPort(a.Listening.String())
	if err != nil || int(own.Port()) != to.Port {
		return false
	}
	ips, _ := net.LookupIP(to.Host) // joining reports the error
	return slices.ContainsFunc(ips, func(ip net.IP) bool {
		here := ip.IsLoopback() || slices.Contains(listener.MachineAddresses(), ip.String())
		return ip.String() == own.Addr().Unmap().String() || own.Addr().IsUnspecified() && here
	})
}

// join asks the cluster to add this server. It stores its id first, so that a repeated request is recognised.
func (a Applicant) join(ctx context.Context, to auth.Join, begun *quorum.Member) (*Answer, error) {
	free, err := a.Lock()
	if err != nil {
		return nil, err
	}
	defer free()
	m := cmp.Or(begun, &quorum.Member{Peer: quorum.Peer{ID: quorum.NewID(a.Name, a.VoteOnly)}})
	if err := m.Save(a.DataDir); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for first := true; ; first = false {
		answer, err := a.askToJoin(ctx, to, m.ID)
		switch {
		case err == nil:
			a.Logger.Info("this server has joined", "name", m.ID.Name(), "address", answer.Member.Address)
			return answer, nil
		case model.CodeOf(err) != model.Unavailable && !a.HasData():
			return nil, errors.Join(err, os.RemoveAll(filepath.Join(a.DataDir, quorum.Dir)))
		case model.CodeOf(err) != model.Unavailable:
			return nil, err
		case first:
			a.Logger.Warn("this server has not joined yet; retrying", "err", err)
		}
		if !delay.Sleep(ctx, time.Second) {
			return nil, err
		}
	}
}

// ownAddress returns the address at which a server reaches this one.
func (a Applicant) ownAddress(ctx context.Context, from string) (string, error) {
	if a.Advertised != "" {
		return a.Advertised, nil
	}
	listenHost, port, _ := net.SplitHostPort(a.Listening.String())
	if !listener.IsUnspecified(listenHost) {
		return a.Listening.String(), nil
	}
	route, err := new(net.Dialer).DialContext(ctx, "udp", from) // sends nothing
	if err != nil {
		return "", err
	}
	host, _, _ := net.SplitHostPort(route.LocalAddr().String())
	return net.JoinHostPort(host, port), route.Close()
}

func (a Applicant) askToJoin(ctx context.Context, to auth.Join, id quorum.ID) (*Answer, error) {
	unreachable := func(err error) error {
		if known, ok := errors.AsType[*model.Error](err); ok {
			return model.Errorf(known.Code, "cannot trust the server at %s: %s", to.Address(), known.Message)
		}
		return model.Errorf(model.Unavailable,
			"cannot reach the server at %s: %w; check the address, and that no firewall blocks its port",
			to.Address(), err)
	}
	address, err := a.ownAddress(ctx, to.Address())
	if err != nil {
		return nil, unreachable(err)
	}
	body, _ := json.Marshal(Request{quorum.Peer{ID: id, Address: address}, to.Address(), a.Now(), a.Settings})
	url := "https://" + to.Address() + Path
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+to.Token.Text())
	pinned := auth.Party{Trust: func() auth.Trust { return auth.Trust{Pin: to.Token.Pin} }, Now: a.Now}
	transport := &http.Transport{TLSClientConfig: pinned.CallServer(), DisableKeepAlives: true}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, unreachable(err)
	}
	defer response.Body.Close()
	return readAnswer(response, to)
}

func readAnswer(response *http.Response, to auth.Join) (*Answer, error) {
	var answer struct {
		Answer
		Errors []struct {
			Message    string
			Extensions struct{ Code model.Code }
		}
	}
	err := json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&answer)
	switch {
	case len(answer.Errors) > 0:
		return nil, model.Errorf(answer.Errors[0].Extensions.Code, "cannot join: %s", answer.Errors[0].Message)
	case err != nil || !answer.Member.Joined():
		return nil, model.Errorf(model.Unavailable, "the server at %s answers %s", to.Address(), response.Status)
	}
	return &answer.Answer, nil
}
