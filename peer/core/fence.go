package core

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// With on_partition "freeze", two copies of a task must never write to the same volume, wherever that is. As
// long as the job lives, the record of the slot sees to that. But when the job is removed and created again,
// that record is gone, and the container may live on: its agent may have died, or be out of reach. So the
// home of the slot names the volumes too, and stays. Only that node may start the slot of the new job, until it
// says that the container is gone.

// fenced lists the named volumes that only one copy of a task may write to.
func fenced(spec *api.Job, slot int) (names []string) {
	if !spec.Frozen() || LifecycleOf(spec).Global {
		return nil
	}
	for _, v := range spec.WrittenVolumes() {
		names = append(names, v.For(slot).Source)
	}
	return names
}

// isPath reports whether a source of a Home is a path, and not the name of a volume.
func isPath(source string) bool { return strings.HasPrefix(source, "/") }

// fence returns the home of slot k if a task of an earlier job of that name may still write there to a volume of
// the slot, and nil otherwise.
func (w *World) fence(j *JobRecord, k SlotKey) *Home {
	if w.Homes == nil || !j.Spec.Frozen() {
		return nil
	}
	h := w.Homes(k.Home())
	if h == nil || h.Node == "" || h.since(k) || !slices.ContainsFunc(fenced(&j.Spec, k.Slot), func(name string) bool { return slices.Contains(h.Sources, name) }) {
		return nil
	}
	if n := w.Node(h.Node); n.Left || !n.Member {
		return nil
	}
	return h
}

// since reports whether the home was written for the present life of its job.
func (h *Home) since(k SlotKey) bool { return h.Stamp.Mid >= ranAs(k, 0) }

// liftFences says of removed jobs that none of their containers is left on this node.
func (c *Core) liftFences(l *Local, now time.Time) {
	if len(l.Unlisted) > 0 {
		return // an engine may have containers that it has not listed
	}
	for k, h := range c.index.homes {
		if h.Node != c.cfg.ID || !slices.ContainsFunc(h.Sources, func(s string) bool { return !isPath(s) }) || c.runsAt(k, h) {
			continue
		}
		next := *h
		next.Sources = slices.DeleteFunc(slices.Clone(h.Sources), func(s string) bool { return !isPath(s) })
		if len(next.Sources) == 0 {
			next.Node, next.Name = "", ""
		}
		next.Stamp = c.writer.Next(h.Stamp)
		c.put(next.record, now)
	}
}

// runsAt reports whether the job of a home goes on, or a container of it is left here or may be on its way.
func (c *Core) runsAt(k HomeKey, h *Home) bool {
	j := c.index.jobs[k.Job]
	if !c.index.canRead(k.Job) || j != nil && !j.Removed && h.since(j.Slot(k.Slot)) {
		return true
	}
	for slot, m := range c.slots {
		if slot.Home() == k && m.work != nil {
			return true
		}
	}
	return slices.ContainsFunc(c.listing.Held, func(held Held) bool { return held.Key().Home() == k && held.State != runtime.Exited })
}
