package program

import _ "embed" // for the binary

//go:embed muster-init.arm64
var binary string
