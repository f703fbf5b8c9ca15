package compose

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/internal/text/schedule"
	"github.com/muster-cloud/muster/model"
)

// translateJobs reads x-muster.jobs. The server checks what this does not.
func (s *Service) translateJobs(jobs map[string]any) {
	for _, name := range sortedKeys(jobs) {
		in := model.JobInput{JobSettings: model.JobSettings{Name: name, App: s.App.Name}, Env: model.Map{}}
		var times, zone, user *string
		var limit, within *time.Duration
		var retries *int
		var overlap *bool
		at := s.key("x-muster", "jobs", name)
		s.decodeKeys(at, jobs[name], map[string]any{
			"command":      command{&in.Command},
			"environment":  in.Env,
			"user":         &user,
			"schedule":     &times,
			"time_zone":    &zone,
			"time_limit":   &limit,
			"start_within": &within,
			"retries":      &retries,
			"overlap":      &overlap,
		})
		in.User = orZero(user)
		in.Schedule = orZero(times)
		in.TimeZone = orZero(zone)
		in.TimeLimit = s.requirePositive(at.To("time_limit"), limit)
		in.StartWithin = s.requirePositive(at.To("start_within"), within)
		in.Retries = orZero(retries)
		in.Overlap = orZero(overlap)
		_, err := schedule.Parse(in.Schedule, in.TimeZone)
		if invalid, ok := errors.AsType[*model.Error](err); ok {
			s.refuse(s.jobKey(name, invalid.Field), "%s", messageOf(err))
		} else if times != nil && *times == "" {
			s.refuse(at.To("schedule"), "it is empty; omit it for a job that runs only on request")
		}
		s.project.jobs = append(s.project.jobs, in)
	}
}

// requirePositive refuses a duration of 0, which would stand for the default.
func (s *Service) requirePositive(at keyPath, d *time.Duration) time.Duration {
	if d != nil && *d == 0 {
		s.refuse(at, "it cannot be turned off; use up to 168h")
	}
	return orZero(d)
}

// jobKey returns the key for a field of JobInput, or that of the whole job.
func (s *Service) jobKey(job, field string) keyPath {
	at := s.key("x-muster", "jobs", job)
	if key := at.To(strings.ToLower(capital().ReplaceAllString(field, "_$0"))); s.project.Files.Has(key) {
		return key
	}
	return at
}

// explainJobError gives an error about a job the file and the line of its key. It returns other errors unchanged.
func (p *Project) explainJobError(err error) error {
	known, ok := errors.AsType[*model.Error](err)
	if !ok {
		return err
	}
	parts := settingField().FindStringSubmatch(strings.TrimPrefix(known.Field, "update."))
	i, noIndex := strconv.Atoi(parts[2])
	if parts[1] != "jobs" || noIndex != nil || i >= len(p.jobs) {
		return err
	}
	job, field := p.jobs[i], parts[3]
	message := strings.TrimPrefix(strings.TrimPrefix(known.Message, "job "+job.Name+": "), field+": ")
	f := p.Files.Describe(composefile.Refused, p.Service(job.App).jobKey(job.Name, field), p.HideSecrets(message))
	return model.Errorf(known.Code, "%w", Refusal(f))
}
