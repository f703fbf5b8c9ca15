package help

import (
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// subject is a heading in the help, with the patterns of its flags. The first subject that matches gets a flag.
type subject struct{ title, patterns string }

func workloadSubjects() []subject {
	return []subject{
		{"the program", "image pull upload url sha256 entrypoint user dir env env-file remove-env"},
		{"ports and discovery", "port publish host remove-host register require-reachable"},
		{"size and placement", "replicas type *cpu* *memory* disk node selector one-per-node instance queue*"},
		{"volumes and files", "*volume mount-file tmpfs"},
		{"backups", "*backup* verify-every"},
		{"health and restarts", "*check restart* stable-for alert*"},
		{"updates and stops", "before-deploy surge unavailable deadline exclusive drain-for stop-*"},
		{"logs", "log-*"},
		{"permissions", "cap* device group-add no-new-privileges read-only user-namespace"},
		{"the container", "add-host dns* hostname init pids-limit shm-size sysctl tty ulimit"},
	}
}

func daemonSubjects() []subject {
	return []subject{
		{"access and certificates", "tls* acme-* insecure keyless new-* allowed-*"},
		{"several servers", "advertise join-server server-name election-timeout vote-only"},
		{"instances", "*cpu* *memory* allow-host-path drop-capability cgroup-prefix launcher stop-grace queue-max"},
		{"the network", "advertise-* address-rest instance-network publish-* masquerade node-routes resolv-conf " +
			"encrypt-paths tunnel-port"},
		{"lost nodes", "heartbeat-interval unhealthy-after replace-after prune-after brake-max"},
		{"backups", "*backup*"},
		{"images and uploads", "*image* default-registry artifact-* max-upload"},
		{"the discovery feed", "nats-* registration-*"},
		{"logs", "log-* *-log-* *-logs"},
		{"retention", "retain-* *-ttl flush-interval sweep-interval"},
		{"limits of requests", "max-* operation-time ping-interval"},
	}
}

// flagGroup is a section of the help.
type flagGroup struct {
	title string
	flags *pflag.FlagSet
}

// groupFlags divides the flags of a command by subject. The first group has those without one. Groups may be empty.
func groupFlags(c *cobra.Command) []flagGroup {
	localPaths := subject{"bind mounts", "in-place prune-files *-data"}
	questions := subject{"questions", "yes acknowledge"}
	var subjects []subject
	switch c.Name() {
	case "deploy", "launch":
		subjects = workloadSubjects()
	case "up":
		subjects = []subject{
			{"images", "pull *build*"},
			{"rehearsals", "rehearse* without accept"},
			localPaths,
			questions,
			{"following the logs", "*attach* abort-* exit-code-from no-log-prefix timestamps timeout"},
		}
	case "register":
		subjects = []subject{{"a service that is registered already", "if-missing replace prune request-id"}}
	case "run":
		subjects = []subject{localPaths, questions}
	case "render", "prometheus":
		subjects = []subject{{"reading from NATS", "nats-* registration-stream"}}
	case "server", "agent", "dev":
		subjects = daemonSubjects()
	}
	groups := []flagGroup{{"Flags", pflag.NewFlagSet("", pflag.ContinueOnError)}}
	for _, s := range subjects {
		groups = append(groups, flagGroup{"Flags for " + s.title, pflag.NewFlagSet("", pflag.ContinueOnError)})
	}
	c.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		at := slices.IndexFunc(subjects, func(s subject) bool { return s.has(f.Name) })
		groups[at+1].flags.AddFlag(f)
	})
	return groups
}

func (s subject) has(flag string) bool {
	return slices.ContainsFunc(strings.Fields(s.patterns), func(pattern string) bool {
		matches, _ := path.Match(pattern, flag)
		return matches
	})
}
