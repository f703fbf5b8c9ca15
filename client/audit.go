package client

import (
	"context"
	"iter"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for the audit.
type (
	AuditEntry      = operations.AuditEntry
	AuditEdge       = operations.AuditEdge
	AuditConnection = operations.AuditConnection
)

// AuditLog returns a page of audit entries, newest first. A nil filter matches all.
func (c *Client) AuditLog(ctx context.Context, filter *model.AuditFilter, page model.PageInput) (*AuditConnection, error) {
	answer, err := operations.ListAudit(ctx, c.repeating, filter, page.First, page.After)
	return c.required(answer.AuditLog, err)
}

// AllAudit iterates over the matching audit entries, newest first. It ends after the first error.
func (c *Client) AllAudit(ctx context.Context, filter *model.AuditFilter) iter.Seq2[*AuditEntry, error] {
	return all(func(page model.PageInput) ([]*AuditEntry, PageInfo, error) {
		return unpackPage[AuditEntry](c.AuditLog(ctx, filter, page))
	})
}
