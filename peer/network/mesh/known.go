package mesh

import (
	"maps"
	"slices"
	"strings"
)

// Known returns the names by which tasks of a project that are on these networks reach the services that there are
// now, the short ones first. ".shop" stands for all names that end with it.
func (m *Mesh) Known(project string, networks []string) []string {
	return m.plan.Load().known(projectOf(project), networks)
}

func (d directory) known(project string, networks []string) []string {
	own, others := map[string]bool{}, map[string]bool{}
	for s := range d.jobs.Values() {
		others["."+projectOf(s.Project)], others[s.Job] = true, true
		if projectOf(s.Project) != project && !overlap(s.Networks, networks) {
			continue
		}
		for _, name := range append([]string{s.Name, s.Job}, s.Aliases...) {
			own[strings.ToLower(name)] = true
		}
	}
	maps.DeleteFunc(others, func(name string, _ bool) bool { return own[name] })
	return append(slices.Sorted(maps.Keys(own)), slices.Sorted(maps.Keys(others))...)
}
