package placedir

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"unicode"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// The shipped unit has a dynamic user, whose id can change and so must own nothing outside of the data directory. A
// server with a directory for backups runs as this user instead. systemd leaves the id unassigned, so it is likely to
// be free on the next machine too.
const (
	userName = "muster-data"
	userID   = 60900
)

const dropInDir = "/etc/systemd/system/muster-server.service.d"

// IsUnit reports whether this process is the server's unit, which muster init and the package set up.
func IsUnit() bool { return filepath.Base(os.Getenv("STATE_DIRECTORY")) == "muster-server" }

// CheckUnit returns INVALID if this process is the server's unit, and cannot keep files in a directory. The further
// lines of the message are the commands that correct this.
func CheckUnit(dir string) error {
	if !IsUnit() {
		return nil
	}
	if unix.Access(nearestExisting(dir), unix.W_OK) == nil && !isPrivateTemp(dir) {
		return nil
	}
	if err := CheckName(dir); err != nil {
		return err
	}
	if entries, _ := os.ReadDir(dir); slices.ContainsFunc(entries, isForeign(dir)) {
		return model.Errorf(model.Invalid, "the server cannot write to %s, which has other files: give a directory "+
			"for backups alone, such as %s", dir, filepath.Join(dir, "muster"))
	}
	return model.Errorf(model.Invalid, "the server's unit cannot keep files in %s: run these commands as root on "+
		"each server's machine, and try again\n%s\nsystemctl restart muster-server", dir, WriteAccess(dir))
}

// CheckName refuses a directory whose name means something else to a shell or to systemd.
func CheckName(dir string) error {
	if strings.ContainsAny(dir, `"'\%:`) || strings.ContainsFunc(dir, unicode.IsControl) || dir == "/" {
		return model.Errorf(model.Invalid, `the server's unit cannot use %q: give a directory below / without `+
			`quotes, \, %% and :`, dir)
	}
	return nil
}

// WriteAccess returns the commands that let the unit write to a directory that has passed CheckName.
func WriteAccess(dir string) string {
	return fmt.Sprintf("systemd-sysusers --inline 'u %s %d'\ninstall -d -o %[1]s '%[3]s'\n", userName, userID, dir) +
		dropIn(dir, `User=`+userName+`\nBindPaths=`)
}

// HasOwnAccess reports whether the lines of a unit show that its operator has arranged the access to a directory, so
// that WriteAccess would overrule that.
func HasOwnAccess(unit []string, dir string) bool {
	covers := func(path string) bool { return model.Within(dir, filepath.Clean(strings.Trim(path, `"-+`))) }
	return slices.ContainsFunc(unit, func(line string) bool {
		switch key, value, _ := strings.Cut(line, "="); key {
		case "User":
			return value != userName
		case "ReadWritePaths":
			return slices.ContainsFunc(strings.Fields(value), covers)
		}
		return false
	})
}

// HasBackups reports whether a server has used a directory as its backup destination.
func HasBackups(dir string) bool {
	return slices.ContainsFunc([]string{"_server", "_lines"}, func(folder string) bool {
		_, err := os.Stat(filepath.Join(dir, folder))
		return err == nil
	})
}

// ReadAccess returns the commands that let the unit read such a directory, whoever owns it, and keep it from writing.
func ReadAccess(dir string) string {
	const capability = `=CAP_DAC_READ_SEARCH\n`
	return dropIn(dir, "CapabilityBoundingSet"+capability+"AmbientCapabilities"+capability+"BindReadOnlyPaths=")
}

// dropIn returns the commands that add settings to the unit, of which the last gets dir as its value. Each directory
// has its own file, because the former place is in use until the new one is set.
func dropIn(dir, settings string) string {
	if isHome(dir) {
		settings = `ProtectHome=tmpfs\n` + settings
	}
	return fmt.Sprintf(`mkdir -p %s
printf '[Unit]\nAfter=remote-fs.target\n[Service]\n%s"-%s"\n' >%[1]s/backups-%08[4]x.conf
systemctl daemon-reload`, dropInDir, settings, dir, crc32.ChecksumIEEE([]byte(dir)))
}

func isHome(dir string) bool {
	return model.Within(dir, "/home") || model.Within(dir, "/root") || model.Within(dir, "/run/user")
}

// CheckParents refuses a directory that the user of WriteAccess could not reach.
func CheckParents(dir string) error {
	if isHome(dir) || model.Within(dir, "/tmp") || model.Within(dir, "/var/tmp") {
		return nil // the unit has its own parents there
	}
	for parent := filepath.Dir(dir); parent != "/"; parent = filepath.Dir(parent) {
		if info, err := os.Stat(parent); err == nil && info.Mode()&0o001 == 0 {
			return model.Errorf(model.Invalid, "the server could not reach %s: run chmod o+x '%s'", dir, parent)
		}
	}
	return nil
}

// isForeign returns a test for the entries of a directory that are not backups.
func isForeign(dir string) func(fs.DirEntry) bool {
	return func(e fs.DirEntry) bool {
		if slices.Contains([]string{"_server", "_lines", "lost+found"}, e.Name()) ||
			strings.HasPrefix(e.Name(), ".muster-") {
			return false
		}
		_, err := os.Stat(filepath.Join(dir, e.Name(), "snapshots"))
		return err != nil && !errors.Is(err, fs.ErrPermission)
	}
}

// AdoptBackups gives the backups in a directory to the owner of the directory. A copy, or another machine, may have
// given them another one.
func AdoptBackups(dir string) error {
	var owner unix.Stat_t
	if err := unix.Stat(dir, &owner); err != nil {
		return fmt.Errorf("examine %s: %w", dir, err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		if path == "lost+found" || path == e.Name() && isForeign(dir)(e) {
			if e.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		info, err := e.Info()
		if err != nil || info.Sys().(*syscall.Stat_t).Uid == owner.Uid {
			return err
		}
		return root.Lchown(path, int(owner.Uid), -1)
	})
}
