package cli

import (
	"context"
	"errors"
	"io"
	"iter"
	"path"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/client"
)

func (a *app) volumeCommand() *cobra.Command {
	return group("volume", "Volumes: directories on nodes that outlive instances",
		a.volumeListCommand(), a.volumeRemoveCommand(), a.volumeBackupCommand(), a.volumeRestoreCommand(),
		a.volumeListBackupsCommand(), a.volumeVerifyCommand(), a.volumeJobsCommand(), a.volumeCancelCommand(),
		a.volumeKeyCommand())
}

func (a *app) volumeListCommand() *cobra.Command {
	var node string
	c := &cobra.Command{
		Use: "list", Short: "List volumes", Args: exactly(0, "no arguments"),
		Long: "List volumes sorted by name, with the instances that use them. Launching the first instance with a volume creates it.",
		RunE: func(c *cobra.Command, _ []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			volumes, err := collect(api.AllVolumes(c.Context(), given(node)))
			if err != nil {
				return err
			}
			return a.write(volumes, func(w io.Writer) { a.printVolumes(w, volumes) })
		},
	}
	c.Flags().StringVar(&node, "node", "", "only volumes on this `NODE`, by id or uid")
	return c
}

const volumeRemoveLong = `Remove a volume and delete its files. This is refused while an instance uses the volume,
even a stopped one. The node deletes the files as soon as it gets the request; until
then, the volume is listed as removing.`

func (a *app) volumeRemoveCommand() *cobra.Command {
	var node string
	c := &cobra.Command{
		Use:   "remove VOLUME",
		Short: "Remove a volume and delete its files",
		Long:  volumeRemoveLong,
		Args:  exactly(1, "the name of a volume"),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			removed, err := api.RemoveVolume(c.Context(), args[0], given(node))
			if e, ok := errors.AsType[*muster.Error](err); ok {
				e.Message = strings.Replace(e.Message, "with nodeId", "with --node", 1)
			}
			if err != nil {
				return err
			}
			return a.write(removed, func(w io.Writer) { a.printVolumes(w, []*client.Volume{removed}) })
		},
	}
	c.Flags().StringVar(&node, "node", "",
		"`NODE` of the volume, by id or uid, if several nodes have a volume of this name")
	return c
}

func (a *app) printVolumes(w io.Writer, volumes []*client.Volume) {
	t := &table{paint: a.painter(), whole: []int{0}}
	t.add("NAME", "NODE", "STATE", "INSTANCES")
	for _, v := range volumes {
		node, state := "(gone)", "there"
		if v.Node != nil {
			node = string(v.Node.ID)
		}
		if v.Removing {
			state = "removing"
		}
		users := make([]string, len(v.Instances))
		for i, user := range v.Instances {
			users[i] = string(user.ID)
		}
		t.add(v.Name, node, state, strings.Join(users, " "))
	}
	t.print(w)
}

func (a *app) volumeNames(ctx context.Context, _ *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return offer(ctx, a, func(ctx context.Context, api *client.Client) iter.Seq2[*client.Volume, error] {
		return api.AllVolumes(ctx, nil)
	}, func(v *client.Volume) cobra.Completion { return v.Name })
}

// volumeMounts parses NAME:/path and /host/path:/path, optionally followed by :ro or :rw.
func volumeMounts(list []string) ([]muster.VolumeMount, error) {
	var mounts []muster.VolumeMount
	for _, entry := range list {
		source, rest, _ := strings.Cut(entry, ":")
		inside, mode, hasMode := strings.Cut(rest, ":")
		mode = strings.ToLower(mode)
		if source == "" || inside == "" || hasMode && mode != "ro" && mode != "rw" {
			return nil, usageError(
				"--volume %s is not NAME:/PATH or /HOST/PATH:/PATH, optionally followed by :ro", quote(entry))
		}
		m := muster.VolumeMount{Path: inside, ReadOnly: mode == "ro"}
		if path.IsAbs(source) {
			m.HostPath = source
		} else {
			m.Name = source
		}
		mounts = append(mounts, m)
	}
	return mounts, nil
}

// mountText formats a mount in the syntax of --volume.
func mountText(m muster.VolumeMount) string {
	text := m.Name + m.HostPath + ":" + m.Path
	if m.ReadOnly {
		text += ":ro"
	}
	return text
}

func mountTexts(mounts []muster.VolumeMount) string {
	texts := make([]string, len(mounts))
	for i, m := range mounts {
		texts[i] = mountText(m)
	}
	return strings.Join(texts, ", ")
}

// volumeTexts lists the volumes of a node.
func volumeTexts(volumes []client.VolumeState) string {
	names := make([]string, len(volumes))
	for i, v := range volumes {
		names[i] = v.Name
		if v.Removing {
			names[i] += " (removing)"
		}
	}
	return strings.Join(names, ", ")
}

// diskLimit formats a disk limit; empty if there is none.
func diskLimit(mb int) string {
	if mb == 0 {
		return ""
	}
	return strconv.Itoa(mb) + " MiB"
}

// cleanHostPaths validates the paths of --allow-host-path.
func cleanHostPaths(list []string) ([]string, error) {
	var paths []string
	for _, p := range list {
		p = path.Clean(p)
		if err := muster.CheckPath("--allow-host-path", p); err != nil {
			return nil, usageError("%w", err)
		}
		paths = append(paths, p)
	}
	return paths, nil
}
