// Package bypass finds the published ports and the domains through which visitors avoid the restrictions of a domain.
//
// It compares settings only. It does not know what a program serves on its other ports.
package bypass
