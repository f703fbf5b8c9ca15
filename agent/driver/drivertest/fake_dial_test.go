package drivertest_test

import (
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

func TestFake_ProgramsAnswerConnections(t *testing.T) {
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	host := drivertest.NewHost()
	defer host.Close()
	host.Listen("stubborn", 80, func(_ *drivertest.Process, conn net.Conn) { _, _ = io.Copy(conn, conn) })
	fake := drivertest.NewFake(host)
	for _, name := range []string{"a", "b"} {
		must(fake.Launch(t.Context(), complete(driver.Spec{Machine: name, Disk: name, Hostname: name, Generation: 1})))
	}
	wantRefusal := func(what, machine, address string) {
		t.Helper()
		if _, err := fake.DialMachine(t.Context(), machine, "tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("%s: %v", what, err)
		}
	}
	wantRefusal("before the program starts", "a", "192.0.2.1:80")

	echo := driver.ProcessRef{Machine: "a", Name: "echo"}
	must(fake.StartProcess(t.Context(), driver.ProcessSpec{ProcessRef: echo, Command: []string{"stubborn"}}))
	wantRefusal("another port", "a", "192.0.2.1:81")
	wantRefusal("another machine", "b", "192.0.2.2:80")
	conn, err := fake.DialMachine(t.Context(), "a", "tcp", "192.0.2.1:80")
	must(conn, err)
	must(io.WriteString(conn, "hello"))
	if answer, err := io.ReadAll(io.LimitReader(conn, 5)); string(answer) != "hello" {
		t.Errorf("the answer is %q, %v", answer, err)
	}

	must(nil, host.ExitProcess(echo, 0))
	must(io.ReadAll(conn)) // it ends with the program
	wantRefusal("after the program has ended", "a", "192.0.2.1:80")

	own := httptest.NewServer(nil)
	defer own.Close()
	conn, err = fake.DialMachine(t.Context(), "a", "tcp", own.Listener.Addr().String())
	must(conn, err)
	must(nil, conn.Close())

	host.Exit("a", 0, "")
	if _, err := fake.DialMachine(t.Context(), "a", "tcp", "192.0.2.1:80"); model.CodeOf(err) != model.Conflict {
		t.Errorf("after the machine has ended: %v", err)
	}
}
