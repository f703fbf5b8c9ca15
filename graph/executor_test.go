package graph_test

import "testing"

// The server sends one response to a query. So the fields of a deferred fragment are in that response, although their
// resolvers could run later.
func TestExecutor_AnswersDeferredFieldsAtOnce(t *testing.T) {
	api := newAPI(t)
	api.registerNode(t, "a")

	data := api.mustExecute(t, `{
		node(id: "a") { id ... @defer { instances { totalCount } } }
		... @defer { nodes { totalCount } }
	}`)

	wantJSON(t, "the data", `{"node": {"id": "a", "instances": {"totalCount": 0}}, "nodes": {"totalCount": 1}}`, data)
}
