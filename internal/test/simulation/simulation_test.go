package simulation_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/script"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// The flags that say what to run.
const (
	flagSeeds  = "simulation.seeds"
	flagFirst  = "simulation.first"
	flagSteps  = "simulation.steps"
	flagLog    = "simulation.log"
	flagStrict = "simulation.strict"
	flagShrink = "simulation.shrink"
)

func TestMain(m *testing.M) {
	flag.Int(flagSeeds, 0, "the number of seeds; 0: the default of the test")
	flag.Int(flagFirst, 1, "the first seed")
	flag.String(flagSteps, "", "play this script on the cluster of the first seed")
	flag.Bool(flagLog, false, "print the log of each seed, with the logs of servers and agents")
	flag.Bool(flagStrict, false, "fail for known failures too")
	flag.Duration(flagShrink, 30*time.Second, "the time to spend on shrinking a script that fails")
	tier.Default(tier.Full)
	goleak.VerifyTestMain(m)
}

func flagged[T any](name string) T { return flag.Lookup(name).Value.(flag.Getter).Get().(T) }

// seeds returns the seeds that the flags select, or else as many as the test has by default.
func seeds(usual int) (all []int) {
	count := flagged[int](flagSeeds)
	if count == 0 {
		count = usual
	}
	for k := range count {
		all = append(all, flagged[int](flagFirst)+k)
	}
	return all
}

// scenarioSeeds returns the seeds of the scenarios beside the simulation.
func scenarioSeeds() []int { return seeds(load.Size(2, 8)) }

// TestSimulation plays the low seeds, or what the flags select.
func TestSimulation(t *testing.T) {
	tier.Require(t, tier.Gate)
	if text := flagged[string](flagSteps); text != "" {
		steps, err := script.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		simulate(t, uint64(flagged[int](flagFirst)), steps)
		return
	}
	simulateSeeds(t, seeds(load.Size(10, 40)))
}

func simulateSeeds(t *testing.T, seeds []int) {
	var mu sync.Mutex
	var outcomes []*outcome
	t.Cleanup(func() { t.Log(summarize(outcomes)) })
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			out := simulate(t, uint64(seed), generate(uint64(seed)))
			mu.Lock()
			defer mu.Unlock()
			outcomes = append(outcomes, out)
		})
	}
}

// simulate plays a script. If it fails, the test gets the findings and the shortest script that has one of them.
func simulate(t *testing.T, seed uint64, steps script.Script) *outcome {
	known := knownFailures()
	if flagged[bool](flagStrict) {
		known = nil
	}
	out := play(t, seed, steps, known)
	if flagged[bool](flagLog) {
		t.Logf("the log of seed %d:\n%s", seed, out.log)
	}
	if len(out.findings) == 0 {
		return out
	}
	found, end := out.findings[0], time.Now().Add(flagged[time.Duration](flagShrink))
	shortest := script.Shrink(steps[:out.steps], func(shorter script.Script) bool {
		if time.Now().After(end) {
			return false
		}
		again := play(t, seed, shorter, known).findings
		k := slices.IndexFunc(again, found.isLike)
		if k >= 0 {
			found = again[k]
		}
		return k >= 0
	})
	t.Errorf("seed %d: %s\n\t%s\nreplay: go test ./internal/test/simulation -run='TestSimulation$' -%s -%s=%d -%s='%s'",
		seed, found, strings.ReplaceAll(shortest.String(), "; ", "\n\t"), flagLog, flagFirst, seed, flagSteps, shortest)
	return out
}
