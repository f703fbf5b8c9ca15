// Package imagebuild builds a Dockerfile with docker, podman or buildah, and imports the result to the server, for
// muster image build and muster up.
package imagebuild
