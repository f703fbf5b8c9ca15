// Package compose translates a Compose project into the input of applyProject.
//
// Whatever it cannot honour becomes a finding with file and line. It reads local files only through package
// composefile, so a project without a directory touches no disk. It calls no server and runs no builder: its result
// lists the images to build and the files to send.
package compose
