package spec

import "github.com/muster-cloud/muster/cli/internal/flagvalue"

// Without this ability, a repeated flag would be refused.
var _ flagvalue.List = runtimeValue{}
