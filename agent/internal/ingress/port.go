package ingress

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/muster-cloud/muster/model"
)

// openPorts gives the ingress the sockets that it lacks, and adds the failures to a status.
func (c *Client) openPorts(s Settings, open []endpoint, status *Status) {
	for _, at := range s.endpoints() {
		if slices.Contains(open, at) {
			continue
		}
		err := c.openPort(at)
		if err == nil {
			continue
		}
		condition := describeClosedPort(c.host.Dir, at, err)
		status.Conditions = append(status.Conditions, condition)
		if at.Secure {
			status.Problem = condition.Message
		}
	}
}

func (c *Client) openPort(at endpoint) error {
	if err := c.foreign.check(c.host.Dir, at); err != nil {
		return err
	}
	l, err := at.listen()
	if err != nil {
		return err
	}
	return errors.Join(c.process.Call(request{Listen: &at}, &response{}, l), l.Close())
}

func describeClosedPort(dir string, at endpoint, err error) model.NodeConditionInput {
	c := model.NodeConditionInput{Code: model.IngressFailed, Notice: true}
	if errors.Is(err, errReserved) {
		c.Code = model.IngressPortInUse
		c.Message = fmt.Sprintf("another program had port %d and may be restarting; the ingress takes the port when "+
			"it has been free for %.0f minutes, or after this command", at.Port, foreignRest.Minutes())
		// It covers both ports, because views show one condition of a code. A port that is in use is marked again.
		// With sudo, the user's shell could not expand a pattern in this directory.
		c.Fix = "find '" + strings.ReplaceAll(dir, "'", `'\''`) + "' -name '" + foreignMarkPrefix + "*' -delete"
		return c
	}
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
