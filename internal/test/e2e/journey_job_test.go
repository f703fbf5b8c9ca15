package e2e_test

import "strings"

// scheduleJobs lets a job reach the database of the closed project, and finds the cause of a failure afterwards.
func (j *journey) scheduleJobs() {
	create := func(flags ...string) string {
		words := append([]string{"job", "create", "tidy", "--app", j.shop.web, "--replace"}, flags...)
		return j.muster(append(words, "--", "/guestbook", "migrate")...)
	}
	says(j.t, create("--schedule", "0 3 29 2 *", "--time-zone", "Europe/Berlin", "--env", "DB="), "03:00 CET")
	j.refused("DB is not set", "job", "run", "tidy")
	why, _ := j.try("why", "shop/tidy")
	says(j.t, why, "the job shop/tidy has failed", "muster job logs shop/tidy --run 1")

	create("--schedule", "@every 10s")
	until(j.t, "a scheduled run has succeeded", func() bool {
		return strings.Contains(j.muster("job", "history", "tidy"), "SUCCEEDED")
	})
	says(j.t, j.muster("job", "logs", "tidy", "--run", "1"), "DB is not set")
	j.muster("job", "remove", "shop/tidy")
	j.keepDumps()
}

// keepDumps gives a job a volume, which stays its own between the runs.
func (j *journey) keepDumps() {
	create := func(name string) []string {
		return []string{"job", "create", name, "--image", "minimal", "--volume", "dumps:/dumps", "--", "touch", "/dumps/db"}
	}
	j.muster(create("shop/dump")...)
	j.muster("job", "run", "shop/dump")
	j.refused("in the volume dumps as job:shop/dump", create("blog/dump")...)
	until(j.t, "only the job keeps the volume", func() bool {
		out, _ := j.try("volume", "remove", "dumps")
		return strings.Contains(out, "used by the job shop/dump")
	})
	j.muster("job", "remove", "shop/dump")
	j.muster("volume", "remove", "dumps")
}
