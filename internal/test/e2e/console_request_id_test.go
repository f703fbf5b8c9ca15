package e2e_test

import (
	"encoding/json"
	"strings"
	"sync"

	cdpnetwork "github.com/chromedp/cdproto/network"
	"github.com/vektah/gqlparser/v2"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
)

var apiSchema = sync.OnceValue(apischema.Load)

// mutationWithoutRequestID returns the name of the mutation in a request of the console, if the schema has a requestId
// for that mutation and the request has none. Each test with a browser checks all of its requests with this function.
func mutationWithoutRequestID(sent *cdpnetwork.EventRequestWillBeSent) string {
	stack := sent.Initiator.Stack
	if stack == nil || len(stack.CallFrames) == 0 || !strings.Contains(stack.CallFrames[0].URL, "console.js") {
		return "" // the playground sends what its user has typed
	}
	var body []byte
	for _, entry := range sent.Request.PostDataEntries {
		body = append(body, entry.Bytes...)
	}
	var request struct {
		Query     string
		Variables map[string]any
	}
	if json.Unmarshal(body, &request) != nil || !strings.Contains(request.Query, "mutation") {
		return ""
	}
	document, invalid := gqlparser.LoadQueryWithRules(apiSchema(), request.Query, nil)
	if invalid != nil {
		return "an invalid request (" + invalid.Error() + ")"
	}
	field := document.Operations[0].SelectionSet[0].(*ast.Field)
	argument := field.Definition.Arguments.ForName("input")
	if argument == nil || document.Operations[0].Operation != ast.Mutation {
		return ""
	}
	takesID := apiSchema().Types[argument.Type.Name()].Fields.ForName("requestId") != nil
	input, _ := field.ArgumentMap(request.Variables)["input"].(map[string]any)
	if id, _ := input["requestId"].(string); takesID && id == "" {
		return field.Name
	}
	return ""
}

// loseNextAnswer lets the next request with a text reach the server, and then fails it as a broken connection would.
func (b *tab) loseNextAnswer(text string) {
	b.t.Helper()
	evaluate[bool](b, `{
		const real = fetch;
		window.fetch = async (url, request) => {
			const response = await real(url, request);
			if (!request.body.includes(%q)) return response;
			window.fetch = real;
			throw new TypeError("the connection was reset");
		};
		true
	}`, text)
}
