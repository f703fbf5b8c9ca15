package e2e_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/isolate"
	"github.com/muster-cloud/muster/internal/test/program"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// tools returns the small programs that tests and scripts run. Each is this binary under another name.
func tools() map[string]func() {
	return map[string]func(){
		"get":     get,
		"graphql": postGraphQL,
		"lookup":  runLookup,
		"report":  runReport,
		"serve":   runServe,
		"sql":     runSQL,
		"witness": runWitness,
		"natsd":   runNATS,
	}
}

func TestMain(m *testing.M) {
	if tool, found := tools()[filepath.Base(os.Args[0])]; found {
		tool()
		return
	}
	flag.Bool(wholeApps, false, "make 20 updates under 100,000 requests in the tests of apps")
	flag.Bool(idleMachine, false, "the machine does nothing else: hold tests to their limits in seconds")
	flag.Duration(connectionsPause, 10*time.Second, "how long TestConnections pauses")
	flag.String("screenshots", "", "a folder to which the tests of the console write screenshots")
	firewallFlags()
	if _, err := program.Path(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	tier.Default(tier.Full, tier.Root)
	os.Exit(isolate.Run(m, isolate.Options{
		Around:      runInOwnHome,
		Ahead:       []string{"TestJourney", "TestPaths_Journey", "TestIsolation_NoMockHearsFromACopy"},
		First:       longTests(),
		Alone:       []string{"TestDirectory_AmongManyReplicas", "TestCopies_RehearsalTime", "TestBackups_VisitorsWait"},
		HostNetwork: downloadingTests(),
		Prepare: map[string]func() error{
			"TestLaptop":            prepareLaptop,
			"TestLaptop_Recovers":   prepareLaptop,
			"TestPersistent_Debian": prepareDebian,
			"TestBootedSystem":      prepareDebian,

			"TestSSHKeys_KeepTheirOptions":    prepareDebian,
			"TestUserData_IsJudgedByTheImage": prepareDebian,
		},
	}))
}

// longTests returns the tests that start first, so that none of them is left to run alone at the end.
func longTests() []string {
	return []string{
		"TestKill_AtEachStep", "TestKill_AtEachStepOfUnits", "TestLoss_ReplicasMove", "TestWeather",
		"TestServers_LoseTheLeader", "TestApps_BehindLoadBalancers", "TestOCI_PostgreSQLIsRecovered", "TestServices",
		"TestStack_Prometheus", "TestOCI_Pull", "TestOCI_Built", "TestUpgrade", "TestScripts", "TestConsole_Project",
		"TestConsole_Actions", "TestLoss_Drain", "TestLoss_Exclusive", "TestBackups_OfBusyVolumes", "TestBackups_OfAVolume",
		"TestFire_OneMachine", "TestFront", "TestOCI_Runtime", "TestLoadBalancers_FollowTheExamples",
	}
}

// runInOwnHome runs a test in a home whose PATH has the tools.
func runInOwnHome(run func() int) int {
	return program.InOwnHome(run, slices.Collect(maps.Keys(tools()))...)
}
