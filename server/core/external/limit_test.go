package external_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The server limits how many runs of checks it makes in the default interval. A check with a shorter interval counts
// several times.
func TestExternal_LimitsTheRunsOfAllChecks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const checksPerService, interval = 10, time.Second
		const runsPerService = checksPerService * int(model.DefaultCheckInterval/interval)
		const servicesThatFit = model.MaxExternalChecks / runsPerService
		server, _ := openWithSimulatedHosts(t)
		input := model.RegisterServiceInput{Name: "db", Port: dbPort}
		for k := range checksPerService {
			check := model.Check{Name: fmt.Sprint("c", k), Kind: model.TCPCheck, Interval: interval}
			input.Checks = append(input.Checks, check)
		}
		for number := 1; number <= servicesThatFit; number++ {
			input.Address = hostAddress(number)
			register(t, server, input)
		}

		input.Address = hostAddress(servicesThatFit + 1)
		_, _, err := server.RegisterService(fixture.Ctx, input)

		fixture.WantCode(t, err, model.Limit)
	})
}

// annotationsOf32KiB returns annotations that count as exactly 32 KiB.
func annotationsOf32KiB() model.Map {
	const overheadPerAnnotation = 32
	annotations := model.Map{}
	for k := range 32 {
		key := fmt.Sprintf("k%02d", k)
		annotations[key] = strings.Repeat("x", 1024-len(key)-overheadPerAnnotation)
	}
	return annotations
}

// The annotations of all services and manual entries may take 32 MiB together. At that limit, the server refuses only
// what would add to them. It also knows the sum after a restart.
func TestExternal_LimitsTheAnnotationsOfAllEntries(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const serviceCount, entriesPerService = 128, 8 // 128 × 8 × 32 KiB = 32 MiB
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		annotations := annotationsOf32KiB()
		withLargeEntries := func(address string, entryCount int) model.RegisterServiceInput {
			input := leasedDB(address)
			input.Replace = true // registering an address again replaces its service
			for k := range entryCount {
				entry := model.RegistrationSpec{Cluster: fmt.Sprint("c", k), Protocol: "tcp", Annotations: annotations}
				input.RegisterWhenStable = append(input.RegisterWhenStable, entry)
			}
			return input
		}
		for number := 1; number <= serviceCount; number++ {
			register(t, server, withLargeEntries(hostAddress(number), entriesPerService))
		}
		firstAddress, newAddress := hostAddress(1), hostAddress(serviceCount+1)
		largeManualEntry := model.RegisterInput{
			Cluster:     "main",
			Protocol:    "tcp",
			Service:     "manual",
			Address:     firstAddress,
			Annotations: annotations,
		}

		// No further annotations fit.
		_, _, err := server.RegisterService(fixture.Ctx, withLargeEntries(newAddress, 1))
		fixture.WantCode(t, err, model.Limit)
		_, _, err = server.Discovery.Register(fixture.Ctx, largeManualEntry)
		fixture.WantCode(t, err, model.Limit)

		// A service without annotations fits, and so does a replacement of the same size.
		register(t, server, leasedDB(newAddress))
		register(t, server, withLargeEntries(firstAddress, entriesPerService))

		// A service drops one entry, and the manual entry takes that space.
		register(t, server, withLargeEntries(firstAddress, entriesPerService-1))
		_, _, err = server.Discovery.Register(fixture.Ctx, largeManualEntry)
		fixture.NoError(t, err)

		// After a restart, the manual entry still counts, so the service cannot have its eighth entry back.
		restartAfterDowntime(t, server, setup, time.Second)
		_, _, err = server.RegisterService(fixture.Ctx, withLargeEntries(firstAddress, entriesPerService))
		fixture.WantCode(t, err, model.Limit)
	})
}
