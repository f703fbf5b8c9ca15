package cli

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const (
	// completePatience is the maximum time to wait for the server during completion.
	completePatience = time.Second
	// completeMost is the maximum number of suggestions.
	completeMost = 1000
)

// source returns the suggestions for a placeholder. They need not match the prefix, because shells filter them.
type source func(ctx context.Context, c *cobra.Command, prefix string) ([]cobra.Completion, cobra.ShellCompDirective)

// complete registers completion for all arguments and flag values, by their placeholder in the help: NODE completes
// nodes. Unknown placeholders are not completed, because file names would be wrong there.
func (a *app) complete(root *cobra.Command) {
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	sources := a.sources()
	for c := range tree(root) {
		if placeholders := arguments(c); len(placeholders) > 0 {
			c.ValidArgsFunction = inOrder(placeholders, sources)
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			placeholder, _ := pflag.UnquoteUsage(f)
			from := sources["--"+f.Name]
			if from == nil {
				from = sources[placeholder]
			}
			if from != nil {
				_ = c.RegisterFlagCompletionFunc(f.Name, always(from)) // fails only for unknown or duplicate flags
			}
		})
	}
}

// tree iterates over a command and all of its subcommands.
func tree(c *cobra.Command) iter.Seq[*cobra.Command] {
	return func(yield func(*cobra.Command) bool) {
		if !yield(c) {
			return
		}
		for _, sub := range c.Commands() {
			for c := range tree(sub) {
				if !yield(c) {
					return
				}
			}
		}
	}
}

// always completes from a source, independent of earlier arguments.
func always(from source) cobra.CompletionFunc {
	return func(c *cobra.Command, _ []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return from(c.Context(), c, prefix)
	}
}

// arguments returns the placeholders of a command's arguments, up to the first flag.
func arguments(c *cobra.Command) []string {
	words := strings.Fields(c.Use)[1:]
	if at := slices.IndexFunc(words, func(word string) bool { return strings.ContainsAny(word[:1], "-[") }); at >= 0 {
		return words[:at]
	}
	return words
}

// inOrder completes each argument by its placeholder. For several, such as INSTANCE|SERVICE, it combines the sources.
func inOrder(placeholders []string, sources map[string]source) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, prefix string) (out []cobra.Completion, directive cobra.ShellCompDirective) {
		directive = cobra.ShellCompDirectiveNoFileComp
		if len(args) < len(placeholders) {
			for one := range strings.SplitSeq(placeholders[len(args)], "|") {
				if from := sources[one]; from != nil {
					var more []cobra.Completion
					more, directive = from(c.Context(), c, prefix)
					out = mergeSuggestions(out, more)
				}
			}
		}
		return out, directive
	}
}

// sources returns the source for each placeholder, or for the name of a flag.
func (a *app) sources() map[string]source {
	return map[string]source{
		"NODE": a.nodeIDs, "INSTANCE": a.instanceIDs, "SERVICE": a.serviceIDs,
		"APP": a.appNames, "IMAGE": a.imageNames, "VOLUME": a.volumeNames,
		"SHELL": oneOf(shells()...), "FORMAT": oneOf(formatTable, formatJSON, formatYAML),
		"--log-format": oneOf("text", "json"),
		"LEVEL":        oneOf("DEBUG", "INFO", "WARN", "ERROR"), "TYPE": oneOf(instanceTypes()...), "ROLE": roles,
		"KEY": a.keyIDs, "TOKEN": a.tokenIDs, "CONTEXT": a.contextNames, "--context": a.contextNames,
		"HEALTH": oneOf(texts(serviceHealths())...), "--restart": oneOf("always", "on-failure", "never"),
		"KIND":   oneOf("node", "instance", "service", "cluster", "app"),
		"STATUS": statuses, "--filter": a.filterTerms,
		"DIRECTORY": files, "PATH": files, "FILE": files, "TARBALL": files,
	}
}

// oneOf suggests a fixed list.
func oneOf(list ...string) source {
	return func(context.Context, *cobra.Command, string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return list, cobra.ShellCompDirectiveNoFileComp
	}
}

// files leaves the completion of file names to the shell.
func files(context.Context, *cobra.Command, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveDefault
}

// isOf reports whether c is a subcommand of noun, for example of `muster node`.
func isOf(c *cobra.Command, noun string) bool { return c.HasParent() && c.Parent().Name() == noun }

