package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// sentRequest is the body of a GraphQL request.
type sentRequest struct {
	Variables  map[string]any
	Extensions struct{ Acknowledge []string }
}

// riskyServer refuses each request for the first of its risks that extensions.acknowledge lacks.
type riskyServer struct {
	t        *testing.T
	risks    []string
	isDeaf   bool // it refuses the first risk despite any consent
	requests []sentRequest
}

func (s *riskyServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request sentRequest
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		s.t.Error(err)
	}
	s.requests = append(s.requests, request)
	w.Header().Set("Content-Type", "application/json")
	for _, risk := range s.risks {
		if s.isDeaf || !slices.Contains(request.Extensions.Acknowledge, risk) {
			code, _, _ := strings.Cut(risk, ":")
			extensions := map[string]any{"code": model.Conflict, "risks": []model.Warning{{Code: code, Risk: risk}}}
			refusal := map[string]any{"message": "nothing has changed", "extensions": extensions}
			_ = json.NewEncoder(w).Encode(map[string]any{"errors": []any{refusal}})
			return
		}
	}
	_, _ = w.Write([]byte(`{"data": {"startInstance": {"instance": {"id": "i-1"}}}}`))
}

func (s *riskyServer) wantAcknowledged(want ...[]string) {
	s.t.Helper()
	var got [][]string
	for _, request := range s.requests {
		got = append(got, request.Extensions.Acknowledge)
	}
	if !reflect.DeepEqual(got, want) {
		s.t.Errorf("the requests acknowledge %q, want %q", got, want)
	}
}

// person answers each question alike, after some time.
type person struct {
	acknowledged []string
	thinksFor    time.Duration
	answer       error
	asked        []string
}

func (p *person) Acknowledged() []string { return p.acknowledged }

func (p *person) Confirm(_ context.Context, risks []model.Warning) error {
	for _, w := range risks {
		p.asked = append(p.asked, w.Risk)
	}
	<-time.After(p.thinksFor)
	return p.answer
}

const (
	sharedRows = "VOLUME_SHARED:rows"
	openedSite = "PATH_OPENED:shop.example"
)

func TestWithAcknowledge_AcceptsRisksOfMutationsInItsContext(t *testing.T) {
	s := &riskyServer{t: t, risks: []string{sharedRows, openedSite}}
	c := serve(t, s, client.Options{})
	ctx := client.WithAcknowledge(client.WithAcknowledge(t.Context(), sharedRows), openedSite)

	if _, err := c.StartInstance(ctx, "db"); err != nil {
		t.Errorf("with consent: error = %v, want none", err)
	}
	if _, err := c.StartInstance(t.Context(), "db"); len(model.RisksOf(err)) != 1 {
		t.Errorf("in another context: error = %v, want a risk", err)
	}
	_, _ = c.Instance(ctx, "db") // a query

	s.wantAcknowledged([]string{openedSite, sharedRows}, nil, nil)
}

// A person may think for longer than a call may take.
func TestConsent_IsAskedForEachFurtherRisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hiddenRows = "VOLUME_HIDDEN:rows"
		s := &riskyServer{t: t, risks: []string{hiddenRows, sharedRows, openedSite}}
		user := &person{acknowledged: []string{hiddenRows}, thinksFor: time.Hour}
		c := serve(t, s, client.Options{Consent: user, Timeout: time.Second, Within: time.Second})

		instance, err := c.StartInstance(t.Context(), "db")

		if err != nil || instance.ID != "i-1" {
			t.Fatalf("StartInstance = %+v, %v; want the instance", instance, err)
		}
		if want := []string{sharedRows, openedSite}; !slices.Equal(user.asked, want) {
			t.Errorf("asked about %q, want %q", user.asked, want)
		}
		s.wantAcknowledged(
			[]string{hiddenRows}, []string{hiddenRows, sharedRows}, []string{openedSite, hiddenRows, sharedRows})
	})
}

func TestConsent_ThatIsDeclinedEndsTheCall(t *testing.T) {
	s := &riskyServer{t: t, risks: []string{sharedRows}}
	declined := errors.New("declined")
	c := serve(t, s, client.Options{Consent: &person{answer: declined}})

	if _, err := c.StartInstance(t.Context(), "db"); !errors.Is(err, declined) {
		t.Errorf("error = %v, want that of Confirm", err)
	}
	s.wantAcknowledged(nil)
}

func TestConsent_IsNotAskedTwiceAboutOneRisk(t *testing.T) {
	s := &riskyServer{t: t, risks: []string{sharedRows}, isDeaf: true}
	c := serve(t, s, client.Options{Consent: &person{}})

	if _, err := c.StartInstance(t.Context(), "db"); len(model.RisksOf(err)) != 1 {
		t.Errorf("error = %v, want the refusal of the server", err)
	}
	s.wantAcknowledged(nil, []string{sharedRows})
}

// Every method that sends a mutation passes the consent of its context on.
func TestWithAcknowledge_ReachesEachMutation(t *testing.T) {
	_, document := presentOperations(t)
	s := &riskyServer{t: t}
	c := reflect.ValueOf(serve(t, s, client.Options{}))
	for _, operation := range document.Operations {
		if operation.Operation == ast.Mutation && !isOfAgent(operation) {
			callWithZeroValues(client.WithAcknowledge(t.Context(), sharedRows), c.MethodByName(operation.Name))
		}
	}

	if len(s.requests) < 50 {
		t.Errorf("only %d mutations were sent", len(s.requests))
	}
	for _, sent := range s.requests {
		if !slices.Equal(sent.Extensions.Acknowledge, []string{sharedRows}) {
			t.Errorf("the request with %v has the extensions %+v, want the risk", sent.Variables, sent.Extensions)
		}
	}
}

// callWithZeroValues calls a method of the client, if that exists.
func callWithZeroValues(ctx context.Context, method reflect.Value) {
	if !method.IsValid() {
		return
	}
	arguments := []reflect.Value{reflect.ValueOf(ctx)}
	for k := 1; k < method.Type().NumIn(); k++ {
		arguments = append(arguments, reflect.Zero(method.Type().In(k)))
	}
	if method.Type().IsVariadic() {
		method.CallSlice(arguments)
	} else {
		method.Call(arguments)
	}
}
