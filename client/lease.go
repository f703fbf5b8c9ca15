package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
)

const (
	defaultLeaseTTL         = 30 * time.Second
	defaultLeaseRemoveAfter = 10 * time.Minute
	leaseRetryPause         = time.Second
	leaseCallTimeout        = 10 * time.Second
)

// Lease describes an external service that its program renews by reporting to a TTL check, and that the server removes
// if the reports stop. HoldLease calls its functions from one goroutine.
type Lease struct {
	// Input returns the present settings of the service. It is called before each report, and a changed result is
	// registered. Without a TTL check, the service gets one of 30 s named alive, and by default a RemoveAfter of 10 min.
	Input func() model.RegisterServiceInput
	// Check returns why the program cannot serve, which makes the first TTL check CRITICAL. Default: it always can.
	Check func(context.Context) error
	// OnError is called for each failed request that HoldLease retries. Default: no call.
	OnError func(error)
	// RetryRefusedKey makes HoldLease also retry after FORBIDDEN and UNAUTHENTICATED. Set it in a program that has to
	// keep serving while its key is refused, as by a new server that is not restored yet. Default: HoldLease returns.
	RetryRefusedKey bool
}

// HoldLease registers a service and reports its health until ctx ends: at once, and then at every third of its TTL.
// It outlasts restarts of the server, and registers the service again if that was removed.
//
// When ctx ends, it removes the service and returns the error of that removal. The service stays if its last check has
// failed, so that its alert continues, or if an operator has set a maintenance. HoldLease returns early only for
// INVALID, FORBIDDEN and UNAUTHENTICATED; with Lease.RetryRefusedKey, only for INVALID.
//
// Two processes that register the same name, address and port share one service, as an old and a new process do during
// a restart without downtime. The first one to exit removes the service, until the other's next report restores it.
func (c *Client) HoldLease(ctx context.Context, lease Lease) error {
	if lease.Input == nil {
		return model.InvalidField("input", "it is missing; return the settings of the service from Lease.Input")
	}
	holder := &leaseHolder{Lease: lease, api: c}
	for ctx.Err() == nil {
		input, ttl := completeLease(lease.Input())
		next := time.After(ttl.Interval / 3)
		err := holder.renew(ctx, input, ttl)
		switch {
		case err == nil, ctx.Err() != nil:
		case lease.isEndedBy(err):
			return err
		default:
			if lease.OnError != nil {
				lease.OnError(err)
			}
			next = time.After(min(leaseRetryPause, ttl.Interval/3))
		}
		select {
		case <-ctx.Done():
		case <-next:
		}
	}
	return holder.release(context.WithoutCancel(ctx))
}

// isEndedBy reports whether HoldLease returns an error instead of trying again.
func (l Lease) isEndedBy(err error) bool {
	code := model.CodeOf(err)
	if code == model.Forbidden || code == model.Unauthenticated {
		return !l.RetryRefusedKey
	}
	return code == model.Invalid
}

// completeLease returns the input of a registration, and the check that gets the reports.
func completeLease(input model.RegisterServiceInput) (model.RegisterServiceInput, model.Check) {
	input.Replace, input.IfMissing, input.RequestID = true, false, ""
	for _, check := range input.Checks {
		if check.Kind == model.TTLCheck {
			return input, check.WithDefaults()
		}
	}
	ttl := model.Check{Name: "alive", Kind: model.TTLCheck, Interval: defaultLeaseTTL}
	input.Checks = append(slices.Clone(input.Checks), ttl)
	input.RemoveAfter = cmp.Or(input.RemoveAfter, defaultLeaseRemoveAfter)
	return input, ttl
}

type leaseHolder struct {
	Lease
	api        *Client
	registered []byte                 // the input as JSON, because the caller may reuse its maps
	report     model.ReportCheckInput // the latest; without a service before the first registration
}

func (h *leaseHolder) renew(ctx context.Context, input model.RegisterServiceInput, ttl model.Check) error {
	failure := h.runCheck(ctx, ttl.Interval/2)
	if ctx.Err() != nil { // a check that the shutdown has interrupted has not failed
		return ctx.Err()
	}
	h.report.Check, h.report.Status, h.report.Output = ttl.Name, model.CheckOK, ""
	if failure != nil {
		h.report.Status, h.report.Output = model.CheckCritical, model.Printable(failure.Error(), model.MaxOutputBytes)
	}
	// A cancelled registration could leave a service whose id is unknown.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaseCallTimeout)
	defer cancel()
	encoded, err := json.Marshal(input)
	if err != nil {
		return err
	}
	if bytes.Equal(encoded, h.registered) {
		if _, err := h.api.ReportCheck(ctx, h.report); model.CodeOf(err) != model.NotFound {
			return err
		}
		h.report.ServiceID = ""
	}
	h.registered = nil
	if err := h.register(ctx, input); err != nil {
		return err
	}
	h.registered = encoded
	_, err = h.api.ReportCheck(ctx, h.report)
	return err
}

func (h *leaseHolder) runCheck(ctx context.Context, timeout time.Duration) error {
	if h.Check == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return h.Check(ctx)
}

// register also removes the previous service, if a new name, address or port has made another one.
func (h *leaseHolder) register(ctx context.Context, input model.RegisterServiceInput) error {
	service, err := h.api.RegisterService(ctx, input)
	if err != nil {
		return err
	}
	previous := h.report.ServiceID
	h.report.ServiceID = service.ID
	if previous != "" && previous != service.ID {
		_, _ = h.api.RemoveService(ctx, previous) // otherwise its TTL expires
	}
	return nil
}

func (h *leaseHolder) release(ctx context.Context) error {
	if h.report.ServiceID == "" || h.report.Status != model.CheckOK {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaseCallTimeout)
	defer cancel()
	service, err := h.api.ReportCheck(ctx, h.report) // a REGISTRAR has no query for the maintenance
	if err == nil && (service.Maintenance == nil || service.Maintenance.ByRegistrar) {
		_, err = h.api.RemoveService(ctx, service.ID)
	}
	if model.CodeOf(err) == model.NotFound {
		return nil
	}
	return err
}
