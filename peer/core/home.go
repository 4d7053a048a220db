package core

import "github.com/exitae337/orchestergo/peer/core/record"

// home returns the home of slot k of j, or nil if it has none.
func (w *World) home(j *record.Job, k record.SlotKey) *record.Pin {
	if w.Homes == nil || j == nil || j.Lifecycle().Global {
		return nil
	}
	h := w.Homes(k.Pin())
	if len(h.Holds(&j.Spec)) == 0 {
		return nil
	}
	return h
}
