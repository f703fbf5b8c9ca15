package program

import _ "embed" // for the binary

//go:embed muster-shim.arm64
var binary string
