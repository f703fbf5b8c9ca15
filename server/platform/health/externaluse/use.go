package externaluse

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// Use is a feed name or an address of external services in the variables of an app.
type Use struct {
	// Target is the whole feed name, or the address with its port. If only a stored value has those, it is the id of the
	// first service.
	Target string
	// Label is the subject for a sentence, such as "the external service db". Every key that sees the app may read it,
	// and the change log may have it.
	Label string
	// IsDown reports that none of its services is healthy, and that this is more than silence.
	IsDown bool
	// IsSilent reports that none is healthy, but the app may still reach one that does not answer the server.
	IsSilent bool
	// NoticedAt is when the last of its services turned unhealthy. It is only set with IsDown or IsSilent.
	NoticedAt time.Time
	// TimeToNotice is the longest time that the checks of its services need to find a failure.
	TimeToNotice time.Duration

	feedName    string // SERVICE.CLUSTER; empty for an address
	services    []*model.Service
	isConcealed bool
}

// proofTime is the time for which an app has to serve its visitors while a service is silent, to show that it still
// reaches the service. An ingress needs that long to notice that pages fail.
const proofTime = time.Minute

// conceal removes all from Target and Label that could be a part of a stored value.
func (u *Use) conceal() {
	u.isConcealed = true
	u.Target = string(u.services[0].ID)
	u.Label = "an external service (" + u.Target + ")"
}

// IsConcealed reports whether only a stored value names the use.
func (u Use) IsConcealed() bool { return u.isConcealed }

// LabelFor is Label, with the name of a concealed service if the view may see that service. The name may be a part of a
// stored value, so the result must not be stored.
func (u Use) LabelFor(v state.View) string {
	if u.isConcealed && v.SeesService(u.services[0]) {
		return "the external service " + u.services[0].Name
	}
	return u.Label
}

// Services returns the services of the use, including an expired lease whose name is down. There is at least one.
// The caller may not be allowed to see them.
func (u Use) Services() []*model.Service { return u.services }

// IsOut reports whether an app has to do without the use. servedAt is when the app last served its visitors well. A
// silent service counts until the app has done so during the silence, which shows that only the server is cut off.
func (u Use) IsOut(servedAt time.Time) bool {
	hasServedWithout := !servedAt.Before(u.NoticedAt.Add(proofTime))
	return u.IsDown || (u.IsSilent && !hasServedWithout)
}

// Excuses reports whether the use IsOut, and errors that were first seen at a time did not clearly begin earlier. The
// zero time stands for errors that have not been seen yet.
func (u Use) Excuses(errorsSince, servedAt time.Time) bool {
	beganEarlier := !errorsSince.IsZero() && errorsSince.Before(u.NoticedAt.Add(-u.TimeToNotice))
	return u.IsOut(servedAt) && !beganEarlier
}

// IsReachedAt reports whether a domain name, or an IP address with its port, leads to a service of the use.
func (u Use) IsReachedAt(address string) bool {
	for _, tried := range parseMentions(address) {
		if u.feedName != "" && directory.FeedNameIn(tried.host) == u.feedName {
			return true
		}
		isThere := func(service *model.Service) bool {
			hasPort := tried.port == 0 || service.Port == 0 || tried.port == service.Port
			return hasPort && tried.host == canonicalHost(service.Address())
		}
		if slices.ContainsFunc(u.services, isThere) {
			return true
		}
	}
	return false
}

func (u *Use) judge(v state.View) {
	for _, service := range u.services {
		u.TimeToNotice = max(u.TimeToNotice, feedname.TimeToNotice(service.Checks))
	}
	if u.isServedWithout(v, nil) {
		return
	}
	u.IsSilent = slices.ContainsFunc(u.services, func(service *model.Service) bool {
		return !service.Gone() && feedname.MayStillServe(service)
	})
	u.IsDown = !u.IsSilent
	for _, service := range u.services {
		if since := unhealthySince(service); since.After(u.NoticedAt) {
			u.NoticedAt = since
		}
	}
}

func (u Use) reliesOn(v state.View, service *model.Service) bool {
	isIt := func(member *model.Service) bool { return member.ID == service.ID }
	return slices.ContainsFunc(u.services, isIt) && !u.isServedWithout(v, service)
}

// isServedWithout reports whether the app gets a working service other than one, which may be nil.
func (u Use) isServedWithout(v state.View, leaving *model.Service) bool {
	names := map[state.EntryName]bool{}
	members := map[string]bool{}
	for _, service := range u.services {
		isLeaving := leaving != nil && service.ID == leaving.ID
		if !isLeaving && u.works(service) {
			return true
		}
		members[string(service.ID)] = true
		for _, spec := range service.RegisterWhenStable {
			if feedNameOf(service, spec) == u.feedName && !feedname.IsDisplaced(v, service) {
				names[state.NameOfSpec(service, spec)] = true
			}
		}
	}
	// A manual or a foreign entry, or a service in an instance, serves the name too.
	isOfMember := func(owner string) bool { return members[owner] }
	for name := range names {
		for entry := range state.FreshEntries(v, name) {
			if !slices.ContainsFunc(entry.Owners, isOfMember) {
				return true
			}
		}
	}
	return false
}

// works reports whether a service gets the app's connections. A warning or a maintenance takes it out of the feed, but
// leaves it at its address.
func (u Use) works(service *model.Service) bool {
	if service.Gone() {
		return false
	}
	if u.feedName == "" {
		return service.Health != model.HealthBad
	}
	return service.Health == model.HealthOK && service.Maintenance == nil
}

// unhealthySince returns the earliest time since which a check of a service has not passed, or it is in maintenance.
func unhealthySince(service *model.Service) time.Time {
	var times []time.Time
	if service.Maintenance != nil {
		times = append(times, service.Maintenance.CoveredSince())
	}
	for _, result := range service.CheckResults {
		if result.Status != model.CheckOK && result.Since != nil {
			times = append(times, *result.Since)
		}
	}
	if len(times) == 0 {
		return service.CreatedAt
	}
	return slices.MinFunc(times, time.Time.Compare)
}
