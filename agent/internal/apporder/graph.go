package apporder

// Graph has the direct dependencies of apps. Both keys are results of Key. The value says whether the dependency has to
// be healthy.
type Graph map[string]map[string]bool

// Key identifies an app by its names, which are in lower case.
func Key(project, app string) string { return project + "/" + app }

// needs returns the direct and indirect dependencies of an app, because the app between two others may have completed
// or run elsewhere. Apps of different versions can form a cycle, whose members do not wait for each other.
func (g Graph) needs(app string) map[string]bool {
	all := g.reach(app)
	for other := range all {
		if _, mutual := g.reach(other)[app]; mutual {
			delete(all, other)
		}
	}
	return all
}

func (g Graph) reach(app string) map[string]bool {
	reached := map[string]bool{}
	for queue := []string{app}; len(queue) > 0; queue = queue[1:] {
		for other, healthy := range g[queue[0]] {
			before, seen := reached[other]
			reached[other] = before || healthy
			if !seen {
				queue = append(queue, other)
			}
		}
	}
	return reached
}
