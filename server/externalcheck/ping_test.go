package externalcheck_test

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/externalcheck"
)

// inOwnNetwork runs the test again in a new network namespace. It returns true there.
func inOwnNetwork(t *testing.T) bool {
	const mark = "TEST_IN_OWN_NETWORK"
	if os.Getenv(mark) != "" {
		return true
	}
	again := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	again.Env = append(os.Environ(), mark+"=1")
	again.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if output, err := again.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
	return false
}

// addNeighbour connects a second namespace, which has 192.0.2.2 and 2001:db8::2.
func addNeighbour(t *testing.T) {
	neighbour := exec.CommandContext(t.Context(), "sleep", "600")
	neighbour.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	must(0, neighbour.Start())
	t.Cleanup(func() { _ = neighbour.Wait() })
	script := fmt.Sprintf(`ip link add near type veth peer name far netns %[1]d
		ip address add 192.0.2.1/24 dev near; ip address add 2001:db8::1/64 dev near nodad; ip link set near up
		nsenter -n -t %[1]d sh -ec 'ip address add 192.0.2.2/24 dev far; ip address add 2001:db8::2/64 dev far nodad
		ip link set far up'`, neighbour.Process.Pid)
	if output, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
}

func ping(host string, timeout time.Duration) model.ExternalChecks {
	checks := site("["+host+"]:0", model.Check{Kind: model.PingCheck, Timeout: timeout})
	checks.Permit = func(context.Context, netip.Addr) error { return nil }
	return checks
}

func TestPing_WithAndWithoutRoot(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	if !inOwnNetwork(t) {
		return
	}
	addNeighbour(t)
	const nobody, closed, open = 65534, "1 0", "0 65534"
	for _, c := range []struct {
		user    int
		groups  string
		canPing bool
	}{{0, closed, true}, {nobody, open, true}, {nobody, closed, false}} {
		t.Run(fmt.Sprint("user ", c.user, ", groups ", c.groups), func(t *testing.T) {
			must(0, os.WriteFile("/proc/sys/net/ipv4/ping_group_range", []byte(c.groups), 0))
			must(0, syscall.Seteuid(c.user))
			defer func() { must(0, syscall.Seteuid(0)) }()
			checks := ping("192.0.2.2", 15*time.Second)
			if got := externalcheck.New(checks).(model.PingChecker).CanPing(); got != c.canPing {
				t.Fatalf("CanPing = %t", got)
			}
			if !c.canPing {
				checks.Service.CheckResults = []model.CheckResult{{Name: "c", Status: model.CheckOK}}
				wantResult(t, run(checks), passes, "may not send ICMP echoes")
				return
			}
			wantResult(t, run(checks), passes, "answered in")
			wantResult(t, run(ping("2001:db8::2", 15*time.Second)), passes, "answered in")
			result, isSilent := runWith(externalcheck.New, ping("192.0.2.3", 300*time.Millisecond))
			wantResult(t, result, "CRITICAL CONNECTION", "three echoes")
			if !isSilent {
				t.Error("a host that does not answer is not silent")
			}
		})
	}
}

// answerAfterSecondEcho waits for the second echo of a check, and then answers the echo with some sequence number.
func answerAfterSecondEcho(conn *icmp.PacketConn, answered int) {
	packet := make([]byte, 256)
	for {
		n, from, err := conn.ReadFrom(packet)
		if err != nil {
			return
		}
		message := must(icmp.ParseMessage(ipv4.ICMPTypeEcho.Protocol(), packet[:n]))
		if echo, isEcho := message.Body.(*icmp.Echo); isEcho && echo.Seq == 2 {
			message.Type, echo.Seq = ipv4.ICMPTypeEchoReply, answered
			must(conn.WriteTo(must(message.Marshal(nil)), from))
			return
		}
	}
}

func TestPing_TimesTheEchoThatWasAnswered(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	if !inOwnNetwork(t) {
		return
	}
	must(0, exec.Command("ip", "link", "set", "lo", "up").Run())
	must(0, os.WriteFile("/proc/sys/net/ipv4/icmp_echo_ignore_all", []byte("1"), 0))
	const betweenEchoes = 2 * time.Second
	for answered, isLate := range map[int]bool{1: true, 2: false} {
		conn := must(icmp.ListenPacket("ip4:icmp", "127.0.0.1"))
		go answerAfterSecondEcho(conn, answered)
		result := run(ping("127.0.0.1", 3*betweenEchoes))
		_ = conn.Close()
		if result.Duration == nil || (*result.Duration > betweenEchoes/2) != isLate {
			t.Errorf("after an answer to echo %d, the output is %q; want a long time: %t", answered, result.Output, isLate)
		}
	}
}
