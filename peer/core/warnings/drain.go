package warnings

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// OfDrain returns the warnings for the drain of a node.
func OfDrain(w *world.World, node api.NodeID) (warnings []api.Warning) {
	entries, _ := status.Volumes(w, "") // it fails only for a name
	entries = slices.DeleteFunc(entries, func(volume api.VolumeCopy) bool { return !MovesOff(volume, node) })
	status.AddHostDirectories(w, entries)

	for _, volume := range entries {
		if volume.Directory != "" {
			warnings = append(warnings, StaleDirectory(volume))
		}
	}
	return limited(warnings)
}

// MovesOff reports whether a drain of the node moves the volume to another node.
func MovesOff(volume api.VolumeCopy, node api.NodeID) bool {
	return volume.Node == node && volume.Used && !volume.Shared && len(volume.Jobs) > 0
}

// StaleDirectory returns the warning for a volume that is about to move away from its host directory.
func StaleDirectory(volume api.VolumeCopy) api.Warning {
	detail := fmt.Sprintf("%s on %s will be outdated or empty once volume %s has moved, so move any backup script that reads it",
		volume.Directory, volume.NodeName, volume.Name)
	return api.Warning{Code: api.WarnStaleDirectory, Subject: volume.Directory, Detail: detail}
}
