package server

import "time"

// CheckFilesOften shortens the interval at which files are checked and repaired.
func (o *Options) CheckFilesOften() { o.Several.filesEvery = 100 * time.Millisecond }
