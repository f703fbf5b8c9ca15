package server_test

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/test/rowtest"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// A follower forwards the address of its caller. Clients can neither forge it nor use the routes between servers.
func TestSeveral_OnlyMembersAreBelieved(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil, "s2")
	send := func(name string, config *tls.Config, path, body string) (int, error) {
		from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 7)}}
		request, _ := http.NewRequest(map[bool]string{true: "GET", false: "POST"}[body == ""], "https://"+c.all[name].o.Listen+path, strings.NewReader(body))
		request.Header = http.Header{"Authorization": {"Bearer " + c.key}, "Content-Type": {"application/json"}, "Muster-Caller": {"192.0.2.66:1"}}
		response, err := (&http.Transport{DialContext: from.DialContext, TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(request)
		if err != nil {
			return 0, err
		}
		return response.StatusCode, response.Body.Close()
	}
	asClient := auth.Party{Trust: func() auth.Trust { return c.trust }}.CallServer()
	for _, name := range []string{"s1", "s2"} {
		_, err := send(name, asClient, "/graphql", `{"query":"mutation { createJoinToken(input: {}) { revision } }"}`)
		check(t, err)
		audit, err := c.api.AuditLog(t.Context(), nil, model.PageInput{})
		if check(t, err); audit.Edges[0].Node.Addr != "127.0.0.7" {
			t.Errorf("through %s, the audit has %+v", name, audit.Edges[0].Node)
		}
		for _, path := range []string{"database", "status", "files", "admin-key"} {
			if status, err := send(name, asClient, quorum.Prefix+path, ""); status != http.StatusNotFound {
				t.Errorf("%s answers a client's %s with %d, %v", name, path, status, err)
			}
		}
		key, _ := auth.NewKey()
		ca, _ := auth.NewCA("other", time.Now())
		leaf, _ := ca.Issue(auth.Wish{Public: key.Public(), Identity: auth.ServerIdentity("other")}, time.Now())
		for _, certificates := range [][]tls.Certificate{nil, {{Certificate: [][]byte{leaf.Raw}, PrivateKey: key}}} {
			stranger := &tls.Config{ServerName: quorum.ServerName, InsecureSkipVerify: true, Certificates: certificates}
			if status, err := send(name, stranger, quorum.Prefix+"database", ""); err == nil {
				t.Errorf("%s answers a stranger with %d", name, status)
			}
		}
	}
}

func TestSeveral_RemoveAndReplace(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c, ctx := newSeveral(t, nil, "s2", "s3"), t.Context()
	c.write("web", 3)
	c.stop("s3")
	c.risks("the loss of one more server")
	says(t, c.api.RemoveServer(t.Context(), "s2"), "all writes would stop", "start s3", "remove the lost ones first")
	says(t, c.api.RemoveServer(ctx, "s9"), `there is no server "s9"`)
	wiped := c.options("s3")
	wiped.Several.Join = c.invitation(true)
	says(t, c.start(wiped), "the name s3 belongs to", "muster server remove s3")

	former := c.all["s3"].o
	check(t, c.api.RemoveServer(t.Context(), "s3"))
	c.risks("with two servers, the follower cannot take over")
	check(t, c.start(wiped)) // the refusal has not used the token
	c.settle()
	replacement := c.all["s3"]
	check(t, c.start(former))
	says(t, c.all["s3"].end(t), "s3 was removed", "empty "+former.DataDir)
	says(t, c.start(former), "s3 was removed")
	c.all["s3"] = replacement

	for left := 2; left > 0; left-- { // the leader, of three and of two
		leader := c.settle()
		check(t, c.api.RemoveServer(t.Context(), leader))
		says(t, c.all[leader].end(t), leader+" was removed")
		if c.settle(); len(c.list()) != left {
			t.Fatalf("the servers are %v", c.list())
		}
		c.has("web", 3)
	}
	says(t, c.api.RemoveServer(t.Context(), c.settle()), "no other server has all data")
	c.risks("")
	c.join("s4")
	c.equalRows(c.settle(), "s4")
}

func TestSeveral_UpgradeTheLeaderLast(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, func(o *server.Options) { o.Version = "0.9.0" }, "s2", "s3")
	next := "s3"
	for _, want := range []string{"s2", "s1", ""} {
		c.stop(next)
		c.all[next].o.Version = "0.10.0"
		c.restart(next)
		eventually(t, "the next is "+want, func() bool {
			all := c.list()
			k := slices.IndexFunc(all, func(s *model.Server) bool { return s.UpgradeNext })
			return len(all) == 3 && (k < 0 && want == "" || k >= 0 && all[k].Name == want)
		})
		next = want
	}
}

// Elections and leases count elapsed time, so a clock that is set changes neither.
func TestSeveral_ClocksJump(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	jumps := map[string]*atomic.Int64{"s1": {}, "s2": {}, "s3": {}}
	c := newSeveral(t, func(o *server.Options) {
		jump := jumps[o.Several.Name]
		o.Now = func() time.Time { return time.Now().Add(time.Duration(jump.Load())) }
		o.Several.ElectionTimeout = 3 * time.Second // a busy machine must not cause an election
	}, "s2", "s3")
	for name, by := range map[string]time.Duration{"s1": 10 * time.Minute, "s2": -time.Hour, "s3": time.Hour} {
		jumps[name].Store(int64(by))
		c.write(name, 3)
		c.risks("its clock differs")
		jumps[name].Store(0)
		c.risks("")
		c.has(name, 3)
	}
	if leader := c.settle(); leader != "s1" {
		t.Errorf("%s has taken over", leader)
	}
	c.equalRows("s1", "s2", "s3")
}

