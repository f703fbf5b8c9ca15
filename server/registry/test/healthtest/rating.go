package healthtest

import (
	"context"
	"io"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/insight"
)

// QueryRating returns the fields severity and reason of a node, an instance or a service, as the API resolves them.
func QueryRating(ctx context.Context, area *insight.Area, object *model.Change) explain.Rating {
	switch object.Kind {
	case model.KindNode:
		return explain.Rating{Severity: state.NodeVerdict(object.Node).Severity, Reason: state.NodeReason(object.Node)}
	case model.KindInstance:
		severity := area.InstanceVerdict(ctx, object.Instance).Severity
		return explain.Rating{Severity: severity, Reason: area.InstanceReason(ctx, object.Instance)}
	}
	severity := area.ServiceVerdict(ctx, object.Service).Severity
	return explain.Rating{Severity: severity, Reason: area.ServiceReason(ctx, object.Service)}
}

// EventRating returns the fields severity and reason of an event of healthChanges.
func EventRating(ctx context.Context, area *insight.Area, event *model.Event) explain.Rating {
	return explain.Rating{Severity: *area.EventSeverity(ctx, event), Reason: event.Reason}
}

// OverviewRatings returns the rows with which the overview of a selector begins, by OverviewID. selector may be nil.
func OverviewRatings(ctx context.Context, area *insight.Area, selector model.Map) map[string]explain.Rating {
	rows := map[string]explain.Rating{}
	_ = area.SelectedOverview(ctx, selector, nil, func(overview *model.Overview) error {
		for _, row := range overview.Updated {
			rows[row.ID] = explain.Rating{Severity: row.Severity, Reason: row.Reason}
		}
		if overview.Cursor == nil { // more rows follow
			return nil
		}
		return io.EOF
	})
	return rows
}

// OverviewID returns the id of an object in the overview, which has the name of a node where events have its uid.
func OverviewID(object *model.Change) string {
	if object.Node != nil {
		return string(object.Node.ID)
	}
	return object.ObjectID
}
