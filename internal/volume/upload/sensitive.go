package upload

import (
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// maxExamined is the number of bytes that isHarmless reads.
const maxExamined = 1 << 20

// npmLogin matches a credential in .npmrc, unless it comes from a variable.
var npmLogin = regexp.MustCompile(`(?i)(_auth\w*|_password|\bkey)"?\s*=\s*"?[^\s$"]|://[^/\s]+@`)

// isInPackage reports whether a path belongs to an installed package, whose keys are public examples or test data.
func isInPackage(name string) bool {
	grandparents := strings.Split(path.Dir(path.Dir(name)), "/")
	installed := []string{"node_modules", "bower_components", "site-packages", "dist-packages", "vendor"}
	return slices.ContainsFunc(grandparents, func(dir string) bool { return slices.Contains(installed, dir) })
}

// sensitive reports whether files of this name usually hold secrets.
func sensitive(name string) bool {
	extension := path.Ext(name)
	if slices.Contains([]string{".example", ".sample", ".template", ".dist"}, extension) {
		return false
	}
	return strings.HasPrefix(name, ".env.") ||
		slices.Contains([]string{".env", ".key", ".p12", ".pfx", ".tfstate"}, extension) ||
		slices.Contains([]string{
			".ssh", ".aws", ".envrc", ".netrc", ".npmrc", ".pypirc", ".git-credentials",
			"id_rsa", "id_ecdsa", "id_ed25519", "key.pem", "privkey.pem",
		}, name)
}

// isHarmless reports whether the content of a file with a sensitive name shows that it has no secret. A private key can
// be any bytes, so only known other formats pass.
func isHarmless(file string) bool {
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	start, err := io.ReadAll(io.LimitReader(f, maxExamined))
	text, extension := string(start), path.Ext(file)
	switch {
	case err != nil:
		return false
	case extension == ".key" && strings.HasPrefix(text, "PK\x03\x04"): // a Keynote presentation
		return true
	case len(text) == maxExamined, strings.Contains(text, "PRIVATE KEY"):
		return false
	case extension == ".key":
		return strings.Contains(text, "PUBLIC KEY")
	case extension == ".npmrc":
		return !npmLogin.MatchString(text)
	}
	return extension == ".envrc" && !strings.Contains(text, "=")
}
