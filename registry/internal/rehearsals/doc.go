// Package rehearsals tries updates on isolated copies of projects, and applies those that pass.
//
// Each step is stored and can be repeated, so a new leader continues. The original changes in one commit, which also
// ends the rehearsal.
package rehearsals
