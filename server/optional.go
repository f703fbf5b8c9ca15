package server

import (
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/internal/feed"
)

// The registry finds this ability by a type assertion.
var _ discovery.FeedUpdater = (*feed.Discovery)(nil)
