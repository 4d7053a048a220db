package core

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// SetContainers records the containers of this node as the drivers listed them at the time at. Unlisted has the drivers that could not
// list theirs. The Core keeps both arguments.
func (c *Core) SetContainers(listed []action.Container, unlisted map[string]bool, at time.Time) {
	c.listing, c.ledgerCache = action.Listing{Containers: listed, Unlisted: unlisted, At: at}, nil
}

// Listing returns the last list of this node's containers. It must not be changed.
func (c *Core) Listing() action.Listing { return c.listing }

// RunningContainer returns the running container of an attempt of this node, or nil. That may be the container of an older attempt, which
// the node kept when it was awarded the slot again, as after a failed update, or when it reclaimed the slot.
func (c *Core) RunningContainer(id api.TaskID) *action.Container {
	kept, j := "", c.index.Jobs[id.Job]
	if j != nil {
		switch a := c.index.Slot(j.Slot(id.Index)); {
		case a == nil:
		case a.Owner() == c.cfg.ID && a.Ran() == id.Epoch:
			kept = a.ContainerID
		case a.Owner() == c.cfg.ID && a.Earlier == nil && a.ReusedContainer != "" && a.OwnedSince() <= id.Epoch && id.Epoch < a.Ran():
			kept = a.ReusedContainer // the caller has not heard yet that the slot was reclaimed once more
		case a.Earlier != nil && a.Earlier.Node == c.cfg.ID && a.Earlier.Epoch == id.Epoch: // it serves until its successor is good
			kept = a.Earlier.ContainerID
		}
	}
	for i := range c.listing.Containers {
		h := &c.listing.Containers[i]
		if j != nil && h.Labels.Incarnation != j.Incarnation() {
			continue // a removed job of the same name, which may be of another project, is still stopping
		}
		if h.State == runtime.Running && (h.Labels.Task() == id || h.ID == kept) {
			return h
		}
	}
	return nil
}

// containerIn returns the id of this node's container for the attempt with that epoch at slot k, or "".
func (c *Core) containerIn(k record.SlotKey, epoch uint64) string {
	i := slices.IndexFunc(c.listing.Containers, func(h action.Container) bool { return h.Key() == k && h.Labels.Epoch == epoch })
	if i < 0 {
		return ""
	}
	return c.listing.Containers[i].ID
}

// listedContainer returns this node's container with that id, or nil.
func (c *Core) listedContainer(id string) *runtime.Container {
	i := slices.IndexFunc(c.listing.Containers, func(h action.Container) bool { return h.ID == id })
	if i < 0 {
		return nil
	}
	return &c.listing.Containers[i].Container
}

// noteStopAsked notes when a container was first told to stop, so that its exit does not count as a failure.
func (c *Core) noteStopAsked(id string, now time.Time) {
	if _, ok := c.stopAsked[id]; !ok {
		c.stopAsked[id] = now
	}
}

// stop stops a container. A failure is only logged, since the next tick asks again.
func (f *nodeFlow) stop(s action.Stop) {
	log := f.core.log.WithField("task", s.Container.Labels.Task())
	log.WithField("why", s.Why.String()).Info("stopping")
	err := f.core.endContainer(f.Flow, s.Container, s.Grace)
	if err != nil && !errors.Is(err, runtime.ErrNotFound) {
		log.WithError(err).Warn("stop failed, trying again")
	}
}

// remove deletes an exited container. A failure is only logged, since the next tick asks again.
func (f *nodeFlow) remove(r action.Remove) {
	if err := f.Do(effect.Delete{Container: r.Container}); err != nil && !errors.Is(err, runtime.ErrNotFound) {
		f.core.log.WithField("task", r.Container.Labels.Task()).WithError(err).Warn("remove failed, trying again")
	}
}

