package replicate

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/atomicfile"
)

// A copy goes with its volume if somebody prunes the volumes of the engine. So the node notes in its own directory of which volumes it
// has whole copies: each file there has the life of the volume whose name it has, or nothing if the copy has gone as it should.

// markComplete notes that this node has a whole copy of a volume.
func (c *Copies) markComplete(volume string) { c.writeMarker(volume, fmt.Sprint(c.known(volume).Life)) }

// markGone notes that nothing is amiss if this node has no whole copy of a volume.
func (c *Copies) markGone(volume string) { c.writeMarker(volume, "") }

// reportIfLost is told that this node has no whole copy of a volume, and makes an event of it if it had one.
func (c *Copies) reportIfLost(volume string) {
	if c.markedIncarnation(volume) == fmt.Sprint(c.known(volume).Life) {
		c.notify(volume, api.EventVolumeDamaged, "its copy has gone with all earlier moments, as after docker volume prune, and is made anew")
		c.markGone(volume)
	}
}

func (c *Copies) markedIncarnation(volume string) string {
	if c.cfg.Dir == "" {
		return ""
	}
	b, _ := os.ReadFile(filepath.Join(c.cfg.Dir, volume)) // without the file, nothing is known
	return string(b)
}

func (c *Copies) writeMarker(volume, life string) {
	if c.cfg.Dir == "" || c.markedIncarnation(volume) == life {
		return
	}
	err := os.MkdirAll(c.cfg.Dir, 0o700)
	if err == nil {
		err = atomicfile.Save(filepath.Join(c.cfg.Dir, volume), []byte(life))
	}
	if err != nil {
		c.cfg.Log.WithError(err).WithField("volume", volume).Warn("it cannot be noted whether this node has a whole copy")
	}
}
