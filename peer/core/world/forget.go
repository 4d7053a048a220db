package world

import (
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// MayBeFenced reports whether a home may still keep a second copy of a task from its volumes, see fence.
func (w *World) MayBeFenced(h *record.Pin) bool {
	n := w.Node(h.Node)
	return h.Node != "" && !n.Left && n.Member && slices.ContainsFunc(h.Sources, func(source string) bool { return !record.IsPath(source) })
}
