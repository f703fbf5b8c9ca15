package nodesync

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/protocol/agentport"
	"github.com/muster-cloud/muster/internal/protocol/removal"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// Registered is the result of a registration.
type Registered struct {
	Node     *model.Node
	Remove   []string // machines of terminated instances, which the agent must remove
	Revision int64
}

// RegisterNode registers a new or returning node with its inventory in one commit. ALREADY_EXISTS: another machine has
// the name; SUPERSEDED: a newer start of the agent is registered; DUPLICATE_IDENTITY: another live agent has the same
// identity; FORBIDDEN: an operator removed the node.
func (r *Area) RegisterNode(ctx context.Context, in model.RegisterNodeInput) (*Registered, error) {
	if err := in.Validate(); err != nil {
		return nil, err
	}
	if err := base.RequireOwnNode(ctx, in.ID, base.ValueOrZero(in.UID)); err != nil {
		return nil, err
	}
	fresh := base.NewUID()
	joined := model.PrincipalOf(ctx).NodeUID
	if joined != "" {
		in.UID, fresh = &joined, joined
		for k := range r.View().KeysOf(joined) {
			in.Role = cmp.Or(k.NodeRole, in.Role)
		}
	}
	if joined == "" { // otherwise the key identifies the node
		recognise(r.View(), &in)
	}
	if base.IsFormerNode(r.View(), base.ValueOrZero(in.UID)) {
		// After any other code, the agent would end and not look for its own server again.
		return nil, model.Errorf(model.Unavailable,
			"this server is a drill, and node %s belongs to the real cluster: give the drill another address", in.ID)
	}
	if err := r.checkIdentity(ctx, &in); err != nil {
		return nil, err
	}
	report := model.ReportInstancesInput{
		Epoch:           in.Epoch,
		AppliedRevision: in.AppliedRevision,
		Instances:       in.Instances,
	}
	if n := r.View().NodeByUID(base.ValueOrZero(in.UID)); n != nil {
		if err := r.checkHistory(ctx, n, &report); err != nil {
			return nil, err
		}
	}
	out := &Registered{}
	revision, err := r.MutateAsNode(ctx, in.ID, func(v View, w *Writes) error {
		if joined == "" {
			recognise(v, &in)
		}
		before, err := registering(ctx, v, &in)
		if err != nil {
			return err
		}
		after, reason, err := r.registered(v, before, &in, fresh)
		if err != nil {
			return err
		}
		if err := base.BeginForwarding(v, w, after); err != nil {
			return err
		}
		if before == nil && joined != "" {
			welcome(v, after)
		}
		out.Node, out.Remove = after, nil
		if before == nil || !sameNode(before, after) {
			volumes.WriteNode(v, w, after, reason)
		} else {
			out.Node = before
		}
		w.Reported(state.ReportMark{UID: after.UID, Incarnation: in.Incarnation})
		out.Remove = r.applyRegistration(v, w, after, report, agentRestarted(before, &in))
		if hasRebooted(before, &in) {
			discardReportsOn(w, after.UID)
			r.endEphemeralAfterReboot(w, after.UID, in.Instances)
		}
		requestReport(w, after.UID, &in)
		return nil
	})
	if err != nil {
		return nil, err
	}
	out.Revision = revision
	r.heartbeats.Beats.MarkReported(out.Node.UID)
	r.volumes.RecordSizes(out.Node.UID, in.VolumeDirectories)
	return out, nil
}

// applyRegistration applies the report in a registration, and returns the machines that the agent must remove.
func (r *Area) applyRegistration(
	v View, w *Writes, node *model.Node, report model.ReportInstancesInput, hasRestarted bool,
) []string {
	if hasRestarted && report.AppliedRevision == 0 {
		report.Epoch = "" // a previous process has stored it for checkHistory; this one has applied nothing
	}
	return r.applyReport(v, w, node, wholeNode(v, node, &report), hasRestarted)
}

