package main

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"regexp"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// Go reuses a result if the test binary, its flags, and the variables and files of the module that its tests have read
// are the same. This file covers the inputs that Go does not see.

// startsPrograms reports whether an import lets tests start other programs.
func startsPrograms(importPath string) bool {
	return slices.Contains([]string{
		"os/exec",
		"github.com/rogpeppe/go-internal/testscript",
		"golang.org/x/tools/go/packages",
		module + "/internal/test/isolate",
		module + "/internal/test/program",
		module + "/internal/test/testhost",
	}, importPath)
}

// uniquePath returns PATH with a missing directory that no other run has. A test that starts a program through other
// code reads PATH to find it, so Go does not reuse its result.
func uniquePath() string { return os.Getenv("PATH") + ":/nonexistent/" + rand.Text() }

// earlyVariable matches the variables that are read before the first test, when Go does not record reads yet.
var earlyVariable = regexp.MustCompile(`^(TEST_LOAD|RAPID_\w+|GOGC|GOMEMLIMIT|GOMAXPROCS|GORACE|TMPDIR|TZ)=`)

// cacheKey returns a word that differs between privileges, networks, kernels and early variables, and is the name of
// no test. As a part of -skip, it keeps their results apart.
func cacheKey(m tier.Machine, dropsPrivileges, loopback bool) string {
	variables := slices.DeleteFunc(os.Environ(), func(v string) bool { return !earlyVariable.MatchString(v) })
	slices.Sort(variables)
	var kernel unix.Utsname
	_ = unix.Uname(&kernel) // it fails only for a bad pointer
	inputs := fmt.Append(nil, m, dropsPrivileges, loopback, kernel.Release, variables)
	return fmt.Sprintf("machine-%.8x", sha256.Sum256(inputs))
}
