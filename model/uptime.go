package model

import "time"

// MaxUptimeDays is the number of days for which the history of a ServiceGroup is kept, including today.
const MaxUptimeDays = 90

// UptimeTotals says how a group has spent some time.
type UptimeTotals struct {
	Up           time.Duration // OK or WARNING
	Down         time.Duration // CRITICAL
	Idle         time.Duration // stopped or in maintenance
	Unobserved   time.Duration // no server led, the server was cut off, or there was no check
	Unregistered time.Duration // removed
	OutageCount  int           // including one that began earlier
}

// Percent returns the share of Up in Up and Down, from 0 to 100, or nil if both are zero.
func (t UptimeTotals) Percent() *float64 {
	if t.Up+t.Down == 0 {
		return nil
	}
	return new(100 * t.Up.Seconds() / (t.Up + t.Down).Seconds())
}

// Uptime is the history of a group from Since until now.
type Uptime struct {
	UptimeTotals
	Since   time.Time
	Days    []UptimeDay // oldest first
	Outages []Outage    // newest first; the shortest may be missing
}

// UptimeDay is one day of a group's history.
type UptimeDay struct {
	UptimeTotals
	Start time.Time // midnight in UTC
}

// Date returns the day, such as 2027-01-31.
func (d UptimeDay) Date() string { return d.Start.Format(time.DateOnly) }

// Severity is CRITICAL below 99 %, WARNING after a shorter outage, and IDLE for a day that was neither up nor down.
func (d UptimeDay) Severity() Severity {
	switch percent := d.Percent(); {
	case percent == nil:
		return SeverityIdle
	case *percent < 99:
		return SeverityCritical
	case d.OutageCount > 0:
		return SeverityWarning
	}
	return SeverityOK
}

// Outage is a time in which a group was CRITICAL.
type Outage struct {
	BeganAt  time.Time
	EndedAt  *time.Time    // nil while it lasts
	Duration time.Duration // without the time in which no server led
	Reason   string        // at its beginning
}

// UptimeRow is the stored form of a group's day. These rows are not in the change log.
type UptimeRow struct {
	GroupID string `gorm:"column:group_id;primaryKey"`
	Day     int64  `gorm:"column:day;primaryKey;autoIncrement:false"` // since 1970
	Body    string `gorm:"column:body"`                               // JSON; empty to delete the row
}

// TableName returns the name of the database table.
func (UptimeRow) TableName() string { return "uptime" }
