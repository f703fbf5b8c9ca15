// Package health judges apps, projects and jobs. It says why they are as they are, and what an operator can do.
//
// Package explain has the rules and the terms, and judges nodes, instances and services. This package builds on its
// verdicts, and attaches to it as a [Judge]. It reads one view of the state and the [Facts], and changes nothing.
//
// # The rules
//
//  1. An app is judged with its replicas and its domains, and a project with its apps.
//  2. The problem of an app follows from a silent node or a missing volume, then from an external service that it uses,
//     and then from an app on which it depends.
//  3. If an app uses an external service that is down, that service comes first in the explanation of the app's
//     problems. They keep their severity, because visitors are still not served. A service that is only silent may
//     still answer the app, so it is named as a possible cause and no more.
//  4. A problem in the copy of a project is at most a notice, because people make a copy in order to try what may fail.
//
// # Example
//
// The app shop/web has DATABASE_URL=postgres://db.example, and the external service db at that address is down. The
// explanation of shop/web begins with that service, and advises no rollback, because the release is not to blame.
package health