func TestSeveral_Refusals(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil)
	late := func(d time.Duration) func() time.Time { return func() time.Time { return time.Now().Add(d) } }
	for name, r := range map[string]struct {
		edit func(*server.Options)
		says []string
	}{
		"an agent's token": {func(o *server.Options) { o.Several.Join = c.invitation(false) }, []string{"is for agents", "token create --server"}},
		"an access key":    {func(o *server.Options) { o.Several.Join = c.key + "@localhost" }, []string{"join-server", "not a join token"}},
		"no host":          {func(o *server.Options) { o.Several.Join, _, _ = strings.Cut(o.Several.Join, "@") }, []string{"join-server", "TOKEN@HOST"}},
		"itself": {func(o *server.Options) {
			o.Several.Join = o.Several.Join[:strings.Index(o.Several.Join, "@")+1] + strings.Replace(o.Listen, "127.0.0.1", "localhost", 1)
		}, []string{"is this server itself", "without the flag"}},
		"keyless":         {func(o *server.Options) { o.Keyless = true }, []string{"--keyless", "remove the flag"}},
		"no TLS":          {func(o *server.Options) { o.TLS = false }, []string{"--listen 0.0.0.0:9000"}},
		"a minute ahead":  {func(o *server.Options) { o.Now = late(time.Minute) }, []string{"are 1m0s apart", "synchronise both"}},
		"a year behind":   {func(o *server.Options) { o.Now = late(-365 * 24 * time.Hour) }, []string{"compare the clocks"}},
		"other settings":  {func(o *server.Options) { o.PruneAfter += time.Hour }, []string{"the leader's --prune-after"}},
		"the same name":   {func(o *server.Options) { o.Several.Name = "S1" }, []string{"the name s1 belongs", "--server-name"}},
		"another machine": {func(o *server.Options) { o.Several.Advertise = "192.0.2.1" }, []string{"loopback", "--advertise"}},
		"only a vote":     {func(o *server.Options) { o.Several.Join, o.Several.VoteOnly = "", true }, []string{"requires --join-server"}},
		"data of its own": {func(o *server.Options) { check(t, startOver(t, o.DataDir, nil)) }, []string{"data of a single server", "move the directory away"}},
	} {
		o := c.options("s2")
		o.Several.Join = c.invitation(true)
		r.edit(&o)
		says(t, c.start(o), r.says...)
		if _, err := os.Stat(filepath.Join(c.dir("s1"), quorum.Dir)); err == nil {
			t.Fatalf("%s has turned the log of s1 on", name)
		}
	}
	token, _, _ := strings.Cut(c.invitation(true), "@")
	key, _ := auth.NewKey()
	csr, _ := auth.NewRequest(key)
	_, err := c.client("s1", token).JoinNode(t.Context(), model.JoinNodeInput{NodeID: "n", CSR: csr})
	says(t, err, "is for a server")

	var skew atomic.Int64
	c.edit = func(o *server.Options) { o.Now = func() time.Time { return late(time.Duration(skew.Load()))() } }
	c.join("s2")
	c.settle()
	skew.Store(int64(time.Minute))
	c.risks("the server s2: its clock differs from the leader's by 1m0s")
	second := c.options("s3")
	second.Several.Join = c.all["s2"].o.Several.Join
	says(t, c.start(second), "has been used by s2")

	c.stop("s2")
	duplicate := c.all["s2"].o
	duplicate.DataDir = t.TempDir()
	check(t, os.CopyFS(duplicate.DataDir, os.DirFS(c.dir("s2"))))
	says(t, c.start(duplicate), "is a copy of the data directory", "muster server remove", "muster server recover")

	servers := filepath.Join(c.dir("s2"), quorum.Dir)
	check(t, os.Remove(filepath.Join(servers, "log.db")))
	says(t, c.start(c.all["s2"].o), "log.db was lost", "join again")
	check(t, os.RemoveAll(servers))
	alone := c.all["s2"].o
	alone.Several.Join = ""
	says(t, c.start(alone), "without the directory servers", "muster server recover")
	_, err = server.Recover(t.Context(), alone.DataDir, false)
	check(t, err)
	_, err = server.Recover(t.Context(), alone.DataDir, false)
	says(t, err, "nothing to recover")
	check(t, c.start(alone))
}

// Servers are known by their addresses. One that listens elsewhere neither counts for another, nor stays the leader.
func TestSeveral_AServerAtAnotherAddress(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil, "s2", "s3")
	c.stop("s2")
	c.stop("s3")
	second, third := c.all["s2"].o, c.all["s3"].o
	swap := func() {
		second.Listen, third.Listen = third.Listen, second.Listen
		check(t, errors.Join(c.start(second), c.start(third)))
	}
	swap()
	c.isNotReady("s1", "s1 does not reach")
	c.stop("s2")
	c.stop("s3")
	swap()

	// s1 wins the election because s2 lacks the last entry. But the others cannot connect to s1.
	for c.settle() != "s1" {
		leader := c.settle()
		c.stop(leader)
		c.restart(leader)
	}
	c.stop("s2")
	c.write("web", 1)
	c.stop("s3")
	c.stop("s1")
	c.all["s1"].o.Listen = c.options("s1").Listen
	c.restart("s1")
	c.restart("s2")
	eventually(t, "s2 has the last entry from s1", func() bool {
		return rowtest.Tables(t, c.dir("s2"))["entries"] == rowtest.Tables(t, c.dir("s1"))["entries"]
	})
	c.restart("s3")
	c.risks("the server s1 does not answer")
	c.has("web", 1)
}

// Two votes are worse than one, also while a third server has joined and is not there.
