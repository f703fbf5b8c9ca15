package pid1

import (
	"os"
	"syscall"
)

// InputEnded is the message with which the agent reports that a command has been given all of its input.
const InputEnded = 'E'

// InputHold keeps a command from taking a cut input for a whole one.
//
// The agent writes the input to a pipe. If the agent is killed, the kernel closes that pipe, and a command such as
// `cat >new && mv new db` would succeed with half a file. So a process that outlives the agent has a second writing end
// of the pipe, and closes it only when the agent says so.
type InputHold struct {
	Pipe int      // the second writing end
	Link *os.File // a socket to the agent
}

// Release waits for InputEnded, and then lets the command read the end of its input. If the agent closes the link
// instead, Release leaves the pipe open and returns false.
func (h InputHold) Release() (isWhole bool) {
	if n, _ := h.Link.Read(make([]byte, 1)); n == 0 {
		return false
	}
	_ = syscall.Close(h.Pipe) // a pipe has nothing to flush
	return true
}
