package feedcluster

import (
	"context"
	"encoding/json"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// probeStream is created and deleted in a new layout, to see that all hosts take part.
const probeStream = "muster-probe"

const (
	// askTimeout limits a request that is retried. A cluster that has no leader does not answer.
	askTimeout = 2 * time.Second
	// requestTimeout limits the others.
	requestTimeout = 10 * time.Second
)

// session is the Mover's connection to a layout.
type session struct {
	Target
	conn *nats.Conn
	js   jetstream.JetStream
}

// open connects to a layout, and returns the session if it passes a check.
func open(ctx context.Context, t Target, check func(*session, context.Context) error) (_ *session, err error) {
	s := &session{Target: t}
	if s.conn, err = nats.Connect("", nats.InProcessServer(t), nats.Token(t.Token()), nats.NoReconnect()); err != nil {
		return nil, err
	}
	if s.js, err = jetstream.New(s.conn); err == nil {
		err = check(s, ctx)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *session) close() { s.conn.Close() }

// probe returns nil once streams can be created with all replicas.
func (s *session) probe(ctx context.Context) error {
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	config := jetstream.StreamConfig{Name: probeStream, Replicas: s.Replicas()}
	if _, err := s.js.CreateStream(asking, config); err != nil {
		return err
	}
	ctx, cancel = context.WithTimeout(ctx, requestTimeout) // a retry would have to create the stream again
	defer cancel()
	return s.js.DeleteStream(ctx, probeStream)
}

// call sends a request to JetStream, and decodes its answer into result unless that is nil.
func (s *session) call(ctx context.Context, subject string, request []byte, result any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	msg, err := s.conn.RequestWithContext(ctx, subject, request)
	if err != nil || len(msg.Data) == 0 && result == nil {
		return err
	}
	var response server.ApiResponse
	if err := json.Unmarshal(msg.Data, &response); err != nil {
		return err
	}
	if response.Error != nil || result == nil {
		return response.ToError()
	}
	return json.Unmarshal(msg.Data, result)
}