// unwantedHere returns the set of global jobs, which have one task on each suitable node, that want none on this node.
func (c *Core) unwantedHere(w *world.World) map[string]bool {
	runs, out := map[string]bool{}, map[string]bool{}
	for _, h := range c.listing.Containers {
		if j := c.index.Jobs[h.Labels.Job]; j != nil && h.Key() == j.Slot(api.NodeIndex(c.cfg.ID)) && h.State != runtime.Exited {
			runs[h.Labels.Job] = true
		}
	}
	for name, j := range c.index.Jobs {
		if j.Lifecycle().Global && !w.WantsOn(j, w.Node(c.cfg.ID), runs[name]) {
			out[name] = true
		}
	}
	return out
}

// EndReaders reports as failed the tasks of this node that read replicas of the volumes, such as backups, because these replicas are
// being promoted. It returns their containers, which the caller has to stop before other tasks write to the volumes.
func (c *Core) EndReaders(volumes []string, now time.Time) (ends []action.Container) {
	for _, h := range c.listing.Containers {
		j := c.index.Jobs[h.Labels.Job]
		if h.State == runtime.Exited || j == nil {
			continue
		}
		k := h.Key()
		spec := cmp.Or(j.SpecOf(h.Labels.TemplateHash), &j.Spec)
		read := slices.DeleteFunc(spec.CopiesRead(k.Slot), func(name string) bool { return !slices.Contains(volumes, name) })
		if len(read) == 0 {
			continue
		}
		ends = append(ends, h)
		if a := c.index.Slot(k); a != nil && a.Ran() == h.Labels.Epoch {
			c.report(action.Report{
				Key: k, Epoch: a.Epoch(), State: api.Failed, Failed: true,
				Reason: reason.New(reason.ReplicaPromoted, c.cfg.Name, read[0]).String(),
			}, now)
		}
	}
	return ends
}

// headStart is how long before this node stops a task the other nodes hear of it, so that they send it no new connections.
const headStart = time.Second

// When several agents share a machine and one dies, its containers keep running: their engine, or the kernel, is still there. By then
// their slots run elsewhere, so another agent on the machine has to end them. It does so only if three things are true: the table does
// not want the container, gossip has reported its node dead for a while, and nobody holds the lock that the agent of that node holds
// while it runs. The lock tells a dead agent from one that is only cut off.

// leftoverAfter is how long gossip has to report a node dead before its containers are ended, unless Config.Leftover says otherwise.
const leftoverAfter = 60 * time.Second

// WhyLeftover returns why this agent should stop a container that a dead agent on the same machine has left, or nil if it should not.
func (c *Core) WhyLeftover(h runtime.Container, now time.Time) *reason.Reason {
	l := h.Labels
	if !c.acts() || !c.longDead(l.Node, now) || !c.index.CanRead(l.Job) { // a node that can read the job may want it
		return nil
	}
	o := reconcile.Leftover{
		Container: h, Job: c.index.Jobs[l.Job], Slot: c.index.Slot(record.SlotKey{Job: l.Job, Incarnation: l.Incarnation, Slot: l.Slot}),
		IncarnationsKnown: c.incarnationsKnown(c.view(now)), Now: now,
	}
	m := c.index.Members[l.Node]
	o.Gone = m == nil && o.IncarnationsKnown || m != nil && m.Removed
	return o.WhyEnd()
}

// longDead reports whether gossip has reported a node dead or gone for Config.Leftover. Cluster.Dead, which is faster, does not count. A
// node that gossip does not name was dead before this one started.
func (c *Core) longDead(id api.NodeID, now time.Time) bool {
	since := c.cfg.Started
	if m, ok := c.cfg.Cluster.Newest()[string(id)]; ok {
		if m.Status == members.Alive {
			return false
		}
		since = m.Since
	}
	return now.Sub(since) >= c.cfg.Leftover
}

// AnyLeftovers reports whether a dead or removed node may have left containers on this machine. If not, the caller need not list the
// containers of other nodes.
func (c *Core) AnyLeftovers(now time.Time) bool {
	if now.Sub(c.cfg.Started) < c.cfg.Leftover {
		return false
	}
	for id, n := range c.nodes(now) {
		if id != c.cfg.ID && !n.Alive && c.longDead(id, now) {
			return true
		}
	}
	for _, m := range c.index.Members {
		if m.Removed {
			return true
		}
	}
	return false
}
