package order

import "github.com/muster-cloud/muster/model"

// Behind returns a service, and those to which the depends_on of the wanted releases leads from it.
func Behind(services map[model.AppID]Service, id model.AppID) []model.AppID {
	return reachable(id, func(id model.AppID) []model.AppID { return services[id].Needs }, nil)
}

// reachable returns start and all that its edges lead to, in that order, without passing through stop.
func reachable[T comparable](start T, edges func(T) []T, stop []T) (found []T) {
	seen := map[T]bool{}
	for _, node := range stop {
		seen[node] = true
	}
	for todo := []T{start}; len(todo) > 0; todo = todo[1:] {
		if node := todo[0]; !seen[node] {
			seen[node] = true
			found = append(found, node)
			todo = append(todo, edges(node)...)
		}
	}
	return found
}
