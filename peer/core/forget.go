package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// The home of a slot stays when its job is removed, so that a new job of that name finds its data again. But jobs
// with names of their own come and go by the thousand, so it does not stay for ever.

const homeWeeks = 4 // a home goes so many times Config.Forget after its job was removed; that of a batch job after one

const homeLooks = 1000 // a node looks for homes to be forgotten so often in that time

const homesAtOnce = 500 // and writes so many records each time

// forgetHomes notes for jobs that this node would coordinate since when they are removed, and removes their homes
// when it is time.
func (c *Core) forgetHomes(w *World) {
	if w.Now.Sub(c.homesAt) < c.cfg.Forget/homeLooks || !c.livesKnown(w) || !c.trustsDates(w) {
		return
	}
	c.homesAt = w.Now
	var out []*Home
	for k, h := range c.index.homes {
		next := h.aged(c.index.jobs[k.Job], c.cfg.Forget, w.Now)
		if next == nil || !c.index.canRead(k.Job) || w.mayBeFenced(h) || slices.Index(Ranks(k.Job, api.FormatTwo, w.Nodes), c.cfg.ID) != 0 {
			continue
		}
		next.Stamp = c.writer.Next(h.Stamp)
		out = append(out, next)
	}
	slices.SortFunc(out, func(a, b *Home) int { return cmp.Or(cmp.Compare(a.Key.Job, b.Key.Job), a.Key.Slot-b.Key.Slot) })
	for _, h := range out[:min(len(out), homesAtOnce)] {
		c.put(h.record, w.Now)
	}
}

// aged returns the version of a home that says since when its job is removed, or that it is there again, or that
// the home is removed too. It returns nil if h says all that. J is the job of that name, or nil.
func (h *Home) aged(j *JobRecord, week time.Duration, now time.Time) *Home {
	next := *h
	switch exists := j != nil && !j.Removed; {
	case h.Removed, exists && h.Forget.IsZero():
		return nil
	case exists:
		next.Forget = time.Time{}
	case h.Node == "" && len(h.Left) == 0, !h.Forget.IsZero() && now.After(h.Forget):
		next = Home{Removed: true, Key: h.Key, Stamp: h.Stamp}
	case h.Forget.IsZero() && j != nil && j.Lifecycle().Batch:
		next.Forget = now.Add(week).UTC()
	case h.Forget.IsZero():
		next.Forget = now.Add(homeWeeks * week).UTC()
	default:
		return nil
	}
	return &next
}

// mayBeFenced reports whether a home may still keep a second copy of a task from its volumes, see fence.
func (w *World) mayBeFenced(h *Home) bool {
	n := w.Node(h.Node)
	return h.Node != "" && !n.Left && n.Member && slices.ContainsFunc(h.Sources, func(source string) bool { return !isPath(source) })
}
