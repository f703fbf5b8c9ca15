// Package effects says in sentences what a request would stop, replace or delete.
//
// A client asks its user before a destructive request. A sentence that is written into the client soon becomes false,
// and cannot name the objects that go with the request. So the server describes each request from the present state.
// The query planMutation and the fixes of problems both use these functions, and therefore say the same.
//
// A sentence begins in lower case and has no full stop. For example, [TerminateInstance] returns:
//
//	instance dev (i-7) is terminated, and its disk is deleted; volumes stay
//	these services are deleted: cache, web
//	these domains are removed: dev.example
package effects
