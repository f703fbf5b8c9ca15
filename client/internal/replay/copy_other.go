//go:build !linux && !darwin

package replay

import "os"

// createCopy returns nil: streams are read only once here.
func createCopy() (*os.File, int64) { return nil, 0 }
