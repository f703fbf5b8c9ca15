package model

import "time"

// PruneImagesInput selects unused images. The zero value selects all that were pulled.
type PruneImagesInput struct {
	Imported  bool          `json:"imported"`  // also images that were imported or built
	OlderThan time.Duration `json:"olderThan"` // minimum time since the pull or import
	Plan      bool          `json:"plan"`      // only list them
}
