// Package plans turns a request to change a project into a Target, and works out its writes, refusals and warnings.
//
// A plan is a trial of the same writes on a copy of the state, so it shows what the commit would do. Package versions
// commits them.
//
// Its tests are in package versions.
package plans
