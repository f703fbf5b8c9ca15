package apporder

import (
	"sync"
	"time"
)

// Plan has what a shutdown needs beside the driver's records. A later version of the program may read it.
type Plan struct {
	Needs  Graph                    `json:"needs,omitempty"`
	Graces map[string]time.Duration `json:"graces"` // by the id of the service; nil: the agent has no assignments
	Grace  time.Duration            `json:"grace"`  // of services that set none
}

// StopAll runs the functions that stop the processes of each app, as soon as those of its dependents have returned.
func (g Graph) StopAll(stops map[string][]func()) {
	dependents := map[string][]string{}
	ended := map[string]chan struct{}{}
	for app := range stops {
		ended[app] = make(chan struct{})
		for other := range g.needs(app) {
			dependents[other] = append(dependents[other], app)
		}
	}
	var apps sync.WaitGroup
	for app, replicas := range stops {
		apps.Go(func() {
			defer close(ended[app])
			for _, dependent := range dependents[app] {
				<-ended[dependent]
			}
			var stopping sync.WaitGroup
			for _, stop := range replicas {
				stopping.Go(stop)
			}
			stopping.Wait()
		})
	}
	apps.Wait()
}
