package scheduler

import (
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
)

// DefaultCPUOvercommit is the default of Options.CPUOvercommit.
const DefaultCPUOvercommit = 2.0

// Options sets the rules. The zero value works.
type Options struct {
	CPUOvercommit float64 // factor by which instances may reserve more than a node's CPUs; 0: DefaultCPUOvercommit
}

// Ask contains the requirements of an instance.
type Ask struct {
	CPUPercent int // percent of one core
	MemoryMB   int
	Image      string // empty: it needs none
	// Digest is set when the server has the image, so that every node can download it. Otherwise only nodes with the
	// image fit.
	Digest   string
	Selector model.Map     // required labels of the node
	Pinned   model.NodeUID // the only permitted node; empty: any
	// HasAddress reports that the instance already has an address on its node, because it is started again.
	HasAddress bool
	Mounts     Mounts
	// NeedsContainer excludes a simulated node, as mounts and images that it lacks do.
	NeedsContainer bool
	// DespiteCordon admits a cordoned node, such as the one to which a failed move returns a replica.
	DespiteCordon bool
	// ReturnsTo is the node that has the data of a replica which is down. It is admitted although its disk is nearly full,
	// as it is for an instance that starts again.
	ReturnsTo model.NodeUID
	// Reserved has the capacity, by node, that is kept for others although nothing uses it.
	Reserved map[model.NodeUID]model.Capacity
	// Refuse returns another reason against a node, or "". It may be nil.
	Refuse func(*model.Node) string
}

// Candidate is a node with its reserved capacity.
type Candidate struct {
	Node          *model.Node
	Used          model.Capacity
	FreeAddresses int
	// IsOnTrial reports that the node's launches were failing, and that it is busy with the first one since.
	IsOnTrial bool
}

// Verdict is the chosen node, or the reasons why no node fits.
type Verdict struct {
	Node     *model.Node
	Refusals []model.Refusal
	// Never reports that no candidate could hold the instance even if it were empty.
	Never bool
	// Simulated is the only healthy candidate, if that was refused because it is simulated.
	Simulated *model.Node
}

// Total returns the capacity of a node, including over-commitment of CPUs.
func (o Options) Total(n *model.Node) model.Capacity {
	factor := o.CPUOvercommit
	if factor <= 0 {
		factor = DefaultCPUOvercommit
	}
	return model.Capacity{CPUPercent: int(float64(n.CPUCount) * 100 * factor), MemoryMB: n.MemoryMB}
}

// Place chooses the node that has the largest free share after the placement, with a bonus for nodes that have the
// image. Among equal nodes it prefers the one with fewer instances, then the first one. If none fits, it walks the
// candidates again to collect the reasons.
func Place(ask Ask, candidates iter.Seq[Candidate], o Options) Verdict {
	if best := o.best(ask, candidates, math.MaxInt); best.Node != nil {
		return Verdict{Node: best.Node}
	}
	return o.explain(ask, candidates)
}

// best returns the best of the first `limit` candidates that fit.
func (o Options) best(ask Ask, candidates iter.Seq[Candidate], limit int) (best Candidate) {
	bestScore := -1.0
	for c := range candidates {
		if o.refuse(ask, c).Reason != "" {
			continue
		}
		s := o.score(ask, c)
		if s > bestScore || s == bestScore && c.Used.Instances < best.Used.Instances {
			best, bestScore = c, s
		}
		if limit--; limit == 0 {
			break
		}
	}
	return best
}

// compared limits how many fitting nodes Choose compares.
const compared = 100

// Choose does the same as Place for candidates in descending order of FreeShare. It compares only the first 100 nodes
// that fit, so its cost does not grow with the cluster. It returns nil when none fits.
func Choose(ask Ask, emptiest iter.Seq[Candidate], o Options) *model.Node {
	return o.best(ask, emptiest, compared).Node
}

// FreeShare returns the free share of the node's memory or CPU, whichever is smaller.
func (o Options) FreeShare(n *model.Node, used model.Capacity) float64 {
	return o.left(n, model.Capacity{CPUPercent: used.CPUPercent, MemoryMB: used.MemoryMB})
}

func (o Options) explain(ask Ask, candidates iter.Seq[Candidate]) Verdict {
	v := Verdict{}
	couldHold, eligible, hasAlternative := false, false, false
	for c := range candidates {
		v.Refusals = append(v.Refusals, o.refuse(ask, c))
		if c.Node.Role != model.Compute || ask.Pinned != "" && ask.Pinned != c.Node.UID {
			continue
		}
		eligible = true
		if ask.exceedsSimulation(c.Node) {
			v.Simulated = c.Node
		} else if c.Node.Status == model.Healthy {
			hasAlternative = true
		}
		total := o.Total(c.Node)
		couldHold = couldHold || total.CPUPercent >= ask.CPUPercent && total.MemoryMB >= ask.MemoryMB
	}
	v.Never = eligible && !couldHold
	if hasAlternative {
		v.Simulated = nil
	}
	return v
}

// exceedsSimulation reports whether a node is simulated, and the instance needs a real one.
func (a Ask) exceedsSimulation(n *model.Node) bool {
	if n.Labels[model.SimulatedLabel] != "true" {
		return false
	}
	needsDisk := len(a.Mounts.Volumes) > 0 || len(a.Mounts.HostPaths) > 0 || a.Mounts.DiskLimited
	return a.NeedsContainer || needsDisk || a.Digest != "" || !n.HasImage(a.Image, "")
}

