package program

import _ "embed" // for the binary

//go:embed muster-shim.amd64
var binary string
