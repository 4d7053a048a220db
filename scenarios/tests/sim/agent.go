package sim

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// agent is one run of the program on a host. It decides with the code of real nodes. Events take
// the place of connections, disk and engine.
type agent struct {
	sim         *Sim
	host        *host
	id          api.NodeID
	boot        string
	started     time.Time
	skew        time.Duration // the error of the host's clock when the agent started
	core        *core.Core
	table       *gossip.Table
	detector    *members.Detector
	doubts      members.OverloadMonitor
	seq         bidding.Sequence
	pacer       gossip.Pacer
	trackers    trackers
	auctions    map[string]*auction
	links       map[api.NodeID]*link
	members     map[api.NodeID]*members.Member // what this agent knows from gossip, also about itself
	sorted      []members.Member               // members in order; nil if out of date
	wrong       map[api.NodeID]time.Duration   // until when this agent wrongly takes each node for dead
	reviving    map[record.SlotKey]uint64      // the epochs of the old instances that the agent has set out to start again
	reusing     map[string]uint64              // the epochs of the attempts that set out to start an earlier container, by its ID
	tags        map[string]string              // what gossip tells the others about this node
	tagsVersion int                            // how often the tags have changed
	everSynced  bool                           // whether a sync of tables has ever completed
	tickPending bool                           // whether tickSoon has scheduled a tick
	departs     bool                           // the agent takes the last steps of leaving the cluster, and ticks no more
	writing     time.Duration                  // when the last write will be on disk
	containers  []action.Container             // the engine's last list of this node's containers
}

// link is what an agent knows about its connection to another node.
type link struct {
	connected   bool
	boot        string // the boot ID of the agent on the other side
	synced      bool
	syncedAt    time.Time // when this agent began the last of its own syncs that completed
	behind      bool
	seen        time.Duration // when gossip last heard the node
	tagsVersion int           // the other agent's tagsVersion when gossip last brought its tags
	broken      time.Duration // since when nothing arrives on the connection; 0 while it works
	syncing     int           // the number of the running sync; 0 for none
	route       members.Route // of the connection, or of the last one
	out         outbox

	cutAt       time.Duration // since when no packet passes, if the plan is hasty; 0 while they do
	polled      bool          // the other members were asked to confirm the node's silence
	witnesses   int           // how many did
	stoppedBoot string        // the boot that left its tasks running, while its host refuses connections
}

// epoch is the time at which every run begins.
var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func newAgent(h *host, boot string) *agent {
	a := &agent{
		sim: h.sim, host: h, id: h.id, boot: boot, skew: h.skew,
		detector: members.NewDetector(h.sim.rng.IntN),
		auctions: map[string]*auction{}, links: map[api.NodeID]*link{},
		members: map[api.NodeID]*members.Member{}, wrong: map[api.NodeID]time.Duration{}, reviving: map[record.SlotKey]uint64{},
		reusing: map[string]uint64{},
	}
	a.started, a.table = a.now(), gossip.NewTable(record.Rules())

	a.core = core.New(core.Config{
		ID: h.id, Boot: boot, ClusterID: "sim", Name: h.name, Capacity: h.room,
		Drivers: []string{driverName}, Allow: api.Allowances(), MaxStarts: 4,
		Started: a.now(), Fresh: h.index == 0 && h.boots == 1, Settle: 10 * time.Second, Forget: h.sim.plan.forget,
		Cluster: clusterView{a}, Random: h.sim.rng.Float64, NewID: h.sim.newID,
		Log: quiet(), Zones: time.LoadLocation, ChecksMounts: h.sim.plan.checksMounts,
		Mismatch: func(what string) { h.sim.violate("incremental", "%s missed a change: %s", h.name, what) },
	})
	a.core.SetEngine(h.engine.id())
	a.core.Mounts.SetMounted(h.mounts)
	h.tellMounts(a)
	a.core.Table.SetLoss(h.loss)
	a.core.Freshness.LoadDownMembers(h.disk.off)
	a.table.Retention = h.sim.retention
	a.table.SetMeta(h.disk.copy().meta)
	recs := make([]gossip.Record, 0, len(h.disk.records))
	for _, key := range sortedKeys(h.disk.records) {
		recs = append(recs, h.disk.records[key])
	}
	a.core.Table.Apply(a.now(), a.table.Load(a.now(), recs...).Changed, nil)
	a.members[a.id] = a.member(members.Alive, a)
	a.relist()
	a.every(time.Second, a.tick)
	a.every(2*time.Second, a.syncWithSomebody)
	a.every(min(time.Minute, h.sim.retention/10), a.expire)
	a.every(10*time.Second, a.reap)
	return a
}

