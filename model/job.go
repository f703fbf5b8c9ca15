package model

import "time"

// The kinds of the changes of jobs and their runs.
const (
	KindJob    ChangeKind = "JOB"
	KindJobRun ChangeKind = "JOB_RUN"
)

// JobSettings say what a job runs, and when. See JobInput in the schema for the defaults.
type JobSettings struct {
	Name        string        `json:"name"`
	Project     string        `json:"project,omitzero"`
	App         string        `json:"app,omitzero"` // the name of an app of the same project
	Command     []string      `json:"command,omitempty"`
	User        string        `json:"user,omitzero"`
	Schedule    string        `json:"schedule,omitzero"` // empty: it runs only on request
	TimeZone    string        `json:"timeZone,omitzero"`
	TimeLimit   time.Duration `json:"timeLimit,omitzero"` // of each attempt
	StartWithin time.Duration `json:"startWithin,omitzero"`
	Retries     int           `json:"retries,omitzero"`
	Overlap     bool          `json:"overlap,omitzero"`
	CPULimit    int           `json:"cpuLimit,omitzero"` // percent of one core
	MemLimitMB  int           `json:"memLimitMb,omitzero"`
	// UserNamespace gives each run a user namespace. A run also has one if its app does.
	UserNamespace bool `json:"userNamespace,omitzero"`

	// Only a job without an app has the other fields.

	Image     string        `json:"image,omitzero"`
	Volumes   []VolumeMount `json:"volumes,omitempty"`
	Secrets   []string      `json:"secrets,omitempty"`
	SecretEnv Map           `json:"secretEnv,omitempty"` // the names of secrets by variable
}

// Path returns the job as NAME or PROJECT/NAME.
func (s *JobSettings) Path() string { return AppPath(s.Project, s.Name) }

// JobInput describes a job.
type JobInput struct {
	JobSettings
	Env Map `json:"env,omitempty"`
}

// CreateJobInput creates a job, or replaces its settings.
type CreateJobInput struct {
	Job     JobInput `json:"job"`
	Replace bool     `json:"replace,omitzero"`
	// KeepEnv names the environment variables that keep their values, unless Job.Env has new ones.
	KeepEnv []string `json:"keepEnv,omitzero"`
	// IfVersion, unless empty, must be the settingsVersion of the job, or NoSettingsVersion for a new job.
	IfVersion string `json:"ifVersion,omitzero"`
}

// Job is a command that runs on a schedule or on request, each time in a new instance.
type Job struct {
	JobSettings
	EnvNames []string `json:"envNames,omitempty"`
	// Applied reports that the job was applied with its project, and is removed with it.
	Applied   bool      `json:"applied"`
	CreatedAt time.Time `json:"createdAt"`
	// NextAt is the first time of the schedule that has no run yet; nil without a schedule.
	NextAt   *time.Time `json:"nextAt"`
	RunCount int        `json:"runCount"`

	// The other fields are not stored.

	NextTimes []time.Time `json:"nextTimes,omitempty"`
	LastRun   *JobRun     `json:"lastRun,omitempty"`
}

// JobRunStatus is the status of a JobRun.
type JobRunStatus string

// The statuses of a run; see the schema.
const (
	RunWaiting   JobRunStatus = "WAITING"
	RunRunning   JobRunStatus = "RUNNING"
	RunSucceeded JobRunStatus = "SUCCEEDED"
	RunFailed    JobRunStatus = "FAILED"
	RunMissed    JobRunStatus = "MISSED"
	RunSkipped   JobRunStatus = "SKIPPED"
	RunCancelled JobRunStatus = "CANCELLED"
)

// JobRun is one run of a job, with all its attempts.
type JobRun struct {
	Job          string       `json:"job"` // its Path
	Number       int          `json:"number"`
	Status       JobRunStatus `json:"status"`
	StatusReason string       `json:"statusReason"`
	Actor        string       `json:"actor"` // who requested it; empty for a scheduled run
	DueAt        time.Time    `json:"dueAt"`
	// Times is the number of consecutive times of the schedule that the run stands for, from DueAt on.
	Times     int        `json:"times"`
	Attempts  int        `json:"attempts"`
	StartedAt *time.Time `json:"startedAt"`
	EndedAt   *time.Time `json:"endedAt"`
	RetryAt   *time.Time `json:"retryAt"`

	// The other fields describe the last attempt.

	ServiceID ServiceID `json:"serviceId"`
	NodeID    NodeID    `json:"nodeId"`
	ExitCode  *int      `json:"exitCode"`
}

// JobEdge is a job with its cursor.
type JobEdge struct {
	Cursor string
	Node   *Job
}

// JobConnection is a page of jobs.
type JobConnection struct {
	Edges      []*JobEdge
	PageInfo   *PageInfo
	TotalCount int
}

// PlannedJob is the part of a ProjectPlan for one job.
type PlannedJob struct {
	Name      string      `json:"name"`
	Action    AppAction   `json:"action"`
	NextTimes []time.Time `json:"nextTimes"`
	TimeZone  string      `json:"timeZone"`
}
