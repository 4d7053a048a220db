package effect

import (
	"maps"
	"slices"
)

// A home that has lost its data is no source for copies or for a move: a volume is gone, its disk is not mounted, or it was set back
// to an earlier state. It sends nothing then. If a person moves its tasks, it stops them and hands over to a copy.

// InspectVolumes looks at volumes of this node.
type InspectVolumes struct {
	Volumes []string

	Lost   []string            // those that the engine does not have
	Mounts map[string][]string // the mount points below each of the others, sorted; nil for one that has none
}

// AllMounts lists the mount points below all volumes.
func (e *InspectVolumes) AllMounts() (all []string) {
	for _, name := range slices.Sorted(maps.Keys(e.Mounts)) {
		all = append(all, e.Mounts[name]...)
	}
	return all
}
