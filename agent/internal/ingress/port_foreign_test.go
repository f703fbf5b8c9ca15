package ingress

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestForeignPorts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, at := t.TempDir(), endpoint{Port: 8881}
		var ports foreignPorts
		expect := func(what string, span time.Duration, want error) {
			t.Helper()
			for range span / time.Second {
				if err := ports.check(dir, at); !errors.Is(err, want) {
					t.Fatalf("%s: %v, want %v", what, err, want)
				}
				<-time.After(time.Second)
			}
		}
		occupy := func(address string, span time.Duration) {
			l, err := net.Listen("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			expect("in use", span, syscall.EADDRINUSE)
		}
		occupy(":8881", time.Second)
		expect("after an ingress that was ending", time.Second, nil)
		occupy("127.0.0.1:8881", 5*time.Second)
		expect("during a restart", 100*time.Second, errReserved)
		occupy("[::1]:8881", time.Second)
		expect("during the next restart", 100*time.Second, errReserved)
		ports = foreignPorts{}
		expect("after a boot", 2*time.Minute, errReserved)
		expect("when the proxy is gone", time.Second, nil)
		ports = foreignPorts{}
		expect("after the next boot", time.Second, nil)
	})
}

func TestForeignPorts_OneCommandTakesBoth(t *testing.T) {
	dir, ports := t.TempDir(), []endpoint{{Port: 80}, {Port: 443}}
	for _, at := range ports {
		if err := os.WriteFile(at.foreignMark(dir), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	fix := describeClosedPort(dir, ports[0], errReserved).Fix
	// -f expands no pattern, like the shell of a user who needs sudo.
	if err := exec.Command("sh", "-fc", fix).Run(); err != nil || ports[0].isForeign(dir) || ports[1].isForeign(dir) {
		t.Errorf("a port is still reserved after %s: %v", fix, err)
	}
}
