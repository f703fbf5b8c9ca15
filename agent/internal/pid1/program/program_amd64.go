package program

import _ "embed" // for the binary

//go:embed muster-init.amd64
var binary string
