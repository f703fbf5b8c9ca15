package agentcalls

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	// AnswerTime limits the time that an agent may take to answer. An agent that waits for new output answers earlier.
	AnswerTime = 20 * time.Second
	// logPause is the minimum pause after an answer without data.
	logPause = 100 * time.Millisecond
)

// readers counts the open log streams.
type readers struct {
	mu  sync.Mutex
	all int
	of  map[model.NodeUID]int
}

func (c *readers) enter(o *base.Options, uid model.NodeUID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit, most := "", 0
	switch {
	case c.all >= o.LogReaders:
		limit, most = "logReaders", o.LogReaders
	case c.of[uid] >= o.LogReadersPerNode:
		limit, most = "logReadersPerNode", o.LogReadersPerNode
	default:
		if c.of == nil {
			c.of = map[model.NodeUID]int{}
		}
		c.all++
		c.of[uid]++
		return nil
	}
	return base.LimitError(limit,
		"%d logs are being read, which is the limit %s: close some, or try again later", most, limit)
}

func (c *readers) leave(uid model.NodeUID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all--
	if c.of[uid]--; c.of[uid] == 0 {
		delete(c.of, uid)
	}
}

// InstanceLogs passes the console output of an instance to yield, piece by piece. Without Follow it ends at the present
// end of the log, with Follow when the instance is terminated. The last piece has End set. UNAVAILABLE: the node cannot
// be reached; continue later after the place of the last piece.
//
// The log of an ephemeral instance ends as soon as the server has the result of its command, and outlasts the instance
// for model.EphemeralLogTTL. If the node no longer has that log, the last piece has Incomplete set.
func (r *Area) InstanceLogs(
	ctx context.Context, in model.InstanceLogsInput, yield func(*model.LogPiece) error,
) error {
	after, err := in.Validate()
	if err != nil {
		return err
	}
	i, err := r.FindLatestInstance(state.ScopeOf(ctx), string(in.ID))
	if err != nil {
		return err
	}
	if i == nil || !mayHaveLog(i) {
		return model.Errorf(model.NotFound,
			"there is no instance %q, or it was terminated and its log deleted: see the list of instances", in.ID)
	}
	if after != nil && after.Generation > i.Generation {
		return model.InvalidField("after",
			"%s is a position in the log of a later start of %s than the last one, %d: omit it",
			after, i.ID, i.Generation)
	}
	in.ID = i.ID
	if i.Ephemeral && after == nil && in.Tail == nil {
		// From the first byte, so that Skipped counts what a short command has printed and the node has dropped.
		after = &model.LogPlace{Generation: i.Generation}
	}
	return r.readLog(ctx, &logReader{in: in, yield: yield}, after)
}

func mayHaveLog(i *model.Instance) bool { return i.Status != model.Terminated || i.Ephemeral }

// ServiceLogs does the same as InstanceLogs for the standard output and error of a service. With Follow it ends when
// the service is removed.
func (r *Area) ServiceLogs(
	ctx context.Context, id model.ServiceID, in model.InstanceLogsInput, yield func(*model.LogPiece) error,
) error {
	if err := model.CheckID("id", string(id)); err != nil {
		return err
	}
	s, err := r.FindService(state.ScopeOf(ctx), string(id))
	if err != nil {
		return err
	}
	if s == nil || s.Gone() {
		return model.Errorf(model.NotFound,
			"there is no service %q, or it was removed and its log deleted: see the list of services", id)
	}
	if err := base.RequireInstance(s, "read its log"); err != nil {
		return err
	}
	in.ID = s.InstanceID
	after, err := in.Validate()
	if err != nil {
		return err
	}
	return r.readLog(ctx, &logReader{in: in, service: s.ID, yield: yield}, after)
}

// readLog reads a log if the limits on open log streams permit it.
func (r *Area) readLog(ctx context.Context, l *logReader, after *model.LogPlace) error {
	i := r.View().AnyInstance(l.in.ID)
	if i == nil {
		return base.InstanceNotFound(l.in.ID)
	}
	if err := r.readers.enter(&r.Opts, i.NodeUID); err != nil {
		return err
	}
	defer r.readers.leave(i.NodeUID)
	l.r, l.place, l.stop = r, model.LogPlace{Generation: i.Generation, Offset: -1}, -1
	if after != nil {
		l.place = *after
	}
	return l.run(ctx)
}

