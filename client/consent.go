package client

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/model"
)

// Consent decides about the risks of all mutations of a client, for a program that can ask a person. Its methods have
// to be safe for concurrent use.
type Consent interface {
	// Acknowledged returns what each mutation accepts from the start, in the form that WithAcknowledge takes.
	Acknowledged() []string
	// Confirm is called when the server has refused a mutation for risks. If Confirm returns nil, the client sends the
	// mutation again, and accepts these risks. Otherwise the call returns the error of Confirm. The time until Confirm
	// returns doesn't count for Options.Timeout and Options.Within.
	Confirm(ctx context.Context, risks []model.Warning) error
}

type (
	acknowledgeKey struct{} // has the risks that the caller accepts
	extensionKey   struct{} // has extensions.acknowledge of the one request that is being sent
)

// WithAcknowledge returns a context whose mutations accept some risks, beside those that ctx accepts. An entry is the
// Risk of a warning from [model.RisksOf], such as VOLUME_SHARED:shop.rows, or a bare code, which accepts the risk for
// every subject. It works for every mutation, also if its input has no field Acknowledge.
func WithAcknowledge(ctx context.Context, risks ...string) context.Context {
	return context.WithValue(ctx, acknowledgeKey{}, slices.Concat(acknowledgedIn(ctx), risks))
}

func acknowledgedIn(ctx context.Context) []string {
	risks, _ := ctx.Value(acknowledgeKey{}).([]string)
	return risks
}

func isMutation(request *graphql.Request) bool {
	return strings.HasPrefix(strings.TrimSpace(request.Query), "mutation")
}

// mutate sends a mutation with the consent so far. It sends it again for as long as the server names further risks, and
// Options.Consent accepts them. That is safe for every mutation, because a refused one has changed nothing.
func (c caller) mutate(ctx context.Context, request *graphql.Request, answer any) error {
	consent := c.client.options.Consent
	acknowledged := acknowledgedIn(ctx)
	if consent != nil {
		acknowledged = slices.Concat(acknowledged, consent.Acknowledged())
	}
	for {
		err := c.sendAcknowledging(ctx, request, answer, acknowledged)
		if err == nil || consent == nil {
			return err
		}
		risks := slices.DeleteFunc(model.RisksOf(err), func(w model.Warning) bool {
			return w.Risk == "" || w.IsAcknowledged(acknowledged)
		})
		if len(risks) == 0 {
			return err
		}
		if err := consent.Confirm(ctx, risks); err != nil {
			return err
		}
		for _, w := range risks {
			acknowledged = append(acknowledged, w.Risk)
		}
	}
}

// sendAcknowledging sends a request with the accepted risks in its extensions, which every mutation reads.
func (c caller) sendAcknowledging(ctx context.Context, request *graphql.Request, answer any, risks []string) error {
	if len(risks) > 0 {
		ctx = context.WithValue(ctx, extensionKey{}, slices.Compact(slices.Sorted(slices.Values(risks))))
	}
	return c.send(ctx, request, answer)
}

// addExtensions puts extensions.acknowledge into the body of a request, because genqlient cannot send extensions.
func addExtensions(request *http.Request) error {
	risks, isAcknowledging := request.Context().Value(extensionKey{}).([]string)
	if !isAcknowledging {
		return nil
	}
	var members map[string]json.RawMessage
	if err := json.NewDecoder(request.Body).Decode(&members); err != nil {
		return err
	}
	members["extensions"], _ = json.Marshal(map[string][]string{model.AcknowledgeField: risks}) // only texts
	body, err := json.Marshal(members)
	if err != nil {
		return err
	}
	request.ContentLength = int64(len(body))
	request.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	request.Body, err = request.GetBody()
	return err
}
