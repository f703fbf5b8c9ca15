package graph

import "github.com/muster-cloud/muster/model"

// PositionOf returns the value of the argument `after` that resumes a subscription after an event, or "" if the event
// has none.
func PositionOf(event any) string {
	switch e := event.(type) {
	case *model.LogPiece:
		return e.Place
	case *model.AppLogPiece:
		return e.Place
	case *model.Overview:
		if e.Cursor != nil {
			return e.Cursor.String()
		}
	}
	return ""
}
