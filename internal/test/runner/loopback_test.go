package main

import (
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// networkTests look for a server of the runner's network, and for the capability that has brought loopback up.
const networkTests = `package a
	import ("net"; "os"; "syscall"; "testing")
	func reaches(address string) bool { _, err := net.Dial("tcp", address); return err == nil }
	func TestDownloads(t *testing.T) { if !reaches(os.Getenv("OUTSIDE")) { t.Error("it has no network") } }
	func TestConfined(t *testing.T) {
		if reaches(os.Getenv("OUTSIDE")) { t.Error("it has the runner's network") }
		own, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil || !reaches(own.Addr().String()) { t.Error("it has no loopback") }
		socket, _ := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM, 0)
		isAdmin := syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_MARK, 1) == nil
		if isAdmin != (os.Geteuid() == 0) { t.Error("CAP_NET_ADMIN:", isAdmin) }
	}`

func TestLanes_OnlyLoopback(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	t.Chdir(t.TempDir())
	err := os.CopyFS(".", fstest.MapFS{
		"go.mod":      {Data: []byte("module " + module)},
		"a/a_test.go": {Data: []byte(networkTests)},
	})
	if err != nil {
		t.Fatal(err)
	}
	outside, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer outside.Close()
	t.Setenv("OUTSIDE", outside.Addr().String())
	asUser, err := ordinaryUser()
	if err == nil {
		err = prepareLoopback(asUser)
	}
	if err != nil {
		t.Fatal(err)
	}
	confined, downloading := tier.Test{Package: "a", Name: "TestConfined"}, tier.Test{Package: "a", Name: "TestDownloads"}
	run := func(test tier.Test, privileged bool) (isCached bool) {
		t.Helper()
		var out strings.Builder
		r := newReport(&out, plan{
			all:        []tier.Test{confined, downloading},
			run:        []tier.Test{test},
			privileged: map[tier.Test]bool{test: privileged},
			downloads:  map[tier.Test]bool{downloading: true},
		})
		l := lanes{report: r, events: io.Discard, asUser: asUser, loopback: true}
		if err := l.run(); err != nil || !r.summarize() {
			t.Errorf("%s, privileged %t: %v\n%s", test, privileged, err, &out)
		}
		return r.cached["a"]
	}
	run(downloading, false)
	run(confined, true)
	run(confined, false)
	if !run(confined, false) {
		t.Error("the result of a confined test is not reused")
	}
}
