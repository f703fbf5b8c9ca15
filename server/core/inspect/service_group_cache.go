package inspect

import (
	"fmt"
	"sync"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/health/explain"
)

// groupCache lets the rows of a list share the verdicts of their groups. Otherwise each of n members would judge all n.
type groupCache struct {
	mu     sync.Mutex
	inputs groupInputs
	groups map[groupInScope]*explain.Group
}

// groupInputs is what a verdict depends on. The second stands for timers and the output of checks.
type groupInputs struct {
	head     model.Position
	symptoms *observation
	second   int64
}

type groupInScope struct {
	key   model.GroupKey
	scope string
}

// judgeGroupOnce returns a group that the caller must not change.
func (r *Area) judgeGroupOnce(judge explain.Explainer, key model.GroupKey) *explain.Group {
	wanted := groupInScope{key: key}
	if !judge.View.Scope.All() {
		wanted.scope = fmt.Sprintf("%#v", judge.View.Scope)
	}
	inputs := groupInputs{judge.View.Head(), r.symptoms.Load(), judge.Now.Unix()}
	cache := &r.groups
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if cache.inputs != inputs {
		cache.inputs = inputs
		cache.groups = map[groupInScope]*explain.Group{}
	}
	if cache.groups[wanted] == nil {
		cache.groups[wanted] = judge.Group(key)
	}
	return cache.groups[wanted]
}