func statuses(_ context.Context, c *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	switch {
	case isOf(c, "node"):
		return texts(liveNodeStatuses()), cobra.ShellCompDirectiveNoFileComp
	case c.Name() == "check": // muster service check
		return []cobra.Completion{"ok", "warning", "critical", "unknown"}, cobra.ShellCompDirectiveNoFileComp
	case isOf(c, "service"):
		return texts(model.ServiceStatuses()), cobra.ShellCompDirectiveNoFileComp
	}
	return texts(model.InstanceStatuses()), cobra.ShellCompDirectiveNoFileComp
}

func roles(_ context.Context, c *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if c.HasParent() && c.Parent().Name() == "key" {
		return texts([]model.Role{model.Viewer, model.Operator, model.Admin, model.NodeAgent, model.Registrar}), cobra.ShellCompDirectiveNoFileComp
	}
	return texts(nodeRoles()), cobra.ShellCompDirectiveNoFileComp
}

// contextNames suggests saved contexts.
func (a *app) contextNames(context.Context, *cobra.Command, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	s, err := a.load()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var out []cobra.Completion
	for _, c := range s.Contexts {
		out = append(out, cobra.CompletionWithDesc(c.Name, redacted(c.Server)))
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// offer lists objects from the server and suggests those that arrived within completePatience.
func offer[T any](ctx context.Context, a *app, all func(context.Context, *client.Client) iter.Seq2[*T, error], entry func(*T) cobra.Completion) ([]cobra.Completion, cobra.ShellCompDirective) {
	t, err := a.resolveEndpoint()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	o := t.options(completePatience)
	o.Tries = 1
	c, err := client.New(o)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(ctx, completePatience)
	defer cancel()
	var out []cobra.Completion
	for object, err := range all(ctx, c) {
		if err != nil || len(out) == completeMost {
			break
		}
		if e := entry(object); e != "" {
			out = append(out, e)
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
}

// nodeIDs suggests the nodes that the command accepts.
func (a *app) nodeIDs(ctx context.Context, c *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if c.Name() == "forget" { // removed nodes are in no list
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var filter *model.NodeFilter
	if c.Name() == "cordon" || c.Name() == "uncordon" {
		schedulable := c.Name() == "cordon"
		filter = &model.NodeFilter{Schedulable: &schedulable}
	}
	return offer(ctx, a, func(ctx context.Context, api *client.Client) iter.Seq2[*client.Node, error] {
		return api.AllNodes(ctx, filter)
	}, func(n *client.Node) cobra.Completion {
		return cobra.CompletionWithDesc(string(n.ID), oneLine(nodeStatus(n)+", "+n.Addr))
	})
}

// instanceIDs suggests the instances that the command accepts.
func (a *app) instanceIDs(ctx context.Context, c *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	filter := &model.InstanceFilter{}
	switch c.Name() {
	case "start":
		filter.Status = []model.InstanceStatus{model.Stopped, model.Failed}
	case "stop":
		filter.Status = []model.InstanceStatus{model.Pending, model.Provisioning, model.Running}
	case "adopt":
		filter.Status = []model.InstanceStatus{model.Unknown}
	case "deploy", "register", "exec":
		filter.Status = []model.InstanceStatus{model.Running}
	case "terminate":
		filter.Status = slices.DeleteFunc(model.InstanceStatuses(), func(s model.InstanceStatus) bool {
			return s == model.Terminating || s == model.Terminated
		})
	}
	var names suggestedNames
	ids, directive := offer(ctx, a, func(ctx context.Context, api *client.Client) iter.Seq2[*client.Instance, error] {
		return api.AllInstances(ctx, filter)
	}, func(i *client.Instance) cobra.Completion {
		what := string(i.Status)
		if i.Name != string(i.ID) {
			what = i.Name + ", " + what
		}
		if node := nodeOf(i); node != "" {
			what += " on " + node
		}
		if i.Status != model.Terminated && i.Status != model.Terminating {
			names.add(i.Name, string(i.ID))
		}
		return cobra.CompletionWithDesc(string(i.ID), oneLine(what))
	})
	return names.after(ids), directive
}

// serviceIDs suggests the services that the command accepts.
func (a *app) serviceIDs(ctx context.Context, c *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	filter := &model.ServiceFilter{}
	switch c.Name() {
	case "start":
		filter.Status = []model.ServiceStatus{model.ServiceStopped, model.ServiceFailed}
	case "stop":
		filter.Status = []model.ServiceStatus{model.ServicePending, model.ServiceDeploying, model.ServiceRunning, model.ServiceRestarting}
	case "remove":
		filter.Status = slices.DeleteFunc(model.ServiceStatuses(), func(s model.ServiceStatus) bool {
			return s == model.ServiceRemoving || s == model.ServiceRemoved
		})
	}
	var names suggestedNames
	ids, directive := offer(ctx, a, func(ctx context.Context, api *client.Client) iter.Seq2[*client.Service, error] {
		return api.AllServices(ctx, filter)
	}, func(s *client.Service) cobra.Completion {
		if s.Status != model.ServiceRemoving {
			names.add(s.Name, string(s.ID))
		}
		return cobra.CompletionWithDesc(string(s.ID), oneLine(s.Name+", "+serviceState(s)+" in "+string(s.InstanceID)))
	})
	return names.after(ids), directive
}

// keyIDs suggests the access keys that the command accepts.
func (a *app) keyIDs(ctx context.Context, c *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var names suggestedNames
	ids, directive := offer(ctx, a, func(ctx context.Context, api *client.Client) iter.Seq2[*client.AccessKey, error] {
		return api.AllAccessKeys(ctx)
	}, func(k *client.AccessKey) cobra.Completion {
		if k.Status != model.KeyActive && c.Name() != "audit" {
			return ""
		}
		if k.Status == model.KeyActive {
			names.add(k.Name, string(k.ID))
		}
		return cobra.CompletionWithDesc(string(k.ID), oneLine(k.Name+", "+string(k.Role)))
	})
	return names.after(ids), directive
}

func (a *app) tokenIDs(ctx context.Context, _ *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return offer(ctx, a, func(ctx context.Context, api *client.Client) iter.Seq2[*client.JoinToken, error] {
		return func(yield func(*client.JoinToken, error) bool) {
			tokens, err := api.JoinTokens(ctx)
			if err != nil {
				yield(nil, err)
				return
			}
			for i := range tokens {
				if !yield(&tokens[i], nil) {
					return
				}
			}
		}
	}, func(t *client.JoinToken) cobra.Completion {
		return cobra.CompletionWithDesc(string(t.ID), fmt.Sprintf("used %d of %d", len(t.Used), t.Uses))
	})
}

// imageNames suggests the images of the server and of the nodes.
func (a *app) imageNames(ctx context.Context, c *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	names, directive := offer(ctx, a, func(ctx context.Context, api *client.Client) iter.Seq2[*client.Image, error] {
		return api.AllImages(ctx)
	}, func(i *client.Image) cobra.Completion { return i.Name })
	if c.Name() != "launch" && c.Name() != "deploy" {
		return names, directive
	}
	_, _ = offer(ctx, a, func(ctx context.Context, api *client.Client) iter.Seq2[*client.Node, error] {
		return api.AllNodes(ctx, nil)
	}, func(n *client.Node) cobra.Completion {
		for _, ref := range n.Images {
			name, _, _ := strings.Cut(ref, "@") // the digest follows
			names = append(names, name)
		}
		return cobra.Completion(n.ID)
	})
	slices.Sort(names)
	return slices.Compact(names), directive
}

// filterTerms suggests keys for --filter and, after a key, its values. Terms before the last comma stay unchanged.
func (a *app) filterTerms(ctx context.Context, c *cobra.Command, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	done, term := "", prefix
	if at := strings.LastIndex(prefix, ","); at >= 0 {
		done, term = prefix[:at+1], prefix[at+1:]
	}
	keys, labels := instanceNarrowing().choices(), []cobra.Completion{labelPrefix}
	switch {
	case isOf(c, "node"):
		keys = nodeNarrowing().choices()
	case isOf(c, "service"):
		keys, labels = serviceNarrowing().choices(), nil
	case isOf(c, "registration"):
		keys, labels = registrationNarrowing().choices(), nil
	}
	var out []cobra.Completion
	key, _, hasValue := strings.Cut(term, "=")
	if !hasValue {
		for key := range keys {
			out = append(out, done+key+"=")
		}
		slices.Sort(out)
		for _, label := range labels {
			out = append(out, done+label)
		}
		return out, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
	values, directive := keys[key], cobra.ShellCompDirectiveNoFileComp
	switch key {
	case "node":
		values, directive = a.nodeIDs(ctx, c, "")
	case "instance":
		values, directive = a.instanceIDs(ctx, c, "")
	}
	for _, value := range values {
		out = append(out, done+key+"="+value)
	}
	return out, directive
}
