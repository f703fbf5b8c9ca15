package describe

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// PrintHosts prints a table of hosts.
func PrintHosts(cli *kit.CLI, w io.Writer, hosts HostList) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2, 3, 4}}
	t.AddRow("HOST", "APP", "STATUS", "CERTIFICATE", "SETTINGS", "REASON")
	for _, h := range hosts {
		source := cmp.Or(h.Certificate, &model.HostCertificate{}).Source
		t.AddRow(h.URL, cmp.Or(h.AppName, "(console)"), cmp.Or(h.State, string(h.Status)), string(source),
			formatSettings(h), cmp.Or(h.StateReason, h.StatusReason))
		t.ShowSeverity(h.Severity, 2)
	}
	t.Print(w)
}

// HostList is a list of hosts in the result of a command.
type HostList []model.Host

// MarshalJSON writes durations as text, as the API does.
func (l HostList) MarshalJSON() ([]byte, error) {
	type shown struct {
		model.Host
		RequestGrace string `json:"requestGrace,omitempty"`
	}
	all := make([]shown, len(l))
	for k, h := range l {
		all[k].Host = h
		if h.RequestGrace != 0 {
			all[k].RequestGrace = h.RequestGrace.String()
		}
	}
	var text bytes.Buffer
	err := output.WriteJSON(&text, all)
	return text.Bytes(), err
}

// HostLink returns the link of a host, with the reason if it does not work yet or not on all nodes.
func HostLink(h model.Host) string {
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

// Requests returns the recent requests of an app as one line.
func Requests(s model.RequestStats) string {
	if s.Count == 0 {
		return "none in 5m"
	}
	return fmt.Sprintf("%d in 5m, %d with 4xx, %d with 5xx; median %.1f ms, 99%% within %.1f ms",
		s.Count, s.ClientErrors, s.ServerErrors, s.MedianMs, s.P99Ms)
}
