// Package inspect has the commands that look into several kinds of object: logs, exec, top, watch and why.
package inspect
