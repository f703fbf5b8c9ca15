package client

import (
	"cmp"
	"context"
	"crypto/rand"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// InstanceRecovery is the result of RecoverInstance.
type InstanceRecovery = operations.InstanceRecovery

// MoveInstance starts to move a persistent instance and its volumes to a node. InstanceMove has its next steps.
func (c *Client) MoveInstance(ctx context.Context, input model.MoveInstanceInput) (*model.ProjectMove, error) {
	answer, err := operations.MoveInstance(ctx, c.repeating, input)
	return orZero(answer.MoveInstance).Move, err
}

// InstanceMove returns the newest move of an instance. NOT_FOUND: there is none, or it has ended a while ago.
func (c *Client) InstanceMove(ctx context.Context, id model.InstanceID) (*model.ProjectMove, error) {
	answer, err := operations.ReadInstanceMove(ctx, c.repeating, string(id))
	return found(orZero(answer.Instance).Move, err, "no instance %q is being moved", string(id))
}

// RecoverInstance restores the lost volumes of a persistent instance, which starts when the job has succeeded.
func (c *Client) RecoverInstance(ctx context.Context, input model.RecoverInstanceInput) (*InstanceRecovery, error) {
	answer, err := operations.RecoverInstance(ctx, c.once, input)
	return answer.RecoverInstance, err
}

// BackUpInstance starts a backup of the root and the volumes of a persistent instance.
func (c *Client) BackUpInstance(ctx context.Context, input model.BackUpInstanceInput) (*model.VolumeJob, error) {
	answer, err := operations.BackUpInstance(ctx, c.once, input)
	return orZero(answer.BackUpInstance).Job, err
}

// InstanceRestore is the result of RestoreInstance.
type InstanceRestore = operations.InstanceRestore

// RestoreInstance starts to return a persistent instance to a backup. If it runs, it starts again after the job.
func (c *Client) RestoreInstance(ctx context.Context, input model.RestoreInstanceInput) (*InstanceRestore, error) {
	answer, err := operations.RestoreInstance(ctx, c.once, input)
	return answer.RestoreInstance, err
}

// CloneInstance returns the clone of a persistent instance, which is PENDING until it has its volumes.
func (c *Client) CloneInstance(ctx context.Context, input model.CloneInstanceInput) (*Instance, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	answer, err := operations.CloneInstance(ctx, c.repeating, input)
	return orZero(answer.CloneInstance).Instance, err
}

// PlanMounts returns a warning for each volume of another persistent instance among some mounts. It changes nothing.
func (c *Client) PlanMounts(ctx context.Context, input model.PlanMountsInput) ([]model.Warning, error) {
	answer, err := operations.PlanMounts(ctx, c.repeating, input)
	return answer.PlanMounts, err
}

// OwnedVolumes returns the names of the volumes that belong to a persistent instance.
func (c *Client) OwnedVolumes(ctx context.Context, id model.InstanceID) ([]string, error) {
	answer, err := operations.ReadOwnedVolumes(ctx, c.repeating, string(id))
	return orZero(answer.Instance).OwnedVolumeNames, err
}
