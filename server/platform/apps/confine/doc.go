// Package confine keeps a DEPLOYER key within its project. It judges results and not requests: all objects that a commit
// changes, and the whole resolved release of whatever would run, whichever operation led there. A kind of object that it
// does not know is refused. It limits neither what a project consumes nor where its apps connect.
//
// Its tests are in the packages apps and server.
//
// # Why results are judged
//
// A CI pipeline should deploy one project without being root on every node. Checking its requests is not enough. For
// example, a rollback request contains no settings, yet it can start an old release that has access to the node. So
// three mechanisms confine the role DEPLOYER, and each refuses what it does not list:
//
//   - graph/deployer_rules.txt has a rule for each operation, argument and input field.
//   - Reads go through a view of the state that contains only the project.
//   - The committer runs the mutation, and this package checks the resulting writes before they are stored.
//
// Mutations therefore need no checks of their own, but must read the state through ViewFor, which hides other projects.
// A new setting that gives power over a node needs a rule here. Background work is not checked, because it acts only on
// writes that have passed the check.
//
// DEPLOYER is a role, and not an OPERATOR key with a scope, because an older server would ignore the scope.
package confine
