package external_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A long TTL watches something like a nightly job. The server stores the time of its last report, so that a restart
// does not move the deadline. Two margins delay a failure.
const (
	// reportPrecision is added to each deadline, because the stored time may be that much too early.
	reportPrecision = model.ReportPrecision
	// graceAfterStart lets a job report again that could not reach the server.
	graceAfterStart = 5 * time.Minute

	day = 24 * time.Hour
)

// backupJob returns the input that registers the service backup, which must report to its check alive within a TTL.
func backupJob(ttl time.Duration) model.RegisterServiceInput {
	checks := []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: ttl}}
	return model.RegisterServiceInput{Name: "backup", Address: "nas", Checks: checks}
}

// The deadline of a job, which is a service with a long TTL, counts from its stored report, also after a restart of the
// server. A report that follows within reportPrecision is not stored, so the server adds that margin to the deadline.
func TestLongTTL_KeepsItsDeadlineAcrossARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const ttl = 25 * time.Hour
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		job := register(t, server, backupJob(ttl))
		reportAlive(t, server, "backup")
		reportedAt, headBefore := *firstCheckResult(server, job.ID).ReportedAt, server.View().Head()
		deadline := reportedAt.Add(ttl + reportPrecision)

		time.Sleep(time.Minute)
		reportAlive(t, server, "backup")
		fixture.Equal(t, "last change after a second report", headBefore, server.View().Head())

		restartAfterDowntime(t, server, setup, ttl-5*time.Minute)
		fixture.Equal(t, "time of the last report", reportedAt, *firstCheckResult(server, job.ID).At)
		time.Sleep(time.Until(deadline) - time.Minute)
		wantHealth(t, server, job.ID, model.HealthOK)
		time.Sleep(time.Until(deadline) + time.Minute)
		wantHealth(t, server, job.ID, model.HealthBad)
		explanation := fmt.Sprint(server.Insight.WhyService(fixture.Ctx, server.Service(job.ID)).Because)
		wantContains(t, explanation, ": no status reported for")
		wantContains(t, explanation, "last known report")

		reportAlive(t, server, "backup")
		wantHealth(t, server, job.ID, model.HealthOK)
	})
}

// If the TTL of a job expires while the server is down, the job may have tried to report. So the server waits for
// graceAfterStart, five minutes, in which the job can try again.
func TestLongTTL_AwaitsAReportThatFellIntoADowntime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const ttl = 25 * time.Hour
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		job := register(t, server, backupJob(ttl)) // the service backup, which must report within that TTL
		reportAlive(t, server, "backup")

		restartAfterDowntime(t, server, setup, ttl+5*time.Hour)
		time.Sleep(graceAfterStart - time.Minute)
		wantHealth(t, server, job.ID, model.HealthOK)

		reportAlive(t, server, "backup")
		time.Sleep(2 * time.Minute) // the grace ends
		wantHealth(t, server, job.ID, model.HealthOK)
	})
}

// A daily job with FailAfter 2 that never reports fails two days after it was registered, despite restarts.
func TestLongTTL_CountsMissedIntervalsFromItsCreation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		input := backupJob(day) // has a TTL check of a day
		input.Checks[0].FailAfter = 2
		job := register(t, server, input)

		// An hour before the two days end. After each start, a TTL cannot expire for graceAfterStart.
		restartAfterDowntime(t, server, setup, 2*day-time.Hour)
		time.Sleep(graceAfterStart + time.Minute)
		wantHealth(t, server, job.ID, model.HealthUnknown)

		// Just after the two days.
		restartAfterDowntime(t, server, setup, time.Hour)
		time.Sleep(graceAfterStart + time.Minute)
		wantHealth(t, server, job.ID, model.HealthBad)
	})
}

// Renaming the check of a job that has failed does not make the job healthy. Only a report does.
func TestLongTTL_ANewNameEndsNoOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		input := backupJob(day)
		input.Checks[0].Name = "old-name"
		job := register(t, server, input)
		// The job never reports, so it fails after its TTL of a day. A stopped server makes that wait cheap.
		restartAfterDowntime(t, server, setup, day+time.Hour)
		time.Sleep(graceAfterStart + time.Minute)
		wantHealth(t, server, job.ID, model.HealthBad)

		renamed := backupJob(day)
		renamed.Checks[0].Name, renamed.Replace = "alive", true
		register(t, server, renamed) // Replace applies it to the same service
		time.Sleep(time.Minute)
		wantHealth(t, server, job.ID, model.HealthBad)

		reportAlive(t, server, "backup") // to the check alive
		time.Sleep(time.Second)
		wantHealth(t, server, job.ID, model.HealthOK)
	})
}

// Renaming the check of a job shortly before its deadline does not give the job another TTL.
func TestLongTTL_ANewNameKeepsTheDeadline(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name               string
		hasReported        bool
		wantBeforeDeadline model.ServiceHealth
	}{
		{name: "after a report", hasReported: true, wantBeforeDeadline: model.HealthOK},
		{name: "before the first report", hasReported: false, wantBeforeDeadline: model.HealthUnknown},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const ttl = 25 * time.Hour
				setup, _ := setupWithSimulatedHosts(t)
				server := fixture.Open(t, setup)
				input := backupJob(ttl) // the service backup, which must report within that TTL
				job := register(t, server, input)
				if test.hasReported {
					reportAlive(t, server, "backup")
				}
				deadline := time.Now().Add(ttl)
				// Skip to ten minutes before the deadline. A stopped server makes that wait cheap.
				restartAfterDowntime(t, server, setup, ttl-10*time.Minute)

				input.Checks[0].Name = "renamed"
				update(t, server, model.UpdateServiceInput{ID: "backup", Checks: input.Checks})

				time.Sleep(time.Until(deadline) - time.Minute)
				wantHealth(t, server, job.ID, test.wantBeforeDeadline)
				// The server adds reportPrecision, because the stored time of a report may be that much too early.
				time.Sleep(time.Until(deadline) + reportPrecision + time.Minute)
				wantHealth(t, server, job.ID, model.HealthBad)
			})
		})
	}
}

// Release 0.8.0 stored no time of a report. The TTL of such a job counts from the first start after the upgrade, and
// later restarts do not begin it again.
func TestLongTTL_CountsFromTheUpgradeOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		job := register(t, server, backupJob(day)) // has a TTL check of a day
		reportAlive(t, server, "backup")

		// Store the result as 0.8.0 did, in a server that runs no checks and so leaves it alone.
		restartAfterDowntime(t, server, fixture.Setup{Dir: setup.Dir}, 0)
		fixture.Commit(t, server.ControlPlane, func(v state.View, w *state.Writes) error {
			old := v.Service(job.ID).Clone()
			old.CheckResults = []model.CheckResult{{Name: "alive", Status: model.CheckOK, Since: &old.CreatedAt}}
			w.Service(old, "as 0.8.0 stores it")
			return nil
		})

		// The upgrade, 20 hours after the report. After each start, a TTL cannot expire for graceAfterStart.
		restartAfterDowntime(t, server, setup, 20*time.Hour)
		time.Sleep(graceAfterStart + time.Minute)
		wantHealth(t, server, job.ID, model.HealthOK)

		// 20 hours after the upgrade, and 40 after the report.
		restartAfterDowntime(t, server, setup, 20*time.Hour)
		time.Sleep(graceAfterStart + time.Minute)
		wantHealth(t, server, job.ID, model.HealthOK)

		// A day after the upgrade.
		restartAfterDowntime(t, server, setup, 4*time.Hour)
		time.Sleep(graceAfterStart + time.Minute)
		wantHealth(t, server, job.ID, model.HealthBad)
	})
}
