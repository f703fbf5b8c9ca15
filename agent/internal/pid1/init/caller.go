package main

import (
	"os"
	"syscall"

	"github.com/muster-cloud/muster/agent/internal/pid1"
)

// caller is the connection between an entrypoint and the agent that relays its streams.
type caller struct {
	input   pid1.InputHold
	outputs [2]*output
}

// connectCaller replaces the caller's output and error output in files by pipes, which are copied to the caller and to
// the console. The function that calls it closes these pipes. After an error the instance ends, which closes the rest.
func (s *server) connectCaller(c *child, files []uintptr, heldPipe, link int) (err error) {
	c.caller = &caller{}
	for n := range c.caller.outputs {
		log, err := duplicate(s.console.log)
		if err != nil {
			return err
		}
		toCaller, err := duplicate(int(files[n+1]))
		if err != nil {
			return err
		}
		_ = syscall.SetNonblock(toCaller, false) // the command runs at the pace of the caller
		output, end, err := newOutput(log)
		if err != nil {
			return err
		}
		output.addCaller(toCaller)
		c.caller.outputs[n], files[n+1] = output, uintptr(end)
	}
	if c.caller.input.Pipe, err = duplicate(heldPipe); err != nil {
		return err
	}
	if link, err = duplicate(link); err != nil {
		return err
	}
	_ = syscall.SetNonblock(link, true) // so that waiting needs no thread
	c.caller.input.Link = os.NewFile(uintptr(link), "agent")
	return nil
}

// killAtCutInput ends the instance if the agent leaves before the input is complete.
func (s *server) killAtCutInput(c *child) {
	if c.caller.input.Release() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.status != nil { // the agent has left because of the exit
		return
	}
	// All stop first, or the second program of a pipeline could see the end of the first as that of its input.
	_ = syscall.Kill(-1, syscall.SIGSTOP)
	_, _ = os.Stderr.WriteString("muster-init: the command was killed, because its input was cut off\n")
	_ = syscall.Kill(-1, syscall.SIGKILL)
}

// reportExit passes on the remaining output, and only then the exit. So a caller that gets an exit has all output.
func (c *caller) reportExit(exit pid1.Exit) {
	for _, output := range c.outputs {
		output.flush()
	}
	_, _ = c.input.Link.Write(exit.Bytes()) // the agent may be gone
}
