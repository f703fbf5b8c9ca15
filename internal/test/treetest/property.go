package treetest

import (
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// Property is something of a tree that a copy can lose.
type Property string

// The properties, each with the name of its subtest.
const (
	Content        Property = "files, directories and symbolic links"
	AbsoluteLinks  Property = "absolute symbolic links"
	OutwardLinks   Property = "symbolic links that leave the tree"
	Owners         Property = "owners"
	Modes          Property = "permissions"
	SetID          Property = "set-id and sticky bits"
	Times          Property = "times of modification"
	Nanoseconds    Property = "fractions of a second"
	EarlyTimes     Property = "times before 1970"
	LateTimes      Property = "times after 2262"
	Top            Property = "owner, mode and attributes of the top directory"
	ACLs           Property = "ACLs"
	Capabilities   Property = "capabilities"
	Attributes     Property = "extended attributes of files"
	OddAttributes  Property = "attributes with = and % in their names"
	LinkAttributes Property = "extended attributes of symbolic links"
	HardLinks      Property = "hard links"
	LinkedSymlinks Property = "hard links to symbolic links"
	Holes          Property = "holes"
	Pipes          Property = "pipes"
	Sockets        Property = "sockets"
	Devices        Property = "devices"
	Whiteouts      Property = "whiteouts of overlayfs"
	OpaqueDirs     Property = "opaque directories of overlayfs"
	OddNames       Property = "odd names"
	LongNames      Property = "long names"
	BinaryNames    Property = "names that are not UTF-8"
)

// Attributes in the kernel's formats.
const (
	accessACL  = "system.posix_acl_access"
	defaultACL = "system.posix_acl_default"
	acl        = "\x02\x00\x00\x00" +
		"\x01\x00\x07\x00\xff\xff\xff\xff" + // user::rwx
		"\x02\x00\x06\x00\x46\x00\x00\x00" + // user:70:rw-
		"\x04\x00\x00\x00\xff\xff\xff\xff" + // group::---
		"\x10\x00\x06\x00\xff\xff\xff\xff" + // mask::rw-
		"\x20\x00\x00\x00\xff\xff\xff\xff" // other::---
	bindService = "\x01\x00\x00\x02\x00\x04\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
)

const (
	// lastFile sorts after all other names, so that a copy that stops early lacks it.
	lastFile = "zz"
	// baseTree is the script with which each sample begins.
	baseTree = "umask 022; mkdir d; echo text | tee f d/inner " + lastFile + "; ln -s f link; "
)

// sample is a tree with one property.
type sample struct {
	script     string
	attributes []attribute
	socket     string // its name; empty: none
	aspect     aspect // nil: only names, types and content are compared
}

type attribute struct{ path, name, value string }

func samples() map[Property]sample {
	return map[Property]sample{
		Content: {
			script: `mkdir -p d/empty; seq 70000 >d/large; : >none; ln -s ../f d/up; ln -s gone dangling`,
		},
		AbsoluteLinks: {script: `ln -s /nowhere absolute`},
		OutwardLinks:  {script: `ln -s ../outside outward`},
		Owners:        {script: `chown -h 70:71 d link; chown 3000000:3000001 f`, aspect: owner},
		Modes:         {script: `chmod 461 f; chmod 510 d`, aspect: mode},
		SetID:         {script: `chown 70:71 f; chmod 6755 f; chmod 3755 d`, aspect: mode},
		Times:         {script: `touch -h -d @1000000000 * d/*`, aspect: modified},
		Nanoseconds:   {script: `touch -h -d @1000000000.123456789 * d/*`, aspect: modified},
		EarlyTimes:    {script: `touch -h -d @-1000 * d/*`, aspect: modified},
		LateTimes:     {script: `touch -h -d @10000000000 * d/*`, aspect: modified},
		Top: {
			script:     `chown 70:71 .; chmod 2751 .`,
			attributes: []attribute{{".", "user.note", "top"}},
			aspect:     ofTop,
		},
		ACLs: {
			attributes: []attribute{{"f", accessACL, acl}, {"d", accessACL, acl}, {"d", defaultACL, acl}},
			aspect:     attributes,
		},
		Capabilities: {
			script:     `chown 70:71 f`,
			attributes: []attribute{{"f", "security.capability", bindService}},
			aspect:     attributes,
		},
		Attributes: {
			attributes: []attribute{{"f", "user.binary", "\x00\n\xff"}, {"f", "user.empty", ""}},
			aspect:     attributes,
		},
		OddAttributes: {
			attributes: []attribute{{"f", "user.a=b", "1"}, {"f", "user.a%3Db%25%", "2"}},
			aspect:     attributes,
		},
		LinkAttributes: {attributes: []attribute{{"link", "trusted.note", "1"}}, aspect: attributes},
		HardLinks:      {script: `ln f d/second; ln f third`, aspect: names},
		LinkedSymlinks: {script: `ln -P link second`, aspect: names},
		Holes:          {script: `truncate -s 2M f; echo middle >>f; truncate -s 4M f`, aspect: allocated},
		Pipes:          {script: `mkfifo -m 662 pipe; chown 70:71 pipe; touch -d @7 pipe`, aspect: ofSpecial},
		Sockets:        {socket: "socket"},
		Devices:        {script: `mknod null c 1 3; mknod block b 0 0`, aspect: ofSpecial},
		Whiteouts: {
			script: `mknod -m 0 a c 0 0; ln a d/a; mknod -m 666 b c 0 0; chown 70:71 a; touch -h -d @7 a b`,
			aspect: ofSpecial,
		},
		OpaqueDirs: {
			attributes: []attribute{{"d", "trusted.overlay.opaque", "y"}, {"d", "user.overlay.opaque", "y"}},
			aspect:     attributes,
		},
		OddNames: {
			script: `touch ./-rf ' ' 'a\b' '*' ... ..a .wh.f F é "$(printf 'a\nb\t')"; ln -s ' ' 'a=b:c'`,
		},
		LongNames: {
			script: `n=$(printf %0255d 1); mkdir -p $n/$n/$n; touch $n/$n/$n/$n; ln -s $n/$n long`,
		},
		BinaryNames: {script: `n=$(printf 'a\377'); mkdir $n; touch $n/$n; ln -s $n binary`},
	}
}

func (s sample) create(t *testing.T, dir string) {
	shell := exec.Command("sh", "-ec", baseTree+s.script)
	shell.Dir, shell.Stderr = dir, t.Output()
	check(t, shell.Run())
	for _, a := range s.attributes {
		check(t, unix.Lsetxattr(filepath.Join(dir, a.path), a.name, []byte(a.value), 0))
	}
	if s.socket != "" {
		check(t, unix.Mknod(filepath.Join(dir, s.socket), unix.S_IFSOCK|0o600, 0))
	}
}