func quiet() logrus.FieldLogger {
	log := logrus.New()
	log.SetLevel(logrus.PanicLevel)
	return log
}

func (a *agent) now() time.Time { return epoch.Add(a.sim.now + a.skew) }
func (a *agent) running() bool  { return a.host.agent == a }

// after calls do after d, unless the agent has ended by then.
func (a *agent) after(d time.Duration, do func()) { a.sim.after(d, func() { a.whenAwake(do) }) }

// whenAwake calls do, or waits with it until the agent is no longer paused.
func (a *agent) whenAwake(do func()) {
	wait := a.host.stopped - a.sim.now
	switch {
	case !a.running():
	case wait > 0:
		a.after(wait, do)
	default:
		do()
	}
}

// every calls do about once per d.
func (a *agent) every(d time.Duration, do func()) {
	var again func()
	again = func() {
		do()
		a.after(d*3/4+a.sim.upTo(d/2), again)
	}
	a.after(a.sim.upTo(d), again)
}

func (a *agent) link(id api.NodeID) *link {
	l := a.links[id]
	if l == nil {
		l = &link{}
		a.links[id] = l
	}
	return l
}

// member returns how gossip describes an agent.
func (a *agent) member(status members.Status, of *agent) *members.Member {
	return &members.Member{
		ID: string(of.id), Boot: of.boot, Started: of.started.UnixMilli(),
		Addr: netip.AddrFrom4([4]byte{10, 0, 0, byte(of.host.index + 1)}), GossipPort: 7071, PeerPort: 7072,
		Tags: of.tags, Status: status, Since: a.now(),
	}
}

// clusterView implements core.Cluster with what an agent knows.
type clusterView struct{ a *agent }

func (s clusterView) Members() []members.Member {
	if s.a.sorted == nil {
		for _, id := range sortedKeys(s.a.members) {
			s.a.sorted = append(s.a.sorted, *s.a.members[id])
		}
	}
	return s.a.sorted
}

func (s clusterView) Newest() map[string]members.Member        { return members.Newest(s.Members()) }
func (s clusterView) Dead(id string) (bool, string, time.Time) { return s.a.detector.Dead(id) }
func (s clusterView) RouteTo(id string) members.Route          { return s.a.routeTo(api.NodeID(id)) }
func (s clusterView) Get(key string) (gossip.Record, bool)     { return s.a.table.Get(key) }
func (s clusterView) Synced(id api.NodeID) bool                { return s.a.link(id).synced }
func (s clusterView) EverSynced() bool                         { return s.a.everSynced }
func (s clusterView) Apart() []members.VersionConflict         { return nil } // all run one release
func (s clusterView) Address() string                          { return s.a.host.name + ":7071" }

func (s clusterView) SyncedAt(id api.NodeID) time.Time { return s.a.link(id).syncedAt }

// tickSoon schedules a tick in 10 ms, unless one is scheduled.
func (a *agent) tickSoon() {
	if a.tickPending {
		return
	}
	a.tickPending = true
	a.after(10*time.Millisecond, func() {
		a.tickPending = false
		a.tick()
	})
}

// tick is one pass of a node's loop: it asks the core what to do, and begins to execute that.
func (a *agent) tick() {
	if a.departs {
		return
	}
	if a.core.TableRecovered(a.now()) {
		a.host.endLoss()
	}
	if a.sim.plan.checksClocks {
		a.compareClocks()
	}
	if a.core.BeforeTick(a.now()) {
		a.core.BecomeReady(a.now(), nil)
	}
	_, actions := a.core.Tick(a.now())
	a.flush()
	a.checkEarlier()
	a.checkTrackers()
	a.keepViewCurrent()
	for _, act := range actions {
		switch action := act.(type) {
		case action.Auction:
			a.beginAuction(action)
		case action.Rewrite:
			rewrite := change.Of(action)
			rewrite.IsAutomatic = true
			a.sim.write(a.host, action.String(), rewrite)
		case action.Start:
			a.noteStart(action)
			a.execute(a.core.Flow(action))
		case action.Relist:
			a.relist()
		case action.Stop:
			a.sim.unwanted[action.Container.ID] = action.Why.Is(reason.NotWanted)
			a.execute(a.core.Flow(action))
		default:
			a.execute(a.core.Flow(action))
		}
	}
	if tags := a.core.Publisher.TagsToGossip(a.now()); tags != nil {
		a.tags, a.tagsVersion = tags, a.tagsVersion+1
	}
	a.departs = a.core.Departure.ReadyToDepart()
	if a.departs {
		a.execute(a.core.Departure.Depart())
	}
}

