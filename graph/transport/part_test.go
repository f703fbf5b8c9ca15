package transport_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

// Directory yields the uid as its only part.
func (subscriptions) Directory(
	ctx context.Context, uid string, _ int64, known *string,
) (<-chan *model.DirectoryPart, error) {
	return transport.Produce(ctx, func(_ context.Context, yield func(*model.DirectoryPart) error) error {
		return yield(&model.DirectoryPart{Data: []byte(uid), More: *known == "more"})
	}), nil
}

// If a second node gets the same part of the directory with the same selection, the server reuses the encoded event.
// Other data or another selection takes a new execution.
func TestParts_AreEncodedOnceForEqualSubscriptions(t *testing.T) {
	const (
		field = `directory(uid: $uid, incarnation: 1, known: $known)`
		usual = `subscription($uid: ID!, $known: String! = "") { ` + field + ` { data more } }`
		alias = `subscription($uid: ID!, $known: String! = "") { ` + field + ` { d: data } }`
		skip  = `subscription($uid: ID!, $known: String! = "", $s: Boolean!) { ` + field + ` { data more @skip(if: $s) } }`
	)
	f := newFixture(t, transport.Options{Authenticate: authenticateAgents})
	for _, step := range []struct {
		name, query, variables, want string
		wantExecutions               int64
	}{
		{
			name:           "the first node",
			query:          usual,
			variables:      `"uid":"a"`,
			want:           `{"data":"YQ==","more":false}`,
			wantExecutions: 1,
		},
		{
			name:           "the same part",
			query:          usual,
			variables:      `"uid":"a","known":"x"`,
			want:           `{"data":"YQ==","more":false}`,
			wantExecutions: 0,
		},
		{
			name:           "other data",
			query:          usual,
			variables:      `"uid":"b"`,
			want:           `{"data":"Yg==","more":false}`,
			wantExecutions: 1,
		},
		{
			name:           "not the last part",
			query:          usual,
			variables:      `"uid":"a","known":"more"`,
			want:           `{"data":"YQ==","more":true}`,
			wantExecutions: 1,
		},
		{name: "other fields", query: alias, variables: `"uid":"a"`, want: `{"d":"YQ=="}`, wantExecutions: 1},
		{
			name:           "a skipped field",
			query:          skip,
			variables:      `"uid":"a","s":true`,
			want:           `{"data":"YQ=="}`,
			wantExecutions: 1,
		},
		{
			name:           "no skipped field",
			query:          skip,
			variables:      `"uid":"a","s":false`,
			want:           `{"data":"YQ==","more":false}`,
			wantExecutions: 1,
		},
	} {
		before := f.handler.Stats().Executions
		c := f.dialAs("agents", `{"type":"connection_ack"}`)
		const start = `{"id":"d","type":"subscribe","payload":{"query":%q,"variables":{%s}}}`
		c.send(fmt.Sprintf(start, step.query, step.variables))
		c.expect(`{"id":"d","type":"next","payload":{"data":{"directory":` + step.want + `}}}`)
		c.expect(`{"id":"d","type":"complete"}`)
		if got := f.handler.Stats().Executions - before; got != step.wantExecutions {
			t.Errorf("%s: %d executions, want %d", step.name, got, step.wantExecutions)
		}
	}
}
