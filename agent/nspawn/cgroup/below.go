package cgroup

import "path/filepath"

// Below returns a group inside this one. The limits of both apply to it. It creates nothing.
func (g Group) Below(name string) Group {
	down := Group{V2: g.V2, Base: g.Dirs[unified], Dirs: map[string]string{}, Inner: true}
	for controller, dir := range g.Dirs {
		down.Dirs[controller] = filepath.Join(dir, name)
	}
	return down
}

// Here returns the group that the process is in now, so that the process can return to it.
func Here() (Group, error) {
	own, err := locate("")
	if err != nil {
		return Group{}, err
	}
	return Group{Dirs: own.dirs}, nil
}
