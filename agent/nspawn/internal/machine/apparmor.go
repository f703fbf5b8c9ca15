package machine

import (
	"fmt"
	"os"
	"strings"

	"github.com/muster-cloud/muster/agent/internal/pid1"
)

// TakeProfile gives this thread and its future children the AppArmor profile of machines, for good.
func TakeProfile() error {
	err := os.WriteFile("/proc/thread-self/attr/apparmor/current", []byte("changeprofile "+pid1.Profile), 0)
	if err != nil {
		return fmt.Errorf("change to the AppArmor profile %s: %w", pid1.Profile, err)
	}
	return nil
}

// takeProfileOf is TakeProfile if process 1 of a machine has that profile.
func takeProfileOf(leader Process) error {
	label, _ := os.ReadFile(fmt.Sprintf("/proc/%d/attr/apparmor/current", leader.PID))
	if !strings.HasPrefix(string(label), pid1.Profile+" ") {
		return nil
	}
	return TakeProfile()
}
