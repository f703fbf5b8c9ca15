// Package catalog lists the images and uploads of the cluster, pulls images, and decides which files are still in use.
// Package registry/images stores the files.
package catalog
