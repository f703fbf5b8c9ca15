// Package appstate declares what the platform stores: apps, releases, jobs, versions, copies, rehearsals and the jobs
// of volumes. Package state commits them with its own objects, and knows of them only what [Extension] says.
//
// It moves to server/platform when no package below that imports it any more.
package appstate
