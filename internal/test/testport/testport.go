// Package testport finds unused ports for servers that tests start.
package testport

import (
	"errors"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"testing"
)

// The ports are below those of outgoing connections, of which tests make thousands: one of them could otherwise take
// the port of a server that starts or restarts. They are also below the node ports of instances.
const first, last = 20_000, 29_999

var (
	mu    sync.Mutex
	given = map[string]bool{}
)

// Find returns an unused port of 127.0.0.1 that this process has not used before.
func Find() (port string, err error) {
	mu.Lock()
	defer mu.Unlock()
	err = errors.New("all ports were used before")
	for range 1000 {
		port = strconv.Itoa(first + rand.IntN(last-first+1))
		if given[port] {
			continue
		}
		var l net.Listener
		if l, err = net.Listen("tcp", "127.0.0.1:"+port); err == nil {
			given[port] = true
			return port, l.Close()
		}
	}
	return "", err
}

// Address returns the address with a port that Find has found.
func Address(t testing.TB) string {
	t.Helper()
	port, err := Find()
	if err != nil {
		t.Fatal("find a free port: ", err)
	}
	return "127.0.0.1:" + port
}
