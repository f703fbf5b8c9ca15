// Package project has the commands that show projects and decide who may connect to them.
package project