// requestReport raises the desired revision of a node whose agent registers with the present one. An agent may take
// its registration for a report, and send none until something changes, while rollouts and volume jobs wait for one.
func requestReport(w *Writes, uid model.NodeUID, in *model.RegisterNodeInput) {
	w.Then(func(v View, w *Writes) error {
		if in.AppliedRevision > 0 && in.AppliedRevision == v.Allocation(uid).DesiredRevision {
			w.AssignNode(v.NodeByUID(uid).Clone(), "its agent is asked for a report")
		}
		return nil
	})
}

// agentRestarted reports whether a registration is the first since the agent restarted. It returns false for agents
// that advertise no features, because their registration may omit their machines.
func agentRestarted(before *model.Node, in *model.RegisterNodeInput) bool {
	return before != nil && len(in.Features) > 0 && (in.Incarnation != before.Incarnation || in.BootID != before.BootID)
}

// recognise finds the uid of an agent that does not know it, because the answer to its first registration got lost. It
// looks for a node with the same birth token. It does the same for an agent with a uid of another registry.
func recognise(v View, in *model.RegisterNodeInput) {
	if in.BirthToken == "" || in.UID != nil && v.NodeByUID(*in.UID) != nil {
		return
	}
	if n := v.NodeByBirth(birthHash(in)); n != nil {
		in.UID = &n.UID
	}
}

// birthHash returns the hash under which a birth token is stored, or "" when there is none.
func birthHash(in *model.RegisterNodeInput) string {
	if in.BirthToken == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(in.BirthToken))
	return hex.EncodeToString(sum[:])
}

// registering returns the node that registers again, or nil when it is new.
func registering(ctx context.Context, v View, in *model.RegisterNodeInput) (*model.Node, error) {
	var before *model.Node
	if in.UID != nil {
		before = v.NodeByUID(*in.UID)
	}
	if before != nil {
		// A key for certain names must not take over a node with another name.
		if err := base.RequireOwnNode(ctx, before.ID, before.UID); err != nil {
			return nil, err
		}
		switch {
		case before.Status == model.Removed:
			return nil, removed(ctx, before)
		case in.Incarnation < before.Incarnation:
			return nil, base.SupersededError(before)
		}
	}
	other := v.LiveNode(string(in.ID))
	if other != nil && (before == nil || other.UID != before.UID) {
		return nil, model.Errorf(model.AlreadyExists,
			"another machine (%s) is registered as node %s: give this agent another --id, or remove that node first",
			other.Addr, in.ID)
	}
	return before, nil
}

// removed returns the error for a node that an operator removed, with the steps to take it back. When the server
// requires keys, forgetting a node revokes its key, so it also needs a new token.
func removed(ctx context.Context, n *model.Node) error {
	then := "and start its agent again"
	if model.PrincipalOf(ctx).NodeUID != "" {
		then = "then muster token create, and then muster agent --join TOKEN@HOST on this machine"
	}
	return removal.Errorf(model.Forbidden,
		"node %s was removed by an operator: to take the node back with its instances, run muster node forget %s, %s",
		n.ID, n.UID, then)
}

