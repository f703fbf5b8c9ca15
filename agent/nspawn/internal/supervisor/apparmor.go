package supervisor

import (
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/internal/thread"
)

// appArmorProfile allows everything, and is inherited by all programs. Without a profile, AppArmor would attach those
// of the node to programs of an image that have the same path.
const appArmorProfile = "profile " + pid1.Profile + ` flags=(attach_disconnected,mediate_deleted) {
	capability, file, network, unix, dbus, signal, ptrace, mount, remount, umount, pivot_root,
}
`

// loadAppArmorProfile loads the profile of machines if necessary, and reports whether the kernel has it.
func loadAppArmorProfile() bool {
	loaded, err := os.ReadFile("/sys/kernel/security/apparmor/profiles")
	own, _ := thread.ReadFile("/proc/thread-self/attr/apparmor/current")
	if err != nil || !strings.Contains(string(own), "unconfined") { // a confined agent passes on its own profile
		return false
	}
	if strings.Contains("\n"+string(loaded), "\n"+pid1.Profile+" ") {
		return true
	}
	parser := exec.Command("apparmor_parser", "--replace", "--skip-cache")
	parser.Stdin = strings.NewReader(appArmorProfile)
	out, err := parser.CombinedOutput()
	if err != nil && len(loaded) > 0 {
		fmt.Fprintf(os.Stderr, "the node's AppArmor profiles apply in the instance: apparmor_parser: %v: %s\n", err,
			out)
	}
	return err == nil
}