// Refusals walks the candidates that do not fit, with their reasons.
func Refusals(ask Ask, candidates iter.Seq[Candidate], o Options) iter.Seq[model.Refusal] {
	return func(yield func(model.Refusal) bool) {
		for c := range candidates {
			if r := o.refuse(ask, c); r.Reason != "" && !yield(r) {
				return
			}
		}
	}
}

// refuse returns why a candidate does not fit. The reason is empty when it does.
func (o Options) refuse(ask Ask, c Candidate) model.Refusal {
	unfit := o.unfit(ask, c)
	r := model.Refusal{NodeID: c.Node.ID, Reason: unfit.Text}
	r.ReasonCode, r.ReasonSubject = unfit.Code, unfit.Subject
	if r.Reason != "" {
		return r
	}
	total := o.Total(c.Node)
	c.Used.MemoryMB += ask.Reserved[c.Node.UID].MemoryMB
	c.Used.CPUPercent += ask.Reserved[c.Node.UID].CPUPercent
	if free := max(total.MemoryMB-c.Used.MemoryMB, 0); free < ask.MemoryMB {
		r.Reason = fmt.Sprintf("%d MiB of memory are free, %d are needed", free, ask.MemoryMB)
		r.Need, r.Have = new(ask.MemoryMB), new(free)
		return r
	}
	if free := max(total.CPUPercent-c.Used.CPUPercent, 0); free < ask.CPUPercent {
		r.Reason = fmt.Sprintf("%d %% of a core are free, %d are needed", free, ask.CPUPercent)
		r.Need, r.Have = new(ask.CPUPercent), new(free)
	}
	return r
}

// unfit returns the reason against a candidate that does not depend on its free capacity, or the zero Reason.
func (o Options) unfit(ask Ask, c Candidate) model.Reason {
	n := c.Node
	switch {
	case ask.Pinned != "" && n.UID != ask.Pinned:
		return model.Reason{Text: "another node was requested"}
	case n.Role != model.Compute:
		return model.Reason{Text: fmt.Sprintf("its role is %s, not %s", n.Role, model.Compute)}
	case n.Status != model.Healthy:
		return model.Reason{Text: fmt.Sprintf("it is %s", n.Status)}
	case !n.Schedulable && !ask.DespiteCordon:
		return model.Reason{Code: model.BecauseCordoned, Text: "it is cordoned"}
	case !ask.HasAddress && blocked(ask, n) != "": // the disk of an instance that starts again is already there
		return model.Reason{Text: blocked(ask, n)}
	case !ask.HasAddress && c.IsOnTrial:
		return model.Reason{Text: "its launches were failing, so it takes one instance at a time until one starts"}
	case !n.Labels.Matches(ask.Selector):
		return model.Reason{Text: "it lacks the requested labels"}
	case ask.exceedsSimulation(n):
		return model.Reason{Text: "it is simulated, and this needs a real container"}
	case ask.Image != "" && ask.Digest == "" && !n.HasImage(ask.Image, ""):
		return model.ReasonAbout(model.BecauseImageMissing, "it lacks the image %q", ask.Image)
	case !ask.HasAddress && c.FreeAddresses <= 0:
		return model.Reason{Text: "it has no free address"}
	}
	if reason := ask.Mounts.refuse(n, ask.Pinned != ""); reason != "" {
		return model.Reason{Text: reason}
	}
	if ask.Refuse != nil {
		return model.Reason{Text: ask.Refuse(n)}
	}
	return model.Reason{}
}

// blocked returns the message of a condition that excludes a node from new instances, or "".
func blocked(ask Ask, n *model.Node) string {
	for k := range n.Conditions {
		isTolerated := n.Conditions[k].Code == model.DiskFull && n.UID == ask.ReturnsTo
		wouldNeverEnd := n.Conditions[k].Code == model.LaunchesFailing &&
			!slices.Contains(n.Features, model.FeatureLaunchPauses)
		if problemcode.Has(n.Conditions[k].Code, problemcode.BlocksLaunches) && !isTolerated && !wouldNeverEnd {
			return n.Conditions[k].Message
		}
	}
	return ""
}

// imageBonus is added to the score of a node that has the image. Another node must have this much more free capacity,
// as a share, to be preferred.
const imageBonus = 0.2

// score returns the free share of memory or CPU after the placement, whichever is smaller, plus imageBonus if the node
// has the image.
func (o Options) score(ask Ask, c Candidate) float64 {
	score := o.left(c.Node,
		model.Capacity{CPUPercent: c.Used.CPUPercent + ask.CPUPercent, MemoryMB: c.Used.MemoryMB + ask.MemoryMB})
	if c.Node.HasImage(ask.Image, ask.Digest) {
		score += imageBonus
	}
	return score
}

// left returns the free share of memory or CPU, whichever is smaller.
func (o Options) left(n *model.Node, used model.Capacity) float64 {
	total := o.Total(n)
	memory := float64(total.MemoryMB-used.MemoryMB) / float64(max(total.MemoryMB, 1))
	cpu := float64(total.CPUPercent-used.CPUPercent) / float64(max(total.CPUPercent, 1))
	return min(memory, cpu)
}
