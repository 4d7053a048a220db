package sim

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// reportTime is how long a node may take to record that an old instance of a slot has ended.
const reportTime = 15 * time.Second

// checkEarlier checks that no record says for longer than reportTime that an old instance on this node still serves a slot, when its
// container has exited. It looks at slots whose last attempt has ended.
func (a *agent) checkEarlier() {
	if a.core.Phase.CheckReady() != nil || a.host.engine.down {
		return
	}
	for _, name := range jobNames {
		j := a.core.Table.Job(name)
		for i := range 8 {
			if !j.WantsSlot(i) {
				break
			}
			rec := a.core.Table.Slot(j.Slot(i))
			if rec == nil || !rec.State.Final() {
				continue
			}
			if rec.OldInstance == nil || rec.OldInstance.StartedAt.IsZero() || rec.OldInstance.Node != a.id {
				continue
			}
			c := a.host.engine.find(rec.OldInstance.ContainerID)
			if c != nil && c.State == runtime.Exited && min(a.now().Sub(c.FinishedAt), a.now().Sub(rec.FinishedAt)) > reportTime {
				a.sim.violate("untrue", "%s says that %s serves %s, but it has ended", a.host.name, c.Labels.Task(), rec.Key)
			}
		}
	}
}

// revives reports whether a container with the labels l is the old instance that, by the table, still serves its slot on this host.
// Such a container may start again although its epoch is old, also if a rival attempt wins the record while it starts.
func (h *host) revives(l runtime.Labels) bool {
	if h.agent == nil {
		return true // it may have been about to
	}
	k := record.SlotKey{Job: l.Job, Incarnation: l.Incarnation, Slot: l.Slot}
	begun := h.agent.reviving[k] == l.Epoch
	delete(h.agent.reviving, k)
	return begun || h.agent.isEarlier(k, l.Epoch)
}

// reusesSince reports whether an attempt on this host with at least that epoch has set out to start the container. A rollback does so
// with the old instance, which keeps the epoch in its labels. A rival attempt may win the record while it starts.
func (h *host) reusesSince(c *runtime.Container, epoch uint64) bool {
	begun := h.agent.reusing[c.ID]
	delete(h.agent.reusing, c.ID)
	return begun >= epoch
}

// noteStart records why the table allows a start with an old epoch, since the table may change before the container runs.
func (a *agent) noteStart(start action.Start) {
	if a.isEarlier(start.Key, start.Epoch) {
		a.reviving[start.Key] = start.Epoch
	}

	rec := a.core.Table.Slot(start.Key)
	if rec != nil && rec.Owner() == a.id && rec.ReusedContainer != "" {
		a.reusing[rec.ReusedContainer] = rec.RunEpoch()
	}
}

// isEarlier reports whether, by this node's table, its instance with that epoch is the old one that still serves slot k.
func (a *agent) isEarlier(k record.SlotKey, epoch uint64) bool {
	rec := a.core.Table.Slot(k)
	return rec != nil && rec.OldInstance != nil && rec.OldInstance.Node == a.id && rec.OldInstance.Epoch == epoch
}
