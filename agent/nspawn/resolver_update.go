package nspawn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// resolversFile has the texts of /etc/resolv.conf that a running machine was given since its start.
const resolversFile = "resolvers.json"

// UpdateResolvers implements driver.Resolvers.
func (d *Driver) UpdateResolvers(ctx context.Context) error {
	text, err := d.Resolver()
	if err != nil {
		return err
	}
	ofNode := d.nodeResolvConf()
	var errs []error
	for m, r := range d.runningRecords() {
		hides := func(f model.FileMount) bool { return model.Within("/"+machine.ResolvConf, f.Path) }
		if r.Spec.Addr == "" || slices.ContainsFunc(r.Spec.Runtime.MountFiles, hides) {
			continue
		}
		wanted := text
		if r.Names {
			wanted = d.namesResolver(text, ofNode, r)
		}
		// Without name servers, as while the host changes networks, keep the old ones.
		if wanted == "" || wanted == r.ResolvConf && !machine.Exists(m.Path(resolversFile)) {
			continue
		}
		if err := d.updateResolver(ctx, m, wanted); err != nil && ctx.Err() == nil {
			errs = append(errs, fmt.Errorf("update the name servers of container %s: %w", m.Name, err))
		}
	}
	return errors.Join(errs...)
}

// updateResolver replaces the /etc/resolv.conf of a running machine, unless the machine has changed it.
func (d *Driver) updateResolver(ctx context.Context, m machine.Machine, text string) error {
	unlock, err := d.keys.lock(ctx, m.Name)
	if err != nil {
		return err
	}
	defer unlock()
	r, p, err := d.records(m)
	if err != nil { // a damaged record is reported elsewhere
		return nil
	}
	path := fmt.Sprintf("/proc/%d/root", p.Leader.PID)
	if machine.OrZero(r.Spec.Runtime.ReadOnly) { // the mount that systemd-nspawn was given is writable
		dir, _ := filepath.EvalSymlinks(m.Dir()) // an absolute link would lead back to the agent's mounts
		path = fmt.Sprintf("/proc/%d/root%s/root", p.Nspawn.PID, cmp.Or(dir, m.Dir()))
	}
	root, err := os.OpenRoot(path)
	if err != nil { // it has just ended
		return nil
	}
	defer root.Close()
	if !p.Leader.Alive() { // the PID may belong to another process
		return nil
	}
	text = r.WithSettings(text)
	given := []string{r.WithSettings(r.ResolvConf)}
	_ = m.Read(resolversFile, &given) // missing until the first change
	now, err := readResolver(root)
	first := r.ResolvLater && !machine.Exists(m.Path(resolversFile))
	if !first && (err != nil || now == text || now == "" || !slices.Contains(given, now)) {
		return nil
	}
	// Store both texts before the change, so that the next agent recognises either.
	if err := m.Replace(resolversFile, []string{now, text}); err != nil {
		return err
	}
	return r.Shift().RunAsRoot(func() error { return writeResolver(r, root, text) })
}

func writeResolver(r machine.Record, root *os.Root, text string) error {
	if !r.HasOwnEtc() {
		return machine.WriteResolver(root, text)
	}
	top, err := root.Open(".")
	if err != nil {
		return err
	}
	defer top.Close()
	return machine.Rootfs(machine.DescriptorPath(int(top.Fd()))).SetOwnResolver(text)
}

// readResolver reads /etc/resolv.conf below a root. The machine may have replaced it by anything, such as a pipe.
func readResolver(root *os.Root) (string, error) {
	f, err := root.OpenFile(machine.ResolvConf, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		return "", errors.New("it is not a regular file")
	}
	text, err := io.ReadAll(io.LimitReader(f, machine.MaxResolvConf))
	return string(text), err
}
