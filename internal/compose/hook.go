package compose

import (
	"fmt"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/muster-cloud/muster/model"
)

// translateHooks returns the hooks of a key. Their variables may be passwords, so they become variables of the service,
// under names that its program does not get.
func (s *Service) translateHooks(key string, given []types.ServiceHook) (hooks []model.Hook) {
	for i, h := range given {
		hook := model.Hook{Command: h.Command, User: h.User, Dir: cleanPath(h.WorkingDir)}
		env := h.Environment.ToMapping()
		for _, name := range sortedKeys(env) {
			hook.EnvPrefix = fmt.Sprintf("MUSTER_%s_%d_", strings.ToUpper(key), i+1)
			s.App.Env[hook.EnvPrefix+name] = env[name]
			s.App.Runtime.UnsetEnv = append(s.App.Runtime.UnsetEnv, hook.EnvPrefix+name)
		}
		hooks = append(hooks, hook)
	}
	return hooks
}
