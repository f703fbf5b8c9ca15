package model

import "time"

// RequestHistory counts the requests to an app over time.
type RequestHistory struct {
	Step   time.Duration
	Points []*RequestPoint // oldest first; steps without requests are missing
}

// RequestPoint counts the requests in one step.
type RequestPoint struct {
	At           time.Time // the beginning of the step
	Count        int64
	ServerErrors int64 // responses with a status from 500 on
}
