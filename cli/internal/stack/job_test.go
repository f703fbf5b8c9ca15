package stack_test

import "testing"

func withJobs(jobs string) string {
	return "services:\n  web:\n    image: minimal\n    command: [serve]\n    x-muster:\n      stable_for: 0s\n" +
		"      jobs: {" + jobs + "}\n"
}

func TestUp_Jobs(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", withJobs(`tidy: {schedule: "0 3 29 2 *", time_zone: Europe/Berlin, command: tidy up, retries: 2,
        time_limit: 5m, environment: {KEY: $PASSWORD}}`))
	c.muster(0, "up --plan", "+ tidy runs next on", "02-29 03:00 CET")
	c.muster(0, "job list", "not tidy")
	c.muster(0, "up --wait --wait-timeout 1m")
	c.muster(0, "up", "no changes")
	c.muster(0, "job show tidy", "shop/tidy", "/bin/sh -c", "5m", "KEY")
	c.muster(0, "job run -d tidy", "run 1")
	c.muster(0, "job cancel tidy", "run 1 of shop/tidy was cancelled")
	c.muster(0, "job history shop/tidy", "CANCELLED")

	for jobs, refusal := range map[string]string{
		`a: {schedule: "0 3 30 2 *"}`: "never fires",
		`a: {schedul: "@daily"}`:      "did you mean schedule?",
		`a: {time_zone: Mars}`:        "jobs.a.time_zone",
		`a: {retries: 99}`:            "jobs.a.retries",
		`a: {time_limit: 0s}`:         "jobs.a.time_limit",
		`a: {}, A: {}`:                "two jobs",
	} {
		c.write("compose.yaml", withJobs(jobs))
		c.muster(2, "up", "compose.yaml:7", refusal)
	}
	c.write("compose.yaml", withJobs("report: {}"))
	c.muster(0, "up --wait --wait-timeout 1m", "version 2", "- tidy", "+ report runs only on request")
	c.muster(0, "project rollback shop", "job tidy create", "job report remove")
	c.muster(0, "job list", "shop/tidy", "not report")

	c.muster(2, "job create own --app shop/web --schedule daily -- x", "--schedule: ", "@daily")
	c.muster(2, "job create own --app shop/web --schedule 0 3 * * * -- x", "quote the schedule")
	c.muster(0, "job create own --app shop/web --schedule @yearly -- x", "shop/own runs next on", "01-01 00:00 UTC")
	c.muster(0, "job create shop/alone --image minimal -- x", "has no schedule")
	c.muster(0, "up", "not - own")
	c.muster(0, "down", "- own", "- report")
	c.muster(0, "job list", "shop/alone", "not shop/own", "not report")
	c.muster(0, "job rm shop/alone", "was removed")
}
