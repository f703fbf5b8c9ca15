package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/Khan/genqlient/graphql"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/client/internal/olderschema"
	"github.com/muster-cloud/muster/internal/protocol/release"
	"github.com/muster-cloud/muster/model"
)

// reductionTTL is the time for which a reduced document is used. Then the full one is tried again, because the server
// may have been upgraded.
const reductionTTL = 5 * time.Minute

// documents adapts operations to a server of the previous release, which an agent meets when its own machine is
// upgraded before the leader. Such a server refuses an operation that selects an unknown field, before it executes any
// of it. The client then repeats the operation without these fields, which have their zero value in the result.
//
// If a newer server lacks a field, it has removed the field, and a zero value would be wrong. The operation then fails.
//
// The methods are safe for concurrent use.
type documents struct {
	mu      sync.Mutex
	reduced map[string]reduction // by full document
}

type reduction struct {
	text  string
	until time.Time
}

// adapted returns the document to send instead of the full one.
func (d *documents) adapted(whole string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r, ok := d.reduced[whole]; ok && time.Now().Before(r.until) {
		return r.text
	}
	return whole
}

// restore discards the reduction of a document, so that the full one is tried next.
func (d *documents) restore(whole string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.reduced, whole)
}

// reduce removes the fields that the server reported as unknown. It returns whether the operation can be sent again.
func (d *documents) reduce(whole, sent string, answer gqlerror.List) bool {
	if explainNewerServer(answer) {
		return false
	}
	text, ok := olderschema.WithoutUnknown(sent, answer)
	if !ok {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.reduced == nil {
		d.reduced = map[string]reduction{}
	}
	d.reduced[whole] = reduction{text, time.Now().Add(reductionTTL)}
	return true
}

// explainNewerServer reports whether a server of a later release has refused a field, and rewrites that error.
func explainNewerServer(answer gqlerror.List) (isNewer bool) {
	for _, e := range answer {
		if version := text(orZero(e).Extensions["serverVersion"]); release.IsLater(version) {
			e.Message = "the server has version " + version + ", and has removed a field that this client reads: " +
				"upgrade the client"
			isNewer = true
		}
	}
	return isNewer
}

// adapting sends genqlient's operations in a form that the server supports.
type adapting struct {
	graphql.Client
	documents *documents
}

// MakeRequest implements graphql.Client.
func (a adapting) MakeRequest(ctx context.Context, req *graphql.Request, resp *graphql.Response) error {
	for {
		sent := *req
		sent.Query = a.documents.adapted(req.Query)
		err := a.Client.MakeRequest(ctx, &sent, resp)
		if err == nil || !a.documents.reduce(req.Query, sent.Query, graphQLErrors(err)) {
			nameUnknownInputs(graphQLErrors(err))
			return err
		}
		*resp = graphql.Response{Data: resp.Data}
	}
}

// nameUnknownInputs rewrites the message with which an older server refuses a newer field of an input.
func nameUnknownInputs(answer gqlerror.List) {
	for _, e := range answer {
		if e != nil && model.IsUnknownInput(e.Message) && text(e.Extensions["field"]) != "" {
			e.Message = "unknown field " + text(e.Extensions["field"]) + ": the server is older than this client; " +
				"upgrade the server, or omit the setting"
		}
	}
}

// graphQLErrors returns the errors of a GraphQL response with any HTTP status.
func graphQLErrors(err error) gqlerror.List {
	if refused, ok := errors.AsType[*graphql.HTTPError](err); ok {
		return refused.Response.Errors
	}
	list, _ := errors.AsType[gqlerror.List](err)
	return list
}
