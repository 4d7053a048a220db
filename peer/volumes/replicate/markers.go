package replicate

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// A copy vanishes with its volume if somebody runs docker volume prune. To notice that, the node keeps a marker file for each complete
// copy in Config.Dir. The file is named after the volume and holds its incarnation. It is emptied when orch itself removes or promotes
// the copy.

// markComplete records in a marker file that this node has a complete copy of a volume.
func (rep *Replicator) markComplete(volume string) {
	rep.writeMarker(volume, fmt.Sprint(rep.volumeInfo(volume).Incarnation))
}

// markGone empties the marker file of a volume, since this node is no longer expected to have a complete copy.
func (rep *Replicator) markGone(volume string) { rep.writeMarker(volume, "") }

// reportIfLost is called when this node finds no complete copy of a volume. It publishes an event if the marker says that it had one.
func (rep *Replicator) reportIfLost(volume string) {
	if rep.markedIncarnation(volume) == fmt.Sprint(rep.volumeInfo(volume).Incarnation) {
		rep.notify(volume, api.EventVolumeDamaged,
			"the copy and all its snapshots are missing, possibly after docker volume prune; creating a new copy")
		rep.markGone(volume)
	}
}

func (rep *Replicator) markedIncarnation(volume string) string {
	if rep.cfg.Dir == "" {
		return ""
	}
	b, _ := os.ReadFile(filepath.Join(rep.cfg.Dir, volume)) // a missing file counts as an empty one
	return string(b)
}

// writeMarker notes in a file outside the volume whether this node has a complete copy, so that the copy's
// disappearance can be noticed. The incarnation identifies the volume, and is "" if there is no copy. A failure is only
// logged.
func (rep *Replicator) writeMarker(volume, incarnation string) {
	if rep.cfg.Dir == "" { // markers are disabled
		return
	}
	if rep.markedIncarnation(volume) == incarnation {
		return
	}

	err := os.MkdirAll(rep.cfg.Dir, 0o700)
	if err == nil {
		err = atomicfile.Save(filepath.Join(rep.cfg.Dir, volume), []byte(incarnation))
	}
	if err != nil {
		rep.cfg.Log.WithError(err).WithField("volume", volume).Warn("failed to record whether this node has a complete copy")
	}
}
