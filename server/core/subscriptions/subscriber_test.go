package subscriptions_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// subscription is a filter of one of the four types, and the caller who uses it.
type subscription struct {
	server *fixture.Server
	caller context.Context
	filter any
}

func (s subscription) isOfHealth() bool {
	_, isOfHealth := s.filter.(*model.HealthFilter)
	return isOfHealth
}

func (s subscription) isOfHealthWithoutAll() bool {
	filter, isOfHealth := s.filter.(*model.HealthFilter)
	return isOfHealth && !filter.All
}

// open calls the method of the server that takes the type of the filter.
func (s subscription) open(ctx context.Context) (<-chan *model.Event, error) {
	switch filter := s.filter.(type) {
	case *model.NodeFilter:
		return s.server.Subscriptions.WatchNodes(ctx, filter, watch.Request{})
	case *model.InstanceFilter:
		return s.server.Subscriptions.WatchInstances(ctx, filter, watch.Request{})
	case *model.ServiceFilter:
		return s.server.Subscriptions.WatchServices(ctx, filter, watch.Request{})
	case *model.HealthFilter:
		return s.server.Subscriptions.WatchHealth(ctx, filter, watch.Request{})
	}
	return nil, fmt.Errorf("%T is no filter", s.filter)
}

// spec executes the subscription as the transport does for a group of subscribers.
func (s subscription) spec() (watch.Spec, error) {
	stream := watch.NewStream()
	_, err := s.open(watch.WithStream(s.caller, stream))
	spec, _ := stream.Spec()
	return spec, err
}

// startScan returns a scan that evaluates every change.
func (s subscription) startScan() (*watch.Scan, error) {
	spec, err := s.spec()
	if err != nil {
		return nil, err
	}
	return s.server.ChangeHub.Scan(spec), nil
}

// query runs the query with the same filter, and returns a description of each object, by id.
func (s subscription) query() (map[string]string, error) {
	objects, seen, page := map[string]string{}, s.server.Seen(s.caller), model.PageInput{First: new(100)}
	switch filter := s.filter.(type) {
	case *model.NodeFilter:
		nodes, err := seen.Nodes(filter, page)
		if err != nil {
			return nil, err
		}
		for _, edge := range nodes.Edges {
			objects[string(edge.Node.UID)] = string(edge.Node.Status)
		}
	case *model.InstanceFilter:
		instances, err := seen.Instances(filter, page)
		if err != nil {
			return nil, err
		}
		for _, edge := range instances.Edges {
			objects[string(edge.Node.ID)] = string(edge.Node.Status)
		}
	case *model.ServiceFilter:
		services, err := seen.Services(filter, page)
		if err != nil {
			return nil, err
		}
		for _, edge := range services.Edges {
			objects[string(edge.Node.ID)] = s.describeService(edge.Node)
		}
	}
	return objects, nil
}

// describeService resolves the fields of a service as the API does: in the present state.
func (s subscription) describeService(service *model.Service) string {
	description := fmt.Sprint(service.Status, " ", s.server.Services.ServiceHealth(service))
	if service.External != nil && service.External.NodeUID != "" {
		if node := s.server.Seen(s.caller).Node(string(service.External.NodeUID)); node != nil {
			description += " on " + string(node.ID)
		}
	}
	for _, entry := range s.server.Discovery.ServiceEntries(service) {
		description += fmt.Sprint(" ", entry.Key, entry.Owners, entry.Status)
	}
	return description
}

// subscriber is a client that applies the events of a subscription to its copy of the objects and the open problems.
type subscriber struct {
	subscription
	scan     *watch.Scan
	follower *watch.Follower
	listings int // how often it has had to list again
	cursor   *model.Cursor
	objects  map[string]string // a description of each object, by id
	reasons  map[string]string // in the last event of each node, instance and service
	problems map[string]*state.Problem
	history  map[string][]string // the events of each object, for the message of a failure
}

// newSubscriber returns a subscriber that has asked for the present state, but has not read it yet.
func newSubscriber(s subscription, scan *watch.Scan) (*subscriber, error) {
	follower, err := scan.Follow(s.caller, watch.Request{Initial: true})
	return &subscriber{
		subscription: s,
		scan:         scan,
		follower:     follower,
		objects:      map[string]string{},
		reasons:      map[string]string{},
		problems:     map[string]*state.Problem{},
		history:      map[string][]string{},
	}, err
}

