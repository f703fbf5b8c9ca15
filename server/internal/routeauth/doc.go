// Package routeauth finds the caller of an HTTP request by its access key, and restricts each route to callers with its
// access level. It slows down addresses that guess keys, and signs browsers in and out. Package graph checks the access
// to the fields of GraphQL.
package routeauth
