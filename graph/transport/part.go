package transport

import (
	"context"
	"strings"
	"sync"

	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster/model"
)

// Each node has its own producer of the directory, the routes and the plans of paths, which checks its rights. Most
// nodes get the same parts, so their subscriptions share the encoded events.

// partCache is the size of the cache of encoded parts in bytes.
const partCache = 4 << 20

// partKey has everything on which an encoded part depends, so a subscriber gets only what its own producer has yielded.
type partKey struct {
	query, operation string
	data             string
	more             bool
}

type encodedPart struct {
	mu   sync.Mutex // held by the subscriber that encodes it
	body []byte     // nil: not encoded yet
}

// partSender writes the parts of one subscription, in the goroutine of its producer.
type partSender struct {
	h         *Handler
	operation *graphql.OperationContext
	write     func(body answer)
	encoded   chan answer // the result of the part that gqlgen was given
}

// newPartSender returns nil if the events of an operation are no parts, or cannot be shared.
func (h *Handler) newPartSender(operation *graphql.OperationContext, write func(body answer)) *partSender {
	if h.guard.planOf(operation).root.Definition.Type.Name() != "DirectoryPart" {
		return nil
	}
	if strings.Contains(operation.RawQuery, "@") { // with a directive, variables may select the fields
		return nil
	}
	return &partSender{h, operation, write, make(chan answer)}
}

// send writes a part. Unless another subscriber has encoded it, it calls resolve, which passes the part to gqlgen.
func (s *partSender) send(ctx context.Context, part *model.DirectoryPart, resolve func() error) error {
	body, err := s.encodeOnce(ctx, part, resolve)
	if err != nil {
		return err
	}
	s.write(body)
	return ctx.Err()
}

// handOver passes the result of gqlgen to the producer.
func (s *partSender) handOver(ctx context.Context, body answer) {
	select {
	case s.encoded <- body:
	case <-ctx.Done():
		body.charge.release()
	}
}

func (s *partSender) encodeOnce(ctx context.Context, part *model.DirectoryPart, resolve func() error) (answer, error) {
	key := partKey{s.operation.RawQuery, s.operation.OperationName, string(part.Data), part.More}
	const copies = 3 // the key, and base64 in the event
	shared := s.h.parts.Put(key, &encodedPart{}, len(key.query)+copies*len(key.data)+payloadOverhead)
	shared.mu.Lock()
	defer shared.mu.Unlock()
	if shared.body != nil {
		s.h.count.fromCache.Add(1)
		return answer{text: shared.body}, nil
	}
	if err := resolve(); err != nil {
		return answer{}, err
	}
	select {
	case body := <-s.encoded:
		if len(body.text) > (copies-1)*len(key.data)+payloadOverhead { // aliases can repeat the data
			return body, nil
		}
		body.charge.release() // the cache accounts for it
		shared.body = body.text
		return answer{text: shared.body}, nil
	case <-ctx.Done():
		return answer{}, ctx.Err()
	}
}
