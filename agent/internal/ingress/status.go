package ingress

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/agent/internal/proxy"
	"github.com/muster-cloud/muster/internal/applog"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
)

// Status describes the ingress, and its requests since the previous Status.
type Status struct {
	HasHosts    bool
	Table       *routing.Table // in use; nil: the ingress does not run although it should
	Problem     string         // why it does not listen for HTTPS
	Unreachable []string       // replicas, as ADDRESS:PORT
	Outages     []model.HostOutageInput
	Conditions  []model.NodeConditionInput
	Requests    []model.RequestCountInput
}

// setFailure sets the condition, and returns its message.
func (s *Status) setFailure(what string, cause error) string {
	message := what + ": " + model.Printable(cause.Error(), 300)
	s.Conditions = []model.NodeConditionInput{{Code: model.IngressFailed, Message: message, Notice: true}}
	return message
}

// storeRecords appends to the access logs, and returns the counts.
func (c *Client) storeRecords(records []*proxy.Record) (counts []model.RequestCountInput) {
	for _, r := range records {
		c.pages.add(r.App, r.Pages)
		if r.Unlogged > 0 {
			r.Log = fmt.Appendf(r.Log, "%d more requests were not logged: the buffer was full\n", r.Unlogged)
		}
		log := c.host.Logs.NewWriter(applog.Source{Key: r.LogKey, Replica: "ingress"}, model.Stdout)
		_, _ = log.Write(r.Log) // a full disk has its own condition
		c.linkAccessLog(r)
		counts = append(counts, model.RequestCountInput{
			App:       model.AppID(r.App),
			Statuses:  r.Statuses[:],
			Latencies: r.Latencies,
			Seconds:   r.Seconds,
		})
	}
	return counts
}

// linkAccessLog gives an access log its stable path. After a failure, the next request tries again.
func (c *Client) linkAccessLog(r *proxy.Record) {
	c.mu.Lock()
	app := c.names.App(r.App)
	c.mu.Unlock()
	// While a domain moves to another app, the previous one may serve requests that are in the new one's log.
	if app != nil && strings.HasPrefix(r.LogKey, app.ID+"-") {
		_ = c.host.Logs.Link("access/"+cmp.Or(app.Project, model.DefaultProject)+"/"+app.Name, r.LogKey)
	}
}

func outageInputs(all []routing.Outage) (inputs []model.HostOutageInput) {
	for _, o := range all[:min(len(all), routing.MaxOutages)] {
		inputs = append(inputs, model.HostOutageInput{
			Host:    o.Host,
			App:     model.AppID(o.App),
			Cause:   string(o.Cause),
			Replica: o.Replica,
			Partial: o.Partial,
			Paths:   o.Paths,
			Status:  o.Status,
			Since:   o.Since,
		})
	}
	return inputs
}
