package model

import "time"

// The kinds of objects that concern alerts.
const (
	KindAlert        ChangeKind = "ALERT"
	KindAlertTarget  ChangeKind = "ALERT_TARGET"
	KindAlertMessage ChangeKind = "ALERT_MESSAGE"
	KindAlertSilence ChangeKind = "ALERT_SILENCE"
)

// AlertsUndelivered: deliveries to an alert target have failed for 15 minutes.
const AlertsUndelivered ConditionName = "ALERTS_UNDELIVERED"

// The default and the limit of the time for which a problem must last before a message is sent.
const (
	DefaultAlertAfter = 30 * time.Second
	MaxAlertAfter     = 24 * time.Hour
)

// AlertSettings control the alerts about one app; nil: the default. They are not part of a release.
type AlertSettings struct {
	// Alerts says whether the problems of the app are sent. The default is true.
	Alerts *bool `json:"alerts,omitzero"`
	// AlertAfter is the time for which a problem must last. The default is that of each target.
	AlertAfter *time.Duration `json:"alertAfter,omitzero"`
}

func (s AlertSettings) validate() error { return CheckAlertAfter("alertAfter", s.AlertAfter) }

// CheckAlertAfter returns INVALID for a time that is negative or above MaxAlertAfter.
func CheckAlertAfter(field string, d *time.Duration) error {
	if d != nil && (*d < 0 || *d > MaxAlertAfter) {
		return InvalidField(field, "%s is not between 0s and 24h", *d)
	}
	return nil
}

// AlertsOnto returns the alert settings of an app after this input.
func (in *DeployAppInput) AlertsOnto(s AlertSettings) AlertSettings {
	if in.Replace {
		s = AlertSettings{}
	}
	return overlay(s, in.AlertSettings, in.Reset)
}

// Alerting is the state of the alerts of a cluster.
type Alerting struct {
	Targets    []*AlertTarget  `json:"targets"`
	Alerts     []*Alert        `json:"alerts"` // the oldest MaxPage
	AlertCount int             `json:"alertCount"`
	Silences   []*AlertSilence `json:"silences"`
}

// AlertTarget is a receiver of alerts or of heartbeats, without its URL.
type AlertTarget struct {
	Name           string        `json:"name"`
	Service        string        `json:"service"` // the scheme of its URL
	After          time.Duration `json:"after"`
	HeartbeatEvery time.Duration `json:"heartbeatEvery"` // 0: it gets alerts
	Project        string        `json:"project"`        // empty: any
	Labels         Map           `json:"labels"`
	Waiting        int           `json:"waiting"` // messages
	DeliveredAt    *time.Time    `json:"deliveredAt"`
	Problem        string        `json:"problem"`
}

// Alert is the cause of one or more problems.
type Alert struct {
	ID       string    `json:"id"`
	Subject  string    `json:"subject"` // KIND/NAME
	Severity Severity  `json:"severity"`
	Summary  string    `json:"summary"`
	Since    time.Time `json:"since"`
	Targets  []string  `json:"targets"` // for which a message was written
	Silenced bool      `json:"silenced"`
	Over     bool      `json:"over"` // its all-clear is not due yet
}

// AlertSilence holds back the messages about new problems.
type AlertSilence struct {
	Subject string    `json:"subject"`          // KIND/NAME; empty: everything
	Labels  Map       `json:"labels,omitempty"` // it covers only the subjects that have all of these
	Until   time.Time `json:"until"`
	Reason  string    `json:"reason"`
}

// AddAlertTargetInput is the input of addAlertTarget.
type AddAlertTargetInput struct {
	Name           string         `json:"name"`
	URL            string         `json:"url"`
	After          *time.Duration `json:"after,omitzero"`          // nil: DefaultAlertAfter
	HeartbeatEvery *time.Duration `json:"heartbeatEvery,omitzero"` // nil: the target gets alerts
	Replace        bool           `json:"replace,omitzero"`
	// Project and Labels select the alerts. With Replace, nil keeps the stored value, and an empty one removes it.
	Project     *string  `json:"project,omitzero"`
	Labels      Map      `json:"labels,omitzero"`
	Acknowledge []string `json:"acknowledge,omitempty"`
}

// AddAlertTargetPayload is the result of addAlertTarget.
type AddAlertTargetPayload struct {
	Target     *AlertTarget `json:"target"`
	SigningKey string       `json:"signingKey"` // empty unless a key was created
	Revision   int64        `json:"revision"`
}

// SilenceAlertsInput is the input of silenceAlerts.
type SilenceAlertsInput struct {
	Subject  string        `json:"subject,omitzero"` // empty: everything
	Labels   Map           `json:"labels,omitzero"`
	Duration time.Duration `json:"duration"` // 0 ends the silence
	Reason   string        `json:"reason"`
}
