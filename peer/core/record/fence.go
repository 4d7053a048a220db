package record

import (
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// With on_partition "freeze", two copies of a task must never write to the same volume, wherever that is. As
// long as the job lives, the record of the slot sees to that. But when the job is removed and created again,
// that record is gone, and the container may live on: its agent may have died, or be out of reach. So the
// home of the slot names the volumes too, and stays. Only that node may start the slot of the new job, until it
// says that the container is gone.

// FencedVolumes lists the named volumes that only one copy of a task may write to.
func FencedVolumes(spec *api.Job, slot int) (names []string) {
	if !spec.Frozen() || LifecycleOf(spec).Global {
		return nil
	}
	for _, v := range spec.WrittenVolumes() {
		names = append(names, v.For(slot).Source)
	}
	return names
}

// IsPath reports whether a source of a Home is a path, and not the name of a volume.
func IsPath(source string) bool { return strings.HasPrefix(source, "/") }

// OfIncarnation reports whether the home was written for the present life of its job.
func (h *Pin) OfIncarnation(k SlotKey) bool { return h.Stamp.Mid >= PinMid(k, 0) }
