// Package platform declares what the areas in its folders need from the server. Those areas build apps, projects, jobs,
// updates and backups on package core, which knows none of them.
package platform
