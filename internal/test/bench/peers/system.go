package main

import (
	"fmt"
	"os/exec"
	"time"
)

// system is a server with the client for it.
type system interface {
	name() string
	// command returns the server. It notices silence after `silence`.
	command(bin, dir string, ports [2]int, silence time.Duration) *exec.Cmd
	// connect opens one connection.
	connect() (connection, error)
}

// connection is used by one goroutine. Its methods end the program at an error, except lookUp.
type connection interface {
	// join creates a member that has to send heartbeats, and returns the function that sends one.
	join(member int) (heartbeat func())
	// register stores an entry, and returns when it is on disk.
	register(e entry)
	// lookUp returns the number of entries of a service.
	lookUp(service string) (int, error)
	// watch calls changed for each later change of a service's entries, from another goroutine.
	watch(service string, changed func())
	// watchMembers calls silent for each member that the server gives up. It returns false if the server cannot.
	watchMembers(silent func(member int)) bool
	close()
}

// entry is an address of a service.
type entry struct {
	service string
	number  int
}

func (e entry) address() string {
	return fmt.Sprintf("10.%d.%d.%d", e.number>>16&255, e.number>>8&255, e.number&255)
}

// value is the entry for servers that store bytes.
func (e entry) value() string {
	return fmt.Sprintf(`{"cluster":"prod","protocol":"http","service":%q,"address":%q,"port":8080,"priority":100}`,
		e.service, e.address())
}
