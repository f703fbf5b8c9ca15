package supervisor

import "github.com/muster-cloud/muster/agent/nspawn/internal/machine"

// NetworkIsUp is the byte with which the agent lets a supervisor start the payload.
const NetworkIsUp = 'N'

// awaitNetwork waits until the agent has connected the machine. If the agent ends first, the next one launches again.
func (s *supervisor) awaitNetwork() error {
	for message := make([]byte, 1); s.record.Gated && !s.connected; s.connected = message[0] == NetworkIsUp {
		if _, err := s.ready.Read(message); err != nil {
			s.result.Cut = true
			return machine.ErrInterrupted
		}
	}
	return nil
}