// logReader is the state of one log stream.
type logReader struct {
	r       *Area
	in      model.InstanceLogsInput
	service model.ServiceID // empty: the instance's console
	yield   func(*model.LogPiece) error
	place   model.LogPlace // the next offset to read; below 0: begin at the tail
	stop    int64          // the offset at which a stream without Follow ends; below 0: not known yet
	partial bool           // the last answer contained only the beginning of a character
	missing bool           // output of earlier generations may be missing before the next piece
	isRead  bool           // the instance is ephemeral, and all output of its only run was read
}

// run reads until the log ends.
func (l *logReader) run(ctx context.Context) error {
	idle := int64(-1) // revision of the instance and service at which the log had no more data
	for {
		changed := l.r.Hub.Changed() // requested before reading the state, so that no change is missed
		i, revision := l.source()
		if i == nil {
			return l.end()
		}
		if revision == idle {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		more, err := l.step(ctx, i)
		hasResult := l.isRead && i.EndedAt != nil // the follower can ask for the exit code at once
		switch {
		case err != nil:
			return err
		case more:
		case !l.in.Follow, hasResult, i.Status == model.Terminated:
			return l.end()
		default:
			idle = revision
		}
	}
}

// source returns the instance to read from and the revision of the log's object. It returns nil when the object no
// longer exists.
func (l *logReader) source() (*model.Instance, int64) {
	v := l.r.View()
	i := v.AnyInstance(l.in.ID)
	if i == nil || !mayHaveLog(i) {
		return nil, 0
	}
	if l.service == "" {
		return i, i.Revision
	}
	s := v.Service(l.service)
	if s == nil || s.Gone() {
		return nil, 0
	}
	return i, max(i.Revision, s.Revision)
}

func (l *logReader) end() error {
	return l.yield(&model.LogPiece{
		Place:      model.LogPlace{Generation: l.place.Generation, Offset: max(l.place.Offset, 0)}.String(),
		Generation: l.place.Generation,
		Offset:     max(l.place.Offset, 0),
		Incomplete: l.missing,
		End:        true,
	})
}

// step reads one part of the log and yields it. It returns false when there is no more data until the instance changes.
func (l *logReader) step(ctx context.Context, i *model.Instance) (more bool, err error) {
	if l.isRead {
		return false, nil
	}
	if i.NodeUID == "" && (i.Status == model.Pending || i.Ephemeral) {
		return false, l.pinTail(0)
	}
	if n := l.r.View().NodeByUID(i.NodeUID); i.Status == model.Terminated && (n == nil || !n.Live()) {
		l.missing = true
		return false, nil
	}
	answer, err := l.ask(ctx, i)
	if err != nil {
		return false, err
	}
	if answer.Code != nil && *answer.Code == model.NotFound {
		hasRun := i.StartedAt != nil || i.ExitCode != nil || i.Output != ""
		l.missing = l.missing || (i.Ephemeral && hasRun)
		return false, l.pinTail(0)
	}
	if answer.Code != nil {
		return false, model.Errorf(model.Unavailable,
			"the agent on the node of %s cannot read the log: %s", i.ID, answer.Message)
	}
	generation := cmp.Or(answer.Generation, i.Generation)
	isNewLog := l.place.Offset > 0 && l.place.Generation < cmp.Or(answer.FirstGeneration, generation)
	l.place.Generation = generation
	switch {
	case isNewLog: // the offset belongs to a log that is gone
		l.place.Offset, l.stop, l.missing = 0, -1, true
		return true, nil
	case answer.Ended:
		l.isRead = i.Ephemeral && l.service == ""
		return false, l.pinTail(answer.Offset)
	case len(answer.Data) == 0:
		if err := l.pinTail(answer.Offset); err != nil {
			return false, err
		}
		delay.Sleep(ctx, logPause)
		return l.in.Follow, ctx.Err()
	}
	if err := l.deliver(ctx, answer); err != nil {
		return false, err
	}
	if l.stop < 0 {
		l.stop = answer.End
	}
	return l.in.Follow || l.stop < 0 || l.place.Offset < l.stop, nil
}

// pinTail records where a tail without any output has ended. Otherwise the agent would look for the tail again at the next
// request, and skip what was written in between.
//
// A follower gets that place in a piece without text. Otherwise it could only ask for a tail again after a lost
// connection, and would miss what was written in between.
func (l *logReader) pinTail(offset int64) error {
	if l.place.Offset >= 0 {
		return nil
	}
	l.place.Offset = offset
	if !l.in.Follow || l.in.Tail == nil {
		return nil
	}
	return l.yield(&model.LogPiece{Place: l.place.String(), Generation: l.place.Generation, Offset: offset})
}

// ask requests the next part of the log from the agent.
func (l *logReader) ask(ctx context.Context, i *model.Instance) (*model.AgentAnswerInput, error) {
	v := l.r.View()
	n := v.NodeByUID(i.NodeUID)
	if n == nil || !n.Live() {
		return nil, model.Errorf(model.Unavailable,
			"the node of %s is no longer registered: the log is unavailable until the node returns", i.ID)
	}
	process := l.service
	if s := v.Service(l.service); s != nil {
		process = s.ProcessID()
	}
	request := model.LogRequest{
		Machine: base.MachineName(v, i),
		Process: string(process),
		Offset:  l.place.Offset,
		Tail:    -1,
		Limit:   model.MaxLogData,

		AcrossStarts: true,
		// A follower needs to know at once whether a later start has begun a new log.
		Wait: l.in.Follow && l.place.Generation == i.Generation,
	}
	if l.in.Tail != nil {
		request.Tail = *l.in.Tail
		request.Wait = request.Wait && l.place.Offset >= 0 // a follower needs the place of the tail at once
	}
	timed, cancel := context.WithTimeout(ctx, AnswerTime)
	defer cancel()
	answer, err := l.r.Requests.Ask(timed, n.UID, model.AgentRequest{Log: &request})
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, context.DeadlineExceeded):
		return nil, model.Errorf(model.Unavailable,
			"the agent of node %s did not answer within %s, and only the node has the log of %s: try again later",
			n.ID, AnswerTime, i.ID)
	case err != nil:
		return nil, err
	case answer == nil:
		return nil, model.Errorf(model.Unavailable,
			"the agent of node %s is not connected, and only the node has the log of %s: "+
				"try again when the agent is back", n.ID, i.ID)
	}
	return answer, nil
}

