package world

import "github.com/exitae337/orchestergo/peer/core/record"

// Pin returns the home of slot k of j, or nil if it has none.
func (w *World) Pin(j *record.Job, k record.SlotKey) *record.Pin {
	if w.Pins == nil || j == nil || j.Lifecycle().Global {
		return nil
	}
	h := w.Pins(k.Pin())
	if len(h.Holds(&j.Spec)) == 0 {
		return nil
	}
	return h
}
