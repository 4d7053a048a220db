package world

import (
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// FencingPin returns the home of slot k if a task of an earlier job of that name may still write there to a volume of
// the slot, and nil otherwise.
func (w *World) FencingPin(j *record.Job, k record.SlotKey) *record.Pin {
	if w.Pins == nil || !j.Spec.Frozen() {
		return nil
	}
	h := w.Pins(k.Pin())
	if h == nil || h.Node == "" || h.OfIncarnation(k) || !slices.ContainsFunc(record.FencedVolumes(&j.Spec, k.Slot), func(name string) bool { return slices.Contains(h.Sources, name) }) {
		return nil
	}
	if n := w.Node(h.Node); n.Left || !n.Member {
		return nil
	}
	return h
}
