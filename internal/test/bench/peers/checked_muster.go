package main

import (
	"fmt"
	"net"
	"regexp"
	"time"
)

const (
	// checkedInstances have 50 services each.
	checkedInstances = (spacedCalls + burstCalls) / 50
	watchedLaunches  = 9

	registerServiceDocument = `mutation ($input: RegisterServiceInput!) {
		registerService(input: $input) { service { id } } }`
	reportCheckDocument = `mutation ($id: ID!, $status: CheckStatus!) {
		reportCheck(input: {serviceId: $id, check: "alive", status: $status}) { service { id } } }`
	removeServiceDocument = `mutation ($id: ID!) { removeService(input: {id: $id}) { revision } }`
	launchDocument        = `mutation ($name: String!) { launchInstance(input: {name: $name, image: "web",
		cpuLimit: 100, memLimitMb: 64, command: ["httpd", "-f", "-p", "8080"]}) { instance { id } } }`
	pidDocument = `{ instance(id: "host0") { pid } }`
)

// musterCatalog calls muster by HTTP, and watches by WebSocket. Its services have entries in the discovery feed. They
// are external, unless it has launched instances.
type musterCatalog struct {
	server       *muster
	caller       *musterConnection
	hasInstances bool
}

func newMusterCatalog(server *muster) *musterCatalog {
	overHTTP := *server
	overHTTP.overHTTP = true
	return &musterCatalog{server: server, caller: must(overHTTP.connect()).(*musterConnection)}
}

func (c *musterCatalog) launchInstances() {
	for n := range checkedInstances {
		execute("./muster instance launch --name host%d --image web %s --wait -- %s", n, limits, program)
	}
	c.hasInstances = true
}

func (c *musterCatalog) terminateInstances() {
	for n := range checkedInstances {
		execute("./muster instance terminate host%d --wait", n)
	}
	c.hasInstances = false
}

// register registers a service. instance is the number of its instance, if there are any.
func (c *musterCatalog) register(name string, instance, port int, check string) {
	place := `"address":"127.0.0.1"`
	if c.hasInstances {
		place = fmt.Sprintf(`"instanceId":"host%d"`, instance)
	}
	must(c.caller.call(registerServiceDocument, fmt.Sprintf(`{"input":{"name":%q,%s,"port":%d,"checks":[%s],`+
		`"registerWhenStable":[{"cluster":"bench","protocol":"http"}]}}`, name, place, port, check)))
}

func (c *musterCatalog) registerTTL(service int) {
	c.register(fmt.Sprint("api", service), service%checkedInstances, 10_000+service,
		`{"name":"alive","kind":"TTL","interval":"1h"}`)
}

func (c *musterCatalog) report(service int, ok bool) {
	status := map[bool]string{true: "OK", false: "CRITICAL"}[ok]
	must(c.caller.call(reportCheckDocument, fmt.Sprintf(`{"id":"api%d","status":%q}`, service, status)))
}

// watch calls each with the later events of health.
func (c *musterCatalog) watch(each func(event []byte)) (stop func()) {
	watcher := must(c.server.connect()).(*musterConnection)
	watcher.follow(fmt.Sprintf(healthDocument, "initial: false"), "{}", each)
	return watcher.close
}

func (c *musterCatalog) watchFailures(_ int, failed func()) (stop func()) {
	return c.watch(func(event []byte) {
		if valueOf(event, "kind") == "SERVICE" && valueOf(event, "severity") == "CRITICAL" {
			failed()
		}
	})
}

// watchObject returns the function that waits until a field of an event about an object has a value.
func (c *musterCatalog) watchObject(name string) (await func(field, value string), stop func()) {
	events := make(chan []byte, 100)
	stop = c.watch(func(event []byte) {
		if valueOf(event, "name") == name {
			events <- event
		}
	})
	return func(field, value string) {
		for valueOf(receive(events, "the watcher of "+name), field) != value {
		}
	}, stop
}

// listen opens its port in the network namespace of the first instance, if there is one.
func (c *musterCatalog) listen() net.Listener {
	if !c.hasInstances {
		return must(net.Listen("tcp", loopback(0)))
	}
	pid := regexp.MustCompile(`\d+`).Find(must(c.caller.call(pidDocument, "{}")))
	return listenInNamespaceOf(string(pid))
}

func (c *musterCatalog) registerHTTP(name string, port int) (await func(ok bool), remove func()) {
	awaitEvent, stop := c.watchObject(name)
	await = func(ok bool) { awaitEvent("severity", map[bool]string{true: "OK", false: "CRITICAL"}[ok]) }
	c.register(name, 0, port, `{"name":"page","kind":"HTTP","interval":"1s"}`)
	return await, func() {
		must(c.caller.call(removeServiceDocument, fmt.Sprintf(`{"id":%q}`, name)))
		awaitEvent("status", "REMOVED")
		stop()
	}
}

// measureLaunches records the time from the mutation until a subscriber sees RUNNING.
func (c *musterCatalog) measureLaunches(results *table, dev process) {
	for n := range watchedLaunches {
		name := fmt.Sprint("watched", n)
		await, stop := c.watchObject(name)
		before, began := dev.quiet(), time.Now()
		must(c.caller.call(launchDocument, fmt.Sprintf(`{"name":%q}`, name)))
		await("status", "RUNNING")
		took := time.Since(began)
		results.add("launch, until a subscriber sees RUNNING", "muster, in instances", "%.2f ms of CPU, done in %.1f ms",
			milliseconds(dev.quiet()-before), milliseconds(took))
		stop()
		execute("./muster instance terminate %s --wait", name)
	}
}
