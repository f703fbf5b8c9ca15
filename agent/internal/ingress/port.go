package ingress

import (
	"errors"
	"fmt"
	"slices"
	"syscall"

	"github.com/muster-cloud/muster/model"
)

// openPorts gives the ingress the sockets that it lacks, and adds the failures to a status.
func (c *Client) openPorts(s Settings, open []endpoint, status *Status) {
	for _, at := range s.endpoints() {
		if slices.Contains(open, at) {
			continue
		}
		l, err := at.listen()
		if err == nil {
			err = errors.Join(c.process.Call(request{Listen: &at}, &response{}, l), l.Close())
		}
		if err == nil {
			continue
		}
		condition := describeClosedPort(at, err)
		status.Conditions = append(status.Conditions, condition)
		if at.Secure {
			status.Problem = condition.Message
		}
	}
}

func describeClosedPort(at endpoint, err error) model.NodeConditionInput {
	c := model.NodeConditionInput{Code: model.IngressFailed, Notice: true}
	if !errors.Is(err, syscall.EADDRINUSE) {
		c.Message = "the ingress cannot open its port; check --ingress-address: " + model.Printable(err.Error(), 300)
		return c
	}
	flag := "--http-port"
	if at.Secure {
		flag = "--https-port"
	}
	c.Code = model.IngressPortInUse
	c.Message = fmt.Sprintf("another program uses port %d, which the ingress needs: stop that program, "+
		"or start the agent with another %s or with --ingress=false", at.Port, flag)
	c.Fix = fmt.Sprintf("ss -ltnp sport = :%d", at.Port)
	return c
}

// ChoosePorts returns the settings with the ports that the ingress has had, or else with free ones: their own, 8880 and
// 8443, or a pair above these.
func (c *Client) ChoosePorts(s Settings) Settings {
	if stored, ok := readState(c.host.Dir); ok {
		s.HTTPPort, s.HTTPSPort = stored.Settings.HTTPPort, stored.Settings.HTTPSPort
		return s
	}
	isTaken := func(at endpoint) bool {
		l, err := at.listen()
		if err == nil {
			_ = l.Close()
		}
		return errors.Is(err, syscall.EADDRINUSE)
	}
	for i := 0; i < 20 && slices.ContainsFunc(s.endpoints(), isTaken); i++ {
		s.HTTPPort, s.HTTPSPort = 8880+i, 8443+i
	}
	return s
}
