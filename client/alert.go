package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Alerting returns the targets of alerts, the open alerts and the silences.
func (c *Client) Alerting(ctx context.Context) (*model.Alerting, error) {
	answer, err := operations.GetAlerting(ctx, c.repeating)
	return c.required(answer.Alerting, err)
}

// AppAlertSettings returns what an app says about its own alerts.
func (c *Client) AppAlertSettings(ctx context.Context, id model.AppID) (model.AlertSettings, error) {
	answer, err := operations.AppAlertSettings(ctx, c.repeating, string(id))
	app, err := found(answer.App, err, "there is no app %q: see muster app list", id)
	return orZero(app).AlertSettings, err
}

// AddAlertTarget stores a receiver of alerts or heartbeats. Only this result has its signing key.
func (c *Client) AddAlertTarget(
	ctx context.Context, in model.AddAlertTargetInput,
) (*model.AddAlertTargetPayload, error) {
	answer, err := operations.AddAlertTarget(ctx, c.once, in)
	return c.required(answer.AddAlertTarget, err)
}

// RemoveAlertTarget deletes a target, and returns the number of messages that still waited for it.
func (c *Client) RemoveAlertTarget(ctx context.Context, name string) (discarded int, err error) {
	answer, err := operations.RemoveAlertTarget(ctx, c.once, name)
	return orZero(answer.RemoveAlertTarget).Discarded, err
}

// TestAlertTarget makes the server send a test message. It returns why the target has not accepted that, or "".
func (c *Client) TestAlertTarget(ctx context.Context, name string) (problem string, err error) {
	answer, err := operations.TestAlertTarget(ctx, c.once, name)
	return orZero(answer.TestAlertTarget).Problem, err
}

// SilenceAlerts sets a silence, or ends it if the duration is 0.
func (c *Client) SilenceAlerts(ctx context.Context, in model.SilenceAlertsInput) (*model.AlertSilence, error) {
	answer, err := operations.SilenceAlerts(ctx, c.repeating, in)
	return c.required(orZero(answer.SilenceAlerts).Silence, err)
}