// deliver yields an answer's data as text. It holds back an incomplete character at the end.
func (l *logReader) deliver(ctx context.Context, answer *model.AgentAnswerInput) error {
	data := answer.Data[:wholeRunes(answer.Data)]
	if len(data) == 0 {
		if !l.partial {
			l.partial = true
			l.place.Offset = answer.Offset
			delay.Sleep(ctx, logPause)
			return ctx.Err()
		}
		data = answer.Data // the rest of the character did not arrive
	}
	l.partial = false
	piece := &model.LogPiece{
		Text: strings.ToValidUTF8(string(data), "\uFFFD"), Generation: l.place.Generation, Offset: answer.Offset,
		Incomplete: l.missing,
	}
	l.missing = false
	if l.place.Offset >= 0 {
		piece.Skipped = max(answer.Offset-l.place.Offset, 0)
	}
	l.place.Offset = answer.Offset + int64(len(data))
	piece.Place = l.place.String()
	return l.yield(piece)
}

// wholeRunes returns the length of data without an incomplete character at its end.
func wholeRunes(data []byte) int {
	for back := 1; back < utf8.UTFMax && back <= len(data); back++ {
		last := data[len(data)-back:]
		if !utf8.RuneStart(last[0]) {
			continue
		}
		if utf8.FullRune(last) {
			return len(data)
		}
		return len(data) - back
	}
	return len(data)
}

// TailLog returns the last lines of a service's log, as far as its node sends them before ctx ends.
func (r *Area) TailLog(ctx context.Context, s *model.Service, lines int) string {
	var log strings.Builder
	reader := &logReader{in: model.InstanceLogsInput{ID: s.InstanceID, Tail: &lines}, service: s.ID}
	reader.yield = func(p *model.LogPiece) error {
		log.WriteString(p.Text)
		return nil
	}
	_ = r.readLog(ctx, reader, nil)
	return log.String()
}
