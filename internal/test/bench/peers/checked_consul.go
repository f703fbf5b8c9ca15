package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"
)

// consulCatalog registers services with the agent of a single server.
type consulCatalog struct{ consulConnection }

// newConsulCatalog returns once the agent has copied itself into its catalog, and so copies each change at once.
func newConsulCatalog(server *consul) consulCatalog {
	c := consulCatalog{must(server.connect()).(consulConnection)}
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		answer, _, err := c.call(context.Background(), http.MethodGet, "/v1/catalog/node/server", "")
		if valueOf(answer, "lan") != "" {
			return c
		}
		if time.Since(began) > time.Minute {
			check(fmt.Errorf("the agent of Consul has no leader: %s, %w", answer, err))
		}
	}
}

func (c consulCatalog) registerTTL(service int) {
	c.put("/v1/agent/service/register",
		fmt.Sprintf(`{"Name":"api%d","Port":%d,"Check":{"TTL":"1h"}}`, service, 10_000+service))
}

func (c consulCatalog) report(service int, ok bool) {
	c.put(fmt.Sprintf("/v1/agent/check/%s/service:api%d", map[bool]string{true: "pass", false: "fail"}[ok], service), "")
}

// watchFailures asks only for the service that fails next, which is the best case for Consul. A watcher of all services
// would receive all of their checks after each change.
func (c consulCatalog) watchFailures(first int, failed func()) (stop func()) {
	watcher := consulCatalog{must(c.connect()).(consulConnection)}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		index := "0"
		for service := first; service < first+failuresEach; service++ {
			if watcher.awaitStatus(ctx, fmt.Sprint("api", service), "critical", &index) != nil {
				return
			}
			failed()
		}
	}()
	return func() {
		cancel()
		watcher.close()
	}
}

// awaitStatus repeats a blocking query until the check of a service has a status. index is that of the last answer.
func (c consulCatalog) awaitStatus(ctx context.Context, service, status string, index *string) error {
	for {
		answer, next, err := c.call(ctx, http.MethodGet, "/v1/health/checks/"+service+"?index="+*index, "")
		if err != nil {
			return err
		}
		*index = next
		if valueOf(answer, "Status") == status {
			return nil
		}
	}
}

func (consulCatalog) listen() net.Listener { return must(net.Listen("tcp", loopback(0))) }

func (c consulCatalog) registerHTTP(name string, port int) (await func(ok bool), remove func()) {
	c.put("/v1/agent/service/register", fmt.Sprintf(`{"Name":%q,"Port":%d,"Check":{"HTTP":"http://%s/","Interval":"1s"}}`,
		name, port, loopback(port)))
	index := "0"
	await = func(ok bool) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		check(c.awaitStatus(ctx, name, map[bool]string{true: "passing", false: "critical"}[ok], &index))
	}
	return await, func() { c.put("/v1/agent/service/deregister/"+name, "") }
}
