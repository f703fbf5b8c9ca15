// Package nodeimage has the images in a node's own state directory: where they are, their limits, and the first image
// of a new node.
package nodeimage
