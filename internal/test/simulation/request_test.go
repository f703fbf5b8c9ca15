package simulation_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/99designs/gqlgen/graphql"
	"github.com/99designs/gqlgen/graphql/executor"

	"github.com/muster-cloud/muster/graph"
	"github.com/muster-cloud/muster/model"
)

// fields is an input object of GraphQL.
type fields = map[string]any

// request is a mutation that the person sends.
type request struct {
	mutation string
	input    fields
	// document replaces input, for a remedy.
	document string
	// project is the project that gets the permits; nil: each one.
	project *project
	permits permits
	// volume limits the permits about data to one volume, and backups limits mayRestore.
	volume  string
	backups backupChoice
	// onWarnings, unless nil, gets the warnings of the answer. isRepeated: an earlier answer may have had others.
	onWarnings func(warnings string, isRepeated bool)
}

// verdict is what the person knows about a request.
type verdict int

const (
	refused verdict = iota
	accepted
	unsettled // an attempt got no clear answer, so it may have had its effect
)

// api runs GraphQL documents on one run of the server.
type api struct {
	serverRun *serverRun
	schema    graphql.ExecutableSchema
	executor  *executor.Executor
}

// send sends a request until it gets a clear answer. Its permits hold unless it is refused.
func (w *world) send(r request) verdict {
	revoke := w.grant(r.project, r.permits)
	revokeConsents := w.data.addConsents(r, w.volumesOf(r))
	withdrawAcceptance := w.harms.acceptRisksOf(r)
	repeated, err := w.retry(r)
	withdrawAcceptance()
	w.note("%s: %v", r.mutation, err)
	switch {
	case err == nil:
		w.outcome.accepted[r.mutation]++
		return accepted
	case isUnclear(err):
		return unsettled
	case model.CodeOf(err) == model.Internal:
		w.report(finding{invariant: noInternalError, text: fmt.Sprintf("%s has failed: %v", r.mutation, err)})
	}
	w.refusal = err
	if repeated {
		return unsettled
	}
	revoke()
	revokeConsents()
	return refused
}

func (w *world) volumesOf(r request) (all []string) {
	for _, p := range w.projects {
		if r.project == nil || r.project == p {
			all = append(all, p.volumes()...)
		}
	}
	return slices.DeleteFunc(all, func(name string) bool { return r.volume != "" && name != r.volume })
}

func isUnclear(err error) bool {
	return err != nil && (model.CodeOf(err) == model.Unavailable || strings.Contains(err.Error(), errRejectedRow.Error()))
}

func (w *world) retry(r request) (repeated bool, err error) {
	w.requests++
	for attempt := range 40 {
		var answer string
		if answer, err = w.execute(r); err == nil {
			if _, warnings, _ := strings.Cut(answer, warningsKey); r.onWarnings != nil {
				r.onWarnings(warnings, attempt > 0)
			}
			w.checkRepetition(r, answer)
		}
		if !isUnclear(err) {
			return attempt > 0, err
		}
		w.injector.pass(3 * time.Second)
	}
	return true, err
}

// warningsKey begins the last field of an answer for request.onWarnings.
const warningsKey = `"warnings":`

// recoverySelections has what a repeated recovery has to answer again.
var recoverySelections = map[string]string{
	"recoverApp":      "app { id } jobs { id }",
	"recoverProject":  "apps { id } jobs { id }",
	"recoverInstance": "instance { id } job { id }",
	"recoverNode":     "recovery { parts { name obstacle jobIds } }",
}

// checkRepetition sends a recovery again, as a client that has lost the answer.
func (w *world) checkRepetition(r request, answer string) {
	if recoverySelections[r.mutation] == "" || r.document != "" {
		return
	}
	answer, _, _ = strings.Cut(answer, warningsKey)
	if again, err := w.execute(r); !isUnclear(err) && !strings.HasPrefix(again, answer) {
		w.fault("%s answers %s, and its repetition %s, %v", r.mutation, answer, again, err)
	}
}

func (w *world) execute(r request) (answer string, err error) {
	if l := w.server(); w.api.serverRun != l {
		schema := graph.NewSchema(l.Registry)
		w.api = api{l, schema, executor.New(schema)}
	}
	params := &graphql.RawParams{Query: r.document}
	if r.document == "" {
		params = w.documentOf(r)
	}
	ctx := graphql.StartOperationTrace(w.ctx)
	operation, problems := w.api.executor.CreateOperationContext(ctx, params)
	if problems != nil {
		return "", problems
	}
	respond, ctx := w.api.executor.DispatchOperation(ctx, operation)
	response := respond(ctx)
	if problems := response.Errors; len(problems) > 0 {
		if known, ok := errors.AsType[*model.Error](problems[0]); ok {
			return "", known
		}
		return "", problems[0]
	}
	return string(response.Data), nil
}

// documentOf adds a requestId where the schema has one.
func (w *world) documentOf(r request) *graphql.RawParams {
	schema := w.api.schema.Schema()
	inputType := schema.Mutation.Fields.ForName(r.mutation).Arguments[0].Type.Name()
	if schema.Types[inputType].Fields.ForName("requestId") != nil {
		r.input["requestId"] = fmt.Sprint("request-", w.requests)
	}
	selection := recoverySelections[r.mutation]
	if r.onWarnings != nil {
		selection += " warnings { message }"
	}
	params := &graphql.RawParams{
		Query: fmt.Sprintf("mutation($input: %s!) { %s(input: $input) { __typename %s } }",
			inputType, r.mutation, selection),
	}
	variables := json.NewDecoder(strings.NewReader(encoded(fields{"input": r.input})))
	variables.UseNumber()
	must(variables.Decode(&params.Variables))
	return params
}
