package logs

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// tailedReplicas returns the replicas for which --tail counts separately, or nil if it counts the merged lines.
func (p *appLogPrinter) tailedReplicas(ctx context.Context, app model.AppID) ([]*client.Service, error) {
	if p.options.Tail == nil || *p.options.Tail <= 0 || p.filter != (model.LogFilter{}) {
		return nil, nil
	}
	replicas, err := p.api.AppServices(ctx, app)
	if len(replicas) < 2 {
		return nil, err
	}
	return replicas, err
}

// printTails prints the last lines of each replica, merged by time.
func (p *appLogPrinter) printTails(ctx context.Context, app model.AppID, replicas []*client.Service) error {
	var lines []model.LogLine
	for _, s := range replicas {
		if p.unrecorded[s.ID] {
			continue
		}
		o := client.LogOptions{Tail: p.options.Tail}
		err := p.api.AppLogs(ctx, app, model.LogFilter{Service: s.ID}, o, func(piece model.AppLogPiece) error {
			lines = append(lines, piece.Lines...)
			return nil
		})
		if err != nil {
			return err
		}
	}
	slices.SortStableFunc(lines, func(a, b model.LogLine) int { return a.Time.Compare(b.Time) })
	for _, l := range lines {
		p.tailEnds[l.Service] = l.Time
	}
	return p.printLines(lines)
}

// isInTail reports whether printTails has already covered a line that arrives afterwards.
func (p *appLogPrinter) isInTail(l model.LogLine) bool {
	end, found := p.tailEnds[l.Service]
	if found && !l.Time.After(end) {
		return true
	}
	delete(p.tailEnds, l.Service)
	return false
}
