package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/render"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/nameserver"
	"github.com/muster-cloud/muster/model"
)

var backendAddress = regexp.MustCompile(`198\.51\.100\.\d`)

// verifyNames compares what each reader lists, the problems and the uptime with the facts of the backends.
func (w *namesWorld) verifyNames() {
	nginx, haproxy := w.render("nginx", true), w.render("haproxy", false)
	for _, member := range w.members("web", func(member *backend) bool { return member.isWithdrawn }) {
		if slices.Contains(backendAddress.FindAllString(haproxy, -1), member.address) {
			w.fault("seed %d: haproxy keeps %s, which its owner has withdrawn", w.seed, member.address)
		}
	}
	for _, name := range []string{"web", "api"} {
		working := w.members(name, (*backend).works)
		allowed := working
		if len(working) == 0 {
			allowed = w.members(name, func(member *backend) bool { return member.isSilent && !member.isSuperseded })
		}
		readers := w.lookUp(name)
		_, upstream, _ := strings.Cut(nginx, "upstream "+name)
		readers["nginx"], _, _ = strings.Cut(upstream, "}")
		if name == "web" && len(working) > 0 { // without --allow-empty, an empty name keeps its last servers
			readers["haproxy"] = haproxy
		}
		for reader, text := range readers {
			listed := backendAddress.FindAllString(text, -1)
			isWrong := func(address string) bool { return !slices.Contains(addressesOf(allowed), address) }
			isWronglyEmpty := len(listed) == 0 && len(working) > 0
			if isWronglyEmpty || slices.ContainsFunc(listed, isWrong) {
				w.fault("seed %d: %s lists %v for %s, want some of %v", w.seed, reader, listed, name, addressesOf(allowed))
			}
		}
		if w.isDown[name] {
			w.verifyOutage(name)
		}
	}
}

func (w *namesWorld) entriesOf(name string) []*model.Entry {
	found, err := w.server().Discovery.Registrations(model.RegistrationFilter{Service: name}, false)
	must(err)
	return found.Entries
}

// lookUp returns the answers of the API and of DNS, by reader.
func (w *namesWorld) lookUp(name string) map[string]string {
	entries, answers := w.entriesOf(name), map[string]string{"the API": ""}
	for _, entry := range entries {
		answers["the API"] += entry.Address + " "
	}
	sent := w.server().sentDirectory()
	for _, kind := range []uint16{dns.TypeA, dns.TypeSRV} {
		query := new(dns.Msg).SetQuestion(name+".main.feed.internal.", kind)
		answers["the server's "+dns.TypeToString[kind]] = nameserver.ReplyWithEntries(query, entries).String()
		reply := nameserver.AnswerFeed(sent, &directory.Member{Project: model.DefaultProject}, query)
		if reply != nil || slices.ContainsFunc(w.members(name, (*backend).works), (*backend).isHost) {
			answers["an instance's "+dns.TypeToString[kind]] = fmt.Sprint(reply)
		}
	}
	return answers
}

func (w *namesWorld) verifyFilledFor(span time.Duration) {
	for range span / time.Second {
		for _, name := range []string{"web", "api"} {
			if len(w.entriesOf(name)) == 0 {
				w.fault("seed %d: %s is empty, although its hosts are only cut off", w.seed, name)
				return
			}
		}
		pass(time.Second)
	}
}

func (w *namesWorld) verifyOutage(name string) {
	reportsIt := func(problem *model.Problem) bool {
		isOfName := problem.Subject == name || (name == "api" && problem.Subject == "inner")
		return isOfName && problem.Severity == model.SeverityCritical
	}
	if !slices.ContainsFunc(w.server().Insight.Problems(w.ctx, 0), reportsIt) {
		w.fault("seed %d: %s is down without a problem", w.seed, name)
	}
	before := w.timeUp(name)
	pass(5 * time.Second)
	if after := w.timeUp(name); after > before {
		w.fault("seed %d: %s is down, and its up time has grown from %s to %s", w.seed, name, before, after)
	}
}

func (w *namesWorld) timeUp(name string) time.Duration {
	for _, group := range w.server().Insight.AllServiceGroups(w.ctx) {
		if uptime, _ := group.ReadUptime(w.ctx, 2); group.Name == name && uptime != nil {
			return uptime.Up
		}
	}
	return 0
}

// render runs a shipped template, and returns its file.
func (w *namesWorld) render(template string, allowEmpty bool) string {
	content, err := render.ReadTemplate("../../../examples/templates/" + template + ".tmpl")
	must(err)
	target := render.Target{Output: filepath.Join(w.root, template), Content: content, AllowEmpty: allowEmpty}
	options := render.Options{Log: slog.New(slog.DiscardHandler)}
	renderer, err := render.New(renderSource{world: w}, []render.Target{target}, options)
	must(err)
	err = renderer.Once(w.ctx)
	if failure, ok := errors.AsType[*render.Error](err); !ok || failure.Kind != render.Refused {
		must(err)
	}
	text, err := os.ReadFile(target.Output)
	must(err)
	return string(text)
}

// renderSource answers lookups. It cannot be watched.
type renderSource struct {
	render.Source
	world *namesWorld
}

func (s renderSource) Registrations(context.Context, model.RegistrationFilter, bool) (*client.Entries, error) {
	found := &client.Entries{Complete: true}
	for _, entry := range s.world.entriesOf("") {
		sent := &client.Entry{Key: entry.Key, Own: entry.Own, Owners: entry.Owners}
		sent.Cluster, sent.Protocol, sent.Service = entry.Cluster, entry.Protocol, entry.Service
		sent.Address, sent.Port, sent.Priority, sent.Status = entry.Address, entry.Port, entry.Priority, entry.Status
		found.Entries = append(found.Entries, sent)
	}
	return found, nil
}

func (s renderSource) ServerInfo(context.Context) (*client.ServerInfo, error) {
	info := s.world.server().Insight.ServerInfo()
	return &client.ServerInfo{Epoch: info.Epoch, Revision: info.Revision}, nil
}

func (s renderSource) RetiredServices(_ context.Context, ids []string) ([]string, error) {
	return s.world.server().Discovery.RetiredServices(ids), nil
}
