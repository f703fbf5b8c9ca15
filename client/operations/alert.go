package operations

import "github.com/muster-cloud/muster/model"

// MarshalAlerting writes the state of alerts.
func MarshalAlerting(o *model.Alerting) ([]byte, error) { return marshal(o) }

// UnmarshalAlerting reads the state of alerts.
func UnmarshalAlerting(b []byte, o *model.Alerting) error { return unmarshal(b, o) }

// MarshalAlertSettings writes the alert settings of an app.
func MarshalAlertSettings(o *model.AlertSettings) ([]byte, error) { return marshal(o) }

// UnmarshalAlertSettings reads the alert settings of an app.
func UnmarshalAlertSettings(b []byte, o *model.AlertSettings) error { return unmarshal(b, o) }

// MarshalAddAlertTargetPayload writes an added target.
func MarshalAddAlertTargetPayload(o *model.AddAlertTargetPayload) ([]byte, error) { return marshal(o) }

// UnmarshalAddAlertTargetPayload reads an added target.
func UnmarshalAddAlertTargetPayload(b []byte, o *model.AddAlertTargetPayload) error {
	return unmarshal(b, o)
}

// MarshalAddAlertTargetInput writes a target to add.
func MarshalAddAlertTargetInput(o *model.AddAlertTargetInput) ([]byte, error) { return marshal(o) }

// MarshalSilenceAlertsInput writes a silence to set.
func MarshalSilenceAlertsInput(o *model.SilenceAlertsInput) ([]byte, error) { return marshal(o) }
