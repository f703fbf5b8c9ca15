// Package firstboot prepares the root file system of an instance before its systemd boots for the first time: a new
// machine id and ssh host keys, the owner's ssh keys, and user data.
//
// It executes nothing of the image, parses no user data, and resolves all links inside the root. It can be
// repeated after a crash.
package firstboot
