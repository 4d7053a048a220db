package status

import (
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Readable returns an error if there is a record of the job that this node cannot read.
func Readable(w *world.World, name string) error {
	u, ok := w.Index.Unreadable[name]
	if !ok {
		return nil
	}
	return api.Errorf(api.NewerRelease, "node %s cannot read job %s, which node %s wrote: %v", w.NodeName, name, w.DescribeWriter(u.Stamp), u.Why).
		WithHint("ask a node of the release that wrote it, or upgrade this one")
}

// Unreadable says which jobs this node cannot read, and why.
func Unreadable(w *world.World) (why []string) {
	for name, u := range w.Index.Unreadable {
		why = append(why, fmt.Sprintf("cannot read job %s, which node %s wrote, and leaves it and its tasks alone: %v", name, w.DescribeWriter(u.Stamp), u.Why))
	}
	return why
}
