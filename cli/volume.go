package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

func (a *app) volumeCommand() *cobra.Command {
	return group("volume", "Volumes: directories on nodes that outlive instances",
		a.volumeListCommand(), a.volumeRemoveCommand(), a.volumeBackupCommand(), a.volumeRestoreCommand(),
		a.volumeListBackupsCommand(), a.volumeVerifyCommand(), a.volumeJobsCommand(), a.volumeCancelCommand(),
		a.volumeAcceptCommand(), a.volumeKeyCommand())
}

func (a *app) volumeListCommand() *cobra.Command {
	var node string
	c := &cobra.Command{
		Use: "list", Short: "List volumes", Args: exactly(0, "no arguments"),
		Long: "List volumes sorted by name, with their users, size and last backup. The first use creates a\n" +
			"volume, and the first app that uses it owns it.",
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

const volumeRemoveLong = `Remove a volume and delete its files. This is refused while an instance or an app uses
the volume, even a stopped one. The node deletes the files as soon as it gets the request;
until then, the volume is listed as removing.`

func (a *app) volumeRemoveCommand() *cobra.Command {
	var node string
	var force bool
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
			if force {
				return a.finishVolume(api.ForceRemoveVolume(c.Context(), args[0], given(node)))
			}
			return a.finishVolume(api.RemoveVolume(c.Context(), args[0], given(node)))
		},
	}
	c.Flags().StringVar(&node, "node", "",
		"`NODE` of the volume, by id or uid, if several nodes have a volume of this name")
	c.Flags().BoolVar(&force, "force", false, "also if a stopped app uses it, which then starts with an empty volume")
	return c
}

const volumeAcceptLong = `Accept the directory that is in the place of a volume, after you have replaced it on
purpose, such as by a copy on a larger disk. Apps that wait for the volume start with
that directory, and later backups are made of it. If a disk is just not mounted, mount it
instead.`

func (a *app) volumeAcceptCommand() *cobra.Command {
	var node string
	c := &cobra.Command{
		Use:   "accept VOLUME",
		Short: "Accept a directory that you have put in the place of a volume",
		Long:  volumeAcceptLong,
		Args:  exactly(1, aVolume),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			return a.finishVolume(api.AcceptVolume(c.Context(),
				model.AcceptVolumeInput{Name: args[0], NodeID: given(node)}))
		},
	}
	c.Flags().StringVar(&node, "node", "",
		"`NODE` of the directory, by id or uid, if several nodes have a volume of this name")
	return c
}

// finishVolume prints the result of a change of a volume.
func (a *app) finishVolume(v *client.Volume, err error) error {
	if e, ok := errors.AsType[*model.Error](err); ok {
		e.Message = strings.Replace(e.Message, "with nodeId", "with --node", 1)
	}
	if err != nil {
		return err
	}
	return a.write(v, func(w io.Writer) { a.printVolumes(w, []*client.Volume{v}) })
}

func (a *app) printVolumes(w io.Writer, volumes []*client.Volume) {
	t := &table{paint: a.painter(), whole: []int{0}}
	t.add("NAME", "NODE", "STATE", "INSTANCES", "OWNER", "OTHER APPS", "SIZE", "LAST BACKUP")
	for _, v := range volumes {
		node := "(gone)"
		if v.Node != nil {
			node = string(v.Node.ID)
		}
		users := make([]string, len(v.Instances))
		for i, user := range v.Instances {
			users[i] = string(user.ID)
		}
		owner := v.Owner
		if owner != "" && !slices.Contains(v.Apps, owner) {
			owner += " (left behind)"
		}
		others := slices.DeleteFunc(slices.Clone(v.Apps), func(path string) bool { return path == v.Owner })
		var size, backup string
		if v.Size != nil {
			size = fmt.Sprintf("%.1f MiB", float64(*v.Size)/(1<<20))
		}
		if v.LastBackup != nil {
			backup = ago(time.Now(), v.LastBackup.At) + " ago"
		}
		t.add(v.Name, node, volumeState(v), strings.Join(users, " "), owner, strings.Join(others, " "), size, backup)
	}
	t.print(w)
}

func volumeState(v *client.Volume) string {
	switch {
	case v.Removing:
		return "removing"
	case v.Status == "" || v.Status == model.VolumePresent: // older servers have no status
		return "there"
	}
	return strings.ToLower(string(v.Status))
}

func (a *app) volumeNames(ctx context.Context, _ *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return offer(ctx, a, func(ctx context.Context, api *client.Client) iter.Seq2[*client.Volume, error] {
		return api.AllVolumes(ctx, nil)
	}, func(v *client.Volume) cobra.Completion { return v.Name })
}

// volumeMounts parses NAME:/path and /host/path:/path, optionally followed by :ro, :rw, :shared or :ro,shared.
func volumeMounts(list []string) ([]model.VolumeMount, error) {
	var mounts []model.VolumeMount
	for _, entry := range list {
		source, rest, _ := strings.Cut(entry, ":")
		inside, mode, hasMode := strings.Cut(rest, ":")
		options := strings.Split(strings.ToLower(mode), ",")
		shared := slices.Contains(options, "shared")
		options = slices.DeleteFunc(options, func(option string) bool { return option == "shared" })
		mode = strings.Join(options, ",")
		if source == "" || inside == "" || hasMode && len(options) > 0 && mode != "ro" && mode != "rw" {
			return nil, usageError(
				"--volume %s is not NAME:/PATH or /HOST/PATH:/PATH, optionally followed by :ro or :shared",
				quote(entry))
		}
		m := model.VolumeMount{Path: inside, ReadOnly: mode == "ro", Shared: shared}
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
func mountText(m model.VolumeMount) string {
	text := m.Name + m.HostPath + ":" + m.Path
	switch {
	case m.ReadOnly && m.Shared:
		text += ":ro,shared"
	case m.ReadOnly:
		text += ":ro"
	case m.Shared:
		text += ":shared"
	}
	return text
}

func mountTexts(mounts []model.VolumeMount) string {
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
		if err := model.CheckPath("--allow-host-path", p); err != nil {
			return nil, usageError("%w", err)
		}
		paths = append(paths, p)
	}
	return paths, nil
}
