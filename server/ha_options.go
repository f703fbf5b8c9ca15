package server

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/listener"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// SeveralOptions are the settings for a cluster with several servers. A single server needs none of them.
type SeveralOptions struct {
	// Join is TOKEN@HOST[:PORT] of a server to join. A server that has joined ignores it.
	Join     string
	Name     string // name among the servers; default: the host name
	VoteOnly bool   // join as a member that has only the log
	// Advertise is HOST[:PORT] at which the other servers and clients reach this one. Default: the address by which
	// it joined, or was joined.
	Advertise string
	// ElectionTimeout is the time without the leader after which the others elect a new one; default: 1 s.
	ElectionTimeout time.Duration

	keptEntries uint64        // of the log, for tests
	filesEvery  time.Duration // between checks of files, for tests
}

func (o SeveralOptions) withDefaults() SeveralOptions {
	if o.Name == "" {
		host, _ := os.Hostname()
		if o.Name, _, _ = strings.Cut(host, "."); model.CheckName("", o.Name) != nil {
			o.Name = "server"
		}
	}
	o.ElectionTimeout = cmp.Or(o.ElectionTimeout, quorum.DefaultTimeout)
	return o
}

func (o SeveralOptions) validate() error {
	o = o.withDefaults()
	if err := model.CheckName("server-name", o.Name); err != nil {
		return err
	}
	if o.ElectionTimeout < 100*time.Millisecond || o.ElectionTimeout > time.Minute {
		return model.InvalidField("election-timeout", "%s is not between 100ms and 1m", o.ElectionTimeout)
	}
	if o.Advertise == "" {
		return nil
	}
	host, _, _ := net.SplitHostPort(o.advertised("1"))
	_, err := auth.ParseJoin(auth.JoinToken{ID: "t-0"}.Text() + "@" + o.Advertise)
	if err != nil || listener.IsUnspecified(host) {
		return model.InvalidField("advertise", "%.80q is not HOST or HOST:PORT of this machine", o.Advertise)
	}
	return nil
}

// advertised returns Advertise with a port, or "".
func (o SeveralOptions) advertised(port string) string {
	if _, _, err := net.SplitHostPort(o.Advertise); err == nil || o.Advertise == "" {
		return o.Advertise
	}
	return net.JoinHostPort(strings.Trim(o.Advertise, "[]"), port)
}

// checkSeveral refuses settings with which a server cannot be one of several. who names the server.
func (o Options) checkSeveral(who string) error {
	refuse := func(flag, why, remedy string) error {
		return model.Errorf(model.Invalid, "%s runs with %s, but %s: %s", who, flag, why, remedy)
	}
	switch {
	case o.Keyless:
		return refuse("--keyless", "one of several servers requires access keys", "remove the flag")
	case o.Insecure && !o.servesTLS():
		return refuse("--insecure", "several servers require TLS", "remove the flag")
	case !o.servesTLS():
		return refuse("--listen "+o.Listen, "other machines do not reach that address",
			"use --listen 0.0.0.0:9000, or --tls for a trial on one machine")
	case o.NewAuthority:
		return refuse("--new-ca", "several servers share their certificate authority", "use muster ca rotate")
	}
	return nil
}

// shared returns the settings that must be the same on all servers, by flag. Tokens are hashed, and so are places,
// because a URL may contain a password.
func (o Options) shared() map[string]string {
	set := func(text string) string { return fmt.Sprint(text != "") }
	hashed := func(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }
	token, _ := o.Feed.token() // Open has checked it
	return map[string]string{
		"instance-network": o.InstanceNetwork.String(), "default-registry": o.DefaultRegistry,
		"heartbeat-interval": o.HeartbeatInterval.String(), "unhealthy-after": o.UnhealthyAfter.String(),
		"replace-after": o.ReplaceAfter.String(), "prune-after": o.PruneAfter.String(),
		"publish-from": fmt.Sprint(o.PublishFrom), "publish-to": fmt.Sprint(o.PublishTo),
		"cpu-overcommit": fmt.Sprint(o.CPUOvercommit), "election-timeout": o.Several.ElectionTimeout.String(),
		"volume-backup-to": hashed(o.VolumeBackupTo), "backup-to": set(o.Backup.To),
		"registration-publish": o.Feed.Publish, "registration-stream": o.Feed.Stream,
		"nats-url": set(o.Feed.URL + o.Feed.Context), "nats-listen": set(o.Feed.Listen),
		"nats-token-file": hashed(token), "backup-encrypt-to": hashed(o.Backup.EncryptTo),
		"backup-plain": fmt.Sprint(o.Backup.Plain),
	}
}
