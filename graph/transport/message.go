package transport

import (
	"encoding/json"

	"github.com/vektah/gqlparser/v2/gqlerror"
)

// kind tells the writer what to do with a message.
type kind int

const (
	plain    kind = iota // write the body unchanged
	result               // write the result of an operation and complete it
	failure              // write the error of an operation, which ends it
	joined               // start delivering a subscription
	event                // write an event of a subscription and confirm it
	finished             // complete a subscription
)

// message is passed to the writer by the reader and the operations.
type message struct {
	kind    kind
	op      *operation
	body    []byte
	charge  *charge // of the body; nil: none
	member  *member
	written chan<- struct{} // confirms an event; has room for one
}

func acknowledgement() message { return message{body: []byte(`{"type":"connection_ack"}`)} }

// pong returns the response to a ping, with the same payload.
func pong(payload json.RawMessage) message {
	if len(payload) == 0 {
		return message{body: []byte(`{"type":"pong"}`)}
	}
	b := append([]byte(`{"type":"pong","payload":`), payload...)
	return message{body: append(b, '}')}
}

// failed returns the error of an operation that was not started.
func failed(quotedID []byte, errs gqlerror.List) message {
	return message{body: appendMessage(nil, quotedID, "error", encodeJSON(errs))}
}

// appendNextOpening appends what precedes the payload in a message of the type next. A brace follows the payload.
func appendNextOpening(b, quotedID []byte) []byte {
	b = appendMessage(b, quotedID, "next", []byte{})
	return b[:len(b)-1]
}

// appendMessage appends a message of an operation. complete has no payload.
func appendMessage(b, quotedID []byte, name string, payload []byte) []byte {
	b = append(append(b, `{"id":`...), quotedID...)
	b = append(append(append(b, `,"type":"`...), name...), '"')
	if payload != nil {
		b = append(append(b, `,"payload":`...), payload...)
	}
	return append(b, '}')
}