func (r *Area) registered(
	v View, before *model.Node, in *model.RegisterNodeInput, fresh model.NodeUID,
) (*model.Node, string, error) {
	subnet, err := r.network.AssignSubnet(v, before, in)
	if err != nil {
		return nil, "", err
	}
	n, reason := &model.Node{UID: fresh, Schedulable: true, RegisteredAt: state.Stamp(r.Opts.Now())}, "registered"
	if before != nil {
		n, reason = before.Clone(), "registered again"
		if before.Addr != in.Addr {
			reason = "its address changed from " + before.Addr + " to " + in.Addr
		}
	}
	n.Subnet = subnet
	n.ID, n.Hostname, n.Addr, n.Port, n.Secure, n.Role = in.ID, in.Hostname, in.Addr, in.Port, in.Secure, in.Role
	n.BirthHash = birthHash(in)
	n.CPUCount, n.MemoryMB, n.AgentLabels = in.CPUCount, in.MemoryMB, base.OrEmpty(in.Labels)
	if n.LabelEdits == nil {
		n.LabelEdits = model.Edits{}
	}
	n.Labels = n.AgentLabels.Edited(n.LabelEdits)
	n.HostPaths, n.DiskLimits = base.Sorted(in.HostPaths), in.DiskLimits
	n.Features = slices.Compact(slices.Sorted(slices.Values(in.Features)))
	n, _ = volumes.ApplyReported(v, n, in.Volumes, in.VolumeDirectories)
	n.Images, n.Version, n.BootID, n.Incarnation = base.Sorted(in.Images), in.Version, in.BootID, in.Incarnation
	n.Status, n.StatusReason, n.Forgotten = model.Healthy, "", false
	return n, reason, nil
}

// welcome gives a new node the labels of the join token that it used.
func welcome(v View, n *model.Node) {
	for k := range v.KeysOf(n.UID) {
		for t := range v.Tokens() {
			if !slices.ContainsFunc(t.Used, func(u model.TokenUse) bool { return u.Key == k.ID }) {
				continue
			}
			for name, value := range t.Labels {
				n.LabelEdits[name] = &value
			}
			n.Labels = n.AgentLabels.Edited(n.LabelEdits)
		}
	}
}

func sameNode(a, b *model.Node) bool {
	return a.ID == b.ID && a.Hostname == b.Hostname && a.Addr == b.Addr &&
		a.Port == b.Port && a.Secure == b.Secure && a.Role == b.Role &&
		a.CPUCount == b.CPUCount && a.MemoryMB == b.MemoryMB && maps.Equal(a.AgentLabels, b.AgentLabels) &&
		slices.Equal(a.Images, b.Images) && slices.Equal(a.Volumes, b.Volumes) &&
		slices.Equal(a.VolumeIdentities, b.VolumeIdentities) &&
		slices.Equal(a.HostPaths, b.HostPaths) && a.DiskLimits == b.DiskLimits &&
		a.Version == b.Version && a.BootID == b.BootID && slices.Equal(a.Features, b.Features) &&
		a.Incarnation == b.Incarnation && a.Status == b.Status && a.BirthHash == b.BirthHash
}

// checkIdentity detects two agents with copies of the same state directory. When a known node registers from a new
// address while its old one still sends heartbeats, it asks the agent at the old address for its identity.
func (r *Area) checkIdentity(ctx context.Context, in *model.RegisterNodeInput) error {
	if in.UID == nil {
		return nil
	}
	n := r.View().NodeByUID(*in.UID)
	if n != nil {
		if err := base.RequireOwnNode(ctx, n.ID, n.UID); err != nil {
			return err
		}
	}
	if n == nil || !n.Live() || n.Addr == in.Addr && n.Port == in.Port {
		return nil
	}
	if n.Addr == in.Addr && n.Incarnation == in.Incarnation && slices.Contains(in.Features, agentport.Moved) {
		return nil // a workload has the old port now
	}
	if last := r.heartbeats.Beats.LastSeen(n.UID); last.IsZero() || time.Since(last) > r.Opts.Liveness.Interval*3/2 {
		return nil
	}
	uid, incarnation, err := r.Agents.Identify(ctx, n)
	if err != nil || uid != n.UID || incarnation != n.Incarnation {
		return nil
	}
	own := "remove the file agent.json in it to register this machine as a new node"
	if model.PrincipalOf(ctx).NodeUID != "" {
		own = "to register this machine as a new node, run muster token create, " +
			"and then muster agent --id ANOTHER --join TOKEN@HOST on this machine"
	}
	return model.Errorf(model.DuplicateIdentity,
		"node %s already runs at %s:%d: this agent has a copy of its state directory; %s", n.ID, n.Addr, n.Port, own)
}