// keepViewCurrent begins the syncs with which the core catches up, and stores which members are off.
func (a *agent) keepViewCurrent() {
	for _, id := range a.core.Freshness.DueSyncs(a.now()) {
		a.sync(id)
	}
	if down, changed := a.core.Freshness.DownMembersToStore(); changed {
		a.host.disk.off = down
	}
}

// flush puts the records that the core has written into the table.
func (a *agent) flush() {
	for _, r := range a.core.Table.Outbox() {
		a.put(nil, r)
		if r.Removed && isJob(r) { // a node has written a user's removal again
			a.sim.removals = append(a.sim.removals, r)
		}
	}
}

// put writes records of this node, and calls done when they are on its disk. It reports whether the
// table took all of them.
func (a *agent) put(done func(), recs ...gossip.Record) bool {
	for _, r := range recs {
		a.sim.checkPreempted(a, r)
	}
	m := a.table.Load(a.now(), recs...)
	if len(m.Changed) < len(recs) {
		for _, r := range recs { // tell the core what the table has
			if cur, ok := a.table.Get(r.Key); ok {
				a.core.Table.Apply(a.now(), []gossip.Record{cur}, nil)
			} else {
				a.core.Table.Apply(a.now(), nil, []string{r.Key})
			}
		}
	}
	a.host.counts(&a.sim.writes, len(m.Changed))
	a.sim.expectEverywhere(m.Changed)
	a.propagate(m, "")
	if done != nil {
		a.durable(done)
	}
	return len(m.Changed) == len(recs)
}

// propagate passes on what a merge has changed: to the core, the disk, and the other nodes. from is the node that has sent the records,
// or "" for this node's own.
func (a *agent) propagate(m gossip.Merged, from api.NodeID) {
	a.absorb(m)
	a.spread(m.Changed, from)
}

// absorb passes what a merge has changed to the core and the disk.
func (a *agent) absorb(m gossip.Merged) {
	if len(m.Changed) == 0 && len(m.Dropped) == 0 {
		return
	}
	a.core.Table.Apply(a.now(), m.Changed, m.Dropped)
	a.sim.heard(a, m.Changed)
	a.commit(m.Changed, m.Dropped)
	a.tickSoon()
}

// commit writes changes to the disk a moment later, in order.
func (a *agent) commit(puts []gossip.Record, deletes []string) {
	meta := a.table.Meta()
	a.durable(func() {
		for _, key := range deletes {
			delete(a.host.disk.records, key)
		}
		for _, r := range puts {
			a.host.disk.records[r.Key] = r
		}
		a.host.disk.meta = meta
	})
}

// durable calls then when everything written so far is on the disk.
func (a *agent) durable(then func()) {
	a.writing = max(a.writing, a.sim.now+a.sim.between(time.Millisecond, 6*time.Millisecond)+a.sim.upTo(a.host.slack()))
	a.after(a.writing-a.sim.now, then)
}

// others returns the other members, which must all have a tombstone before it expires.
func (a *agent) others() []gossip.Member {
	heard := a.table.Meta().Heard
	return slices.DeleteFunc(a.core.Peers.TombstoneWitnesses(heard, a.now()), func(p gossip.Member) bool { return p.ID == string(a.id) })
}

// expire drops old tombstones from the table and the disk.
func (a *agent) expire() {
	members := a.others()
	if gone := a.table.Expire(a.now(), members); len(gone) > 0 {
		a.sim.dropped(gone, members)
		a.core.Table.Apply(a.now(), nil, gone)
		a.commit(nil, gone)
	}
}

// withdraw ends a node that has left the cluster, once its last messages are on their way.
func (a *agent) withdraw() {
	key := record.MemberKey(a.id)
	a.after(200*time.Millisecond, func() {
		a.host.left = true
		if !slices.ContainsFunc(a.sim.hosts, func(h *host) bool { return h != a.host && h.disk.records[key].Removed }) {
			a.sim.retired = append(a.sim.retired, a.id) // the agent tells the operator to remove it
		}
		a.sim.lostDisk(a.host, disk{}) // it keeps only its key
		a.host.kill()
	})
}

// batch reports whether a job is a batch job.
func batch(job string) bool { return strings.HasPrefix(job, "batch") || job == "once" }
