package host

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// patience limits the wait for a certificate. The server continues afterwards.
const patience = 90 * time.Second

// Await returns the hosts of an app when none is PENDING, or else as they were last seen.
func Await(ctx context.Context, api *client.Client, app model.AppID) []model.Host {
	return await(ctx, app, api.AppHosts)
}

// AwaitOfInstance is Await for an instance.
func AwaitOfInstance(ctx context.Context, api *client.Client, id model.InstanceID) []model.Host {
	return await(ctx, id, api.InstanceHosts)
}

func await[ID any](
	ctx context.Context, owner ID, read func(context.Context, ID) ([]model.Host, error),
) (hosts []model.Host) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		seen, err := read(ctx, owner)
		if err != nil {
			return hosts
		}
		hosts = seen
		if !slices.ContainsFunc(hosts, func(h model.Host) bool { return h.Status == model.HostPending }) {
			return hosts
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// DeferredWarnings returns those warnings of a deployment which say that the change of a domain waits for its rollouts.
func DeferredWarnings(all []model.Warning) []model.Warning {
	return slices.DeleteFunc(slices.Clone(all), func(w model.Warning) bool { return w.Code != model.WarnHostDeferred })
}

// Describe returns the link of a host, with the reason if it does not work yet or not on all nodes.
func Describe(h model.Host) string {
	switch {
	case h.Status == model.HostReady && h.StatusReason == "":
		return h.URL
	case h.Status == model.HostPending:
		return fmt.Sprintf("%s (%s)", h.URL, output.OneLine(h.StatusReason))
	}
	return fmt.Sprintf("%s (%s; see muster why %[1]s)", h.URL, output.OneLine(h.StatusReason))
}

// formatSettings returns the settings that differ from their defaults.
func formatSettings(h model.Host) string {
	var parts []string
	add := func(applies bool, text string) {
		if applies {
			parts = append(parts, text)
		}
	}
	add(h.Port != 0, fmt.Sprint("port=", h.Port))
	add(h.Protocol != model.HostHTTP, "protocol="+strings.ToLower(string(h.Protocol)))
	add(h.StripPath, "strip-path")
	add(h.RedirectTo != "", "redirect-to="+h.RedirectTo)
	add(h.AllowHTTP, "allow-http")
	add(len(h.AllowFrom) > 0, "allow-from="+strings.Join(h.AllowFrom, " "))
	add(len(h.Users) > 0, "logins="+strings.Join(h.Users, " "))
	add(h.Public, "public")
	add(len(h.Headers) > 0, output.FormatCount(len(h.Headers), "header"))
	add(len(h.Redirects) > 0, output.FormatCount(len(h.Redirects), "redirect"))
	add(h.RateLimit != "", "rate-limit="+h.RateLimit)
	add(h.RateLimit != "" && h.RateBurst != 0, fmt.Sprint("rate-burst=", h.RateBurst))
	add(h.ForwardAuth != "", "forward-auth="+h.ForwardAuth)
	add(h.Sticky, "sticky")
	add(h.NoCompression, "no-compression")
	add(h.RequestGrace > 0, "request-grace="+output.FormatDuration(h.RequestGrace))
	add(len(h.Waived) > 0, "waive="+strings.Join(h.Waived, " "))
	return strings.Join(parts, ",")
}

// FormatRequests returns the recent requests of an app as one line.
func FormatRequests(s model.RequestStats) string {
	if s.Count == 0 {
		return "none in 5m"
	}
	return fmt.Sprintf("%d in 5m, %d with 4xx, %d with 5xx; median %.1f ms, 99%% within %.1f ms",
		s.Count, s.ClientErrors, s.ServerErrors, s.MedianMs, s.P99Ms)
}
