package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// host is a machine with its disk, engine and clock, and its agent, if one runs. A host that is
// wiped becomes another node of the cluster.
type host struct {
	sim      *Sim
	index    int
	name     string
	id       api.NodeID
	home     int // the home in which the host is behind NAT; 0 if all hosts can dial it
	room     api.Resources
	disk     disk
	lags     time.Duration // until then, records from other nodes come late
	old      *disk         // a backup of the disk, or nil
	engine   engine
	skew     time.Duration // the error of the host's clock
	boots    int
	agent    *agent        // nil while none runs
	stopped  time.Duration // until then, the agent is paused, and messages to it wait
	bidDelay time.Duration // how long the agent takes to compute a bid
	load     load
	outside  bool   // the host was not healed, so what it does is not counted
	draining bool   // its node drains
	zone     string // the value of its node's label "zone"
	pool     string // the pool that its node is dedicated to
	leaving  bool   // its agent was told to leave
	left     bool   // it has left for good, and is not started again

	unpluggedAt time.Duration // when the host lost power on the others' subnet; 0 if it has not
	detachedAt  time.Duration // when the host lost that subnet, while it kept its carrier; 0 if it has not

	loss    *world.TableLoss // the note that its table is lost; nil if it is not
	amnesic bool             // all tables are lost, and no user has given up this one

	stoppingAtLoss map[string]bool // the containers that were told to stop before the table was lost

	unmounted bool                    // the disk with the data of tasks is not mounted
	mounts    map[string]core.Mounted // the mounts that its agent has saved on disk
}

// disk is what remains when an agent ends.
type disk struct {
	records map[string]gossip.Record
	meta    gossip.Meta
	off     core.DownMembers // the members that are off
}

func (d disk) copy() disk {
	return disk{records: maps.Clone(d.records), off: d.off,
		meta: gossip.Meta{Floor: d.meta.Floor, LastSync: d.meta.LastSync, Heard: maps.Clone(d.meta.Heard)}}
}

// clock returns the time by the host's own clock.
func (h *host) clock() time.Time { return epoch.Add(h.sim.now + h.skew) }

// changed has the agent list the containers soon.
func (h *host) changed() {
	a := h.agent
	if a == nil {
		return
	}
	a.after(h.sim.between(time.Millisecond, 30*time.Millisecond), func() {
		a.relist()
		a.tickSoon()
	})
}

// awake reports whether an agent runs and is not paused.
func (h *host) awake() bool { return h.agent != nil && h.sim.now >= h.stopped }

// runs reports whether the container is running on the host.
func (h *host) runs(c *runtime.Container) bool {
	return c.Labels.Node == h.id && c.State == runtime.Running
}

// boot starts an agent on the host.
func (h *host) boot() {
	if h.agent != nil || h.left {
		return
	}
	h.boots = h.boots + 1
	h.leaving = false
	h.stopped = 0
	h.agent = newAgent(h, fmt.Sprintf("%s-b%d", h.name, h.boots))
	h.sim.checkAccepted(h.agent)
	h.sim.appeared(h)
}

// kill ends the agent. Its containers go on. What it has not written to disk is lost.
func (h *host) kill() {
	if h.agent == nil {
		return
	}
	a := h.agent
	h.agent = nil
	a.core.StopFlows()
	h.sim.vanished(h, a)
}

// upgrade ends the agent, which tells the others that it will be back, and starts it again.
func (h *host) upgrade(takes time.Duration) {
	if !h.awake() {
		return
	}
	h.sayGoodbye()
	h.sim.after(20*time.Millisecond, h.kill)
	h.sim.after(takes, h.boot)
}

// sayGoodbye has the agent tell the others that it stops, and will be back.
func (h *host) sayGoodbye() {
	self, boot := h.agent.id, h.agent.boot
	for _, id := range h.agent.core.Peers.Alive() {
		h.agent.send(api.NodeID(id), func(dst *agent) { dst.core.Peers.NoteRestartAnnouncement(self, boot, time.Minute, dst.now()) })
	}
}

// reboot is like upgrade, and also ends all containers.
func (h *host) reboot(takes time.Duration) {
	if h.awake() {
		h.upgrade(takes)
		h.sim.after(20*time.Millisecond, h.crash)
	}
}

// crash ends the agent and all containers.
func (h *host) crash() {
	h.kill()
	h.engine.killAll()
}

// wipe empties the data directory. The host comes back as another node, and its containers stay.
func (h *host) wipe() {
	h.kill()
	h.sim.lostDisk(h, disk{})
	h.disk = disk{records: map[string]gossip.Record{}}
	h.old = nil
	h.draining = false
	h.zone = ""
	h.sim.retire(h)
}

// ready reports whether an agent runs on h and is ready.
func (h *host) ready() bool { return h.agent != nil && h.agent.core.Phase.CheckReady() == nil }

// restore puts back an earlier copy of the disk.
func (h *host) restore() {
	h.kill()
	if h.old != nil {
		h.sim.rewound = true
		h.sim.lostDisk(h, *h.old)
		h.disk = h.old.copy()
	}
}

// counts adds n to a counter of the run, unless the host was not healed and no healed node can reach it.
func (h *host) counts(figure *int, n int) {
	if !h.outside || slices.Contains(h.sim.halfBrokenInReach(h.sim.healed()), h.agent) {
		*figure += n
	}
}
