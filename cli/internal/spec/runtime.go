package spec

import (
	"time"

	"github.com/muster-cloud/muster/internal/units"
)

// runtimeSettings has a row for each field of model.Runtime. The row gives `deploy` and `service deploy` the flag, the
// key of their files, the name in errors and in --reset, and the line of `show`.
func runtimeSettings() []runtimeSetting {
	return []runtimeSetting{
		{
			field:   "stopGrace",
			flag:    "stop-grace",
			usage:   "time between the stop signal and the kill, up to 1h; the default is the agent's --stop-grace",
			example: "30s",
			syntax:  syntaxOf("duration", units.Duration, time.Duration.String),
		},
	}
}