// subscribe returns a subscriber that has read the present state, so that its next events are changes.
func subscribe(t *testing.T, s subscription) *subscriber {
	t.Helper()
	scan, err := s.startScan()
	fixture.NoError(t, err)
	client, err := newSubscriber(s, scan)
	fixture.NoError(t, err)
	client.catchUp(t)
	return client
}

// catchUp applies all events that are waiting, and returns them.
func (s *subscriber) catchUp(t *testing.T) []*model.Event { return s.read(t, math.MaxInt) }

// eventSummary has the fields of an event that most tests compare.
type eventSummary struct {
	ID        string
	Status    string // of a problem: its severity
	IsProblem bool   // ID is then the subject of the problem
	Left      bool
}

// newEvents catches up, and returns the events since the last reading.
func (s *subscriber) newEvents(t *testing.T) (events []eventSummary) {
	for _, event := range s.catchUp(t) {
		events = append(events, eventSummary{
			ID:        event.ObjectID,
			Status:    event.Status,
			IsProblem: event.Problem() != nil,
			Left:      event.Left,
		})
	}
	return events
}

// openProblemsOf catches up, and counts the subscriber's open problems of a node, an instance or a service.
func (s *subscriber) openProblemsOf(t *testing.T, subjectID string) (count int) {
	s.catchUp(t)
	for _, problem := range s.problems {
		if problem.SubjectID == subjectID {
			count++
		}
	}
	return count
}

// resume loses the connection, and continues after the last event.
func (s *subscriber) resume(t *testing.T, scan *watch.Scan) {
	follower, err := scan.Follow(s.caller, watch.Request{Since: s.cursor})
	fixture.NoError(t, err)
	s.scan, s.follower = scan, follower
}

// listAgain discards the copy and reads the present state, as a client does after COMPACTED. If the filter names an
// object that is gone by now, the server refuses that, and the subscriber stays at the point where it has ended.
func (s *subscriber) listAgain(t *testing.T) (isAccepted bool) {
	fresh, err := newSubscriber(s.subscription, s.scan)
	if namesNothingOrSeveral(err) {
		return false
	}
	fixture.NoError(t, err)
	fresh.listings = s.listings + 1
	fresh.catchUp(t)
	*s = *fresh
	return true
}

// read applies up to limit events, and returns them.
func (s *subscriber) read(t *testing.T, limit int) (events []*model.Event) {
	for len(events) < limit {
		item, err := s.follower.Next(time.Now())
		if errors.Is(err, watch.ErrBehind) {
			fixture.NoError(t, s.follower.Load(t.Context()))
			continue
		}
		if model.CodeOf(err) == model.Compacted {
			if s.listAgain(t) {
				continue
			}
			break
		}
		fixture.NoError(t, err)
		if item.Type == "" {
			break
		}
		event := item.Event(time.Now())
		s.cursor = event.Resume
		if event.Kind != "" {
			s.apply(event)
			events = append(events, event)
		}
	}
	return events
}

func (s *subscriber) apply(event *model.Event) {
	if event.Problem() != nil {
		problem := state.Problems.Changed(&model.Change{Kind: model.KindProblem, Stored: event.Stored})
		s.problems[problem.ID] = problem
		s.history[problem.ID] = append(s.history[problem.ID],
			fmt.Sprint(event.Revision, " ", problem.Status(), fixture.When(event.Derived(), " derived")))
		if problem.EndedAt != nil {
			delete(s.problems, problem.ID)
		}
		return
	}
	if event.Kind == model.KindCluster {
		return
	}
	id, description := event.ObjectID, s.describe(event)
	s.objects[id] = description
	if event.Node != nil || event.Instance != nil || event.Service != nil {
		s.reasons[id] = event.Reason
	}
	if event.Left {
		delete(s.objects, id)
	}
	flags := fixture.When(event.Derived(), " derived") + fixture.When(event.Left, " left")
	s.history[id] = append(s.history[id], fmt.Sprint(event.Revision, " ", description, flags, ": ", event.Reason))
}

func (s *subscriber) describe(event *model.Event) string {
	hasCurrentSeverity := event.Node != nil || event.Instance != nil || event.Service != nil
	switch {
	case s.isOfHealthWithoutAll() && event.Service != nil: // a new status alone causes no event
		return string(*s.server.Insight.EventSeverity(s.caller, event))
	case s.isOfHealth() && hasCurrentSeverity:
		return fmt.Sprint(event.Status, " ", *s.server.Insight.EventSeverity(s.caller, event))
	case event.Service != nil:
		return s.describeService(event.Service)
	}
	return event.Status
}
