package core

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// awardedSlots is for how many slots a node remembers the latest award that it has received, to refuse older ones.
const awardedSlots = 4096

// Cluster is what a Core reads of the cluster: the node's replica of the table, and the membership that gossip reports.
type Cluster interface {
	Members() []members.Member                               // every boot of an agent that gossip knows
	Newest() map[string]members.Member                       // the result of [members.Newest] for them; read-only
	Dead(id string) (dead bool, why string, since time.Time) // a node may be found dead before gossip says so
	RouteTo(id string) members.Route                         // how this node reaches that one, or last did
	Get(key string) (gossip.Record, bool)                    // the record in the table
	Synced(id api.NodeID) bool                               // that node and this one have compared tables since they started
	SyncedSince(id api.NodeID, t time.Time) bool             // a sync with that node has completed that this one began at t or later
	EverSynced() bool                                        // this node has compared tables with some node since it started
	Apart() []members.VersionConflict                        // nodes whose releases are too far apart to talk
	Address() string                                         // the address of this node's gossip
}

// Config is the configuration of a Core.
type Config struct {
	ID        api.NodeID
	Boot      string // the id of this boot, which is one run of the agent
	ClusterID string // the id of the cluster
	Lock      string // the path of the file that the agent of this node locks while it runs
	Name      string
	OS, Arch  string
	GPUs      int // how many GPUs containers of this node can use
	Version   string
	Commit    string // that the program was built from; "" if it is not known
	Capacity  api.Resources
	Labels    map[string]string
	Drivers   []string
	Allow     []string   // which of [api.Allowances] this node grants to tasks
	PublishOn netip.Addr // where ports without an address are published; the zero Addr is all addresses
	NoDomains bool       // this node leaves ports 80 and 443 to other programs
	OwnPorts  []int      // ports that jobs cannot have: this agent listens there, or commands look for one
	Snap      bool       // Docker was installed from snap, where tasks cannot start; users get an alarm
	MaxStarts int        // how many attempts the node starts at a time

	Started   time.Time
	Fresh     bool          // this is the first node of a new cluster
	Probation bool          // the node does not act before Joined is called
	Ended     []string      // the boots of earlier runs that this process has ended
	Settle    time.Duration // how long to wait for other nodes before acting alone
	Forget    time.Duration // how long a member can be absent before removals are forgotten without it; 0 is a week
	Leftover  time.Duration // how long another node has to be dead before its containers on this machine are ended; 0 is a minute

	Cluster Cluster
	Random  func() float64 // in [0,1), to spread retries
	NewID   func() string  // returns the id for an auction; never the same twice
	Log     logrus.FieldLogger

	Zones record.Zones // finds the time zones of schedules

	// ChecksMounts says that the caller can tell where file systems are mounted, and calls [Mounts.SetUnmounted].
	ChecksMounts bool

	// These functions are called when something happens. Each may be nil.
	Changed   func(Changed)            // a key of the table has a new record, or has left it
	Failed    func(job, driver string) // an attempt on this node failed
	Restarted func(job string)         // a task is restarted in place on this node
	Retried   func(job string)         // an auction found no node for a slot of the job
}

// Core is what one node knows and decides. All state belongs to its parts. Core itself has what spans them: the tick, the snapshot, and
// users' edits.
//
// A real node and the simulator call the same methods: they tell a part what has happened, and execute what it decides. The state changes
// when a part is told something and when the node ticks (see [Core.Wake] and [Core.Tick]), never when it is only asked. The time must not
// go back. A Core and its parts are not safe for concurrent use, and need one lock for all.
type Core struct {
	*basis

	// The node itself: its table, its machine, and the work under way.
	Table    *Table
	Machine  *Machine
	Phase    *Phase
	Clock    *Clock
	flows    *flowSet
	failures *failureMemory
	Ledger   *Ledger
	Mounts   *Mounts
	Usage    *Usage

	// The node as a member of its cluster.
	Peers       *Peers
	Freshness   *Freshness
	CloneCheck  *CloneCheck
	EngineCheck *EngineCheck
	Membership  *Membership
	Publisher   *Publisher
	Departure   *Departure

	// Placing and running tasks.
	Auctioneer  *Auctioneer
	Prefetcher  *Prefetcher
	Bidder      *Bidder
	Tasks       *Tasks
	runTimer    *runTimer
	housekeeper *housekeeper

	Volumes *volumes.Manager
}

// basis is the data that all parts read: which node this is, and the decoded table. It has no behaviour.
type basis struct {
	cfg    Config
	log    logrus.FieldLogger
	writer record.Writer
	index  *index.Index
	faults Faults
}

// A viewFunc returns what the node knows now, see [Core.view].
type viewFunc func(now time.Time) *world.World

// New returns the Core of a node that knows nothing yet.
func New(cfg Config) *Core {
	cfg.Drivers = slices.Sorted(slices.Values(cfg.Drivers))
	cfg.Forget = cmp.Or(cfg.Forget, forgetAfter)
	cfg.Leftover = cmp.Or(cfg.Leftover, leftoverAfter)

	c := &Core{basis: &basis{
		cfg: cfg, log: cfg.Log, writer: NewWriter(cfg.ID, cfg.Boot), index: index.New(cfg.ID, cfg.Started, cfg.Zones, cfg.Log),
	}}
	c.Volumes = volumes.New(volumes.Config{
		Self: cfg.ID, Name: cfg.Name, Started: cfg.Started, Writer: c.writer, Index: c.index, Log: cfg.Log,
	}, volumeHost{c})

	// A part refers only to parts that were made before it. The ways back to c are viewFunc, tableListener and volumeHost.
	c.makeNodeParts()
	c.makeMemberParts()
	c.makeSchedulingParts()
	return c
}

func (c *Core) makeNodeParts() {
	c.Table = &Table{basis: c.basis, listener: c}
	c.Machine = &Machine{basis: c.basis, driverFaults: map[string]string{}}
	c.Phase = &Phase{basis: c.basis, notReady: reason.New(reason.Starting)}
	c.Clock = &Clock{basis: c.basis}
	c.flows = &flowSet{}
	c.failures = &failureMemory{basis: c.basis, failures: map[string]*recentFailures{}, absentImages: map[string]time.Time{}}
	c.Ledger = &Ledger{basis: c.basis, table: c.Table, machine: c.Machine, busy: map[record.SlotKey]*work{}}
	c.Mounts = &Mounts{basis: c.basis, machine: c.Machine, volumes: c.Volumes, recorded: map[record.SlotKey]bool{}}
	c.Usage = &Usage{basis: c.basis, table: c.Table, machine: c.Machine, phase: c.Phase, view: c.view}
}

func (c *Core) makeMemberParts() {
	c.Peers = &Peers{basis: c.basis, phase: c.Phase, ledger: c.Ledger, contacts: map[api.NodeID]*world.Contact{}, tagCache: tagCache{}}
	c.Freshness = &Freshness{
		basis: c.basis, phase: c.Phase, peers: c.Peers,
		catchUp: newCatchUp(booted, c.cfg.Started, catchUpPatience), off: map[api.NodeID]bool{},
	}

	c.CloneCheck = &CloneCheck{basis: c.basis, table: c.Table, machine: c.Machine, phase: c.Phase, peers: c.Peers}
	c.EngineCheck = &EngineCheck{basis: c.basis, machine: c.Machine, cloneCheck: c.CloneCheck, view: c.view}
	c.Membership = &Membership{
		basis: c.basis, table: c.Table, machine: c.Machine, phase: c.Phase, usage: c.Usage, peers: c.Peers,
		cloneCheck: c.CloneCheck, engineCheck: c.EngineCheck,
	}

	c.Publisher = &Publisher{
		basis: c.basis, table: c.Table, machine: c.Machine, phase: c.Phase, ledger: c.Ledger, peers: c.Peers,
		freshness: c.Freshness,
	}

	c.Departure = &Departure{
		basis: c.basis, machine: c.Machine, phase: c.Phase, flows: c.flows, ledger: c.Ledger, membership: c.Membership,
		volumes: c.Volumes,
	}
}

func (c *Core) makeSchedulingParts() {
	c.Auctioneer = &Auctioneer{
		basis: c.basis, table: c.Table, phase: c.Phase, flows: c.flows, peers: c.Peers, view: c.view,
		memory: map[record.SlotKey]*world.Memory{}, auctions: map[string]bool{},
	}

	c.Prefetcher = &Prefetcher{
		basis: c.basis, table: c.Table, machine: c.Machine, flows: c.flows, failures: c.failures, mounts: c.Mounts, view: c.view,
		preparing: map[preparationKey]*preparation{},
	}

	c.Bidder = &Bidder{
		basis: c.basis, table: c.Table, machine: c.Machine, phase: c.Phase, failures: c.failures, ledger: c.Ledger,
		mounts: c.Mounts, usage: c.Usage, prefetcher: c.Prefetcher, volumes: c.Volumes, view: c.view,
		waitingJobs: c.Auctioneer.waitingJobs, wasUncontested: c.Auctioneer.wasUncontested,
		awards: bidding.NewLatestSeq(awardedSlots), callers: map[caller]time.Time{},
	}

	c.Tasks = &Tasks{
		basis: c.basis, table: c.Table, machine: c.Machine, phase: c.Phase, clock: c.Clock, flows: c.flows, failures: c.failures,
		ledger: c.Ledger, mounts: c.Mounts, volumes: c.Volumes, view: c.view,
		slots: map[record.SlotKey]*slotState{}, stopAsked: map[string]time.Time{},
	}

	c.runTimer = &runTimer{basis: c.basis, table: c.Table, phase: c.Phase, clock: c.Clock, due: map[record.SlotKey]dueRun{}}
	c.housekeeper = &housekeeper{basis: c.basis, table: c.Table, clock: c.Clock, volumes: c.Volumes, pinsCheckedAt: c.cfg.Started}
}

// NewWriter returns the name under which one boot of a node stamps the records that it writes.
func NewWriter(node api.NodeID, boot string) record.Writer {
	return record.Writer(string(node) + "." + boot)
}

// Faults breaks rules of the design, so that the simulator can show that they are needed. Each function changes what a node is about to
// decide on, or to do. A nil function changes nothing.
type Faults struct {
	World    func(*world.World)
	Local    func(*reconcile.State)
	Actions  func([]action.Action, *reconcile.State) []action.Action
	Bidder   func(*bidding.Bidder)
	Standing func(*bidding.SlotView)

	Bug planted.Bug // breaks a rule that none of the functions can reach
}

// Plant makes the node misbehave as m says. Only tests and the simulator call it.
func (c *Core) Plant(m Faults) {
	c.faults = m
	c.Volumes.Plant(m.Bug)
}

// SetRandom replaces Config.Random. Only tests do that.
func (c *Core) SetRandom(random func() float64) { c.cfg.Random = random }

// World returns a snapshot of what this node knows now. One goroutine at a time can read it while the Core goes on.
func (c *Core) World(now time.Time) *world.World { return c.snapshot(c.view(now)) }

// view returns what this node knows now, like World, but shares the Core's state: the result is valid only until the Core changes.
func (c *Core) view(now time.Time) *world.World {
	w := &world.World{
		Self: c.cfg.ID, Now: now, Nodes: c.Peers.nodes(now), Unseen: c.Peers.unseen(), NotReady: c.Phase.notReady, NodeName: c.cfg.Name,
		Engine: c.Machine.engine, Loss: c.Table.loss, Clones: c.CloneCheck.clones, EmptySince: c.Auctioneer.empty.since,
	}
	w.Clock = c.Clock.state(w.Nodes, now)
	c.attachIndex(w, c.index)
	w.Stale, w.StaleSince = c.Freshness.whyStale(w)
	return w
}

// snapshot turns the view w into an immutable snapshot, and returns it. From now on the Core copies each shared map before it writes to
// it.
func (c *Core) snapshot(w *world.World) *world.World {
	clear(c.index.Owned)
	now := *c.index
	c.attachIndex(w, &now)
	w.RankCache, w.Surpluses = nil, nil // what the plan has worked out
	return w
}

// attachIndex makes w read the table from x, and the memory of slots and auctions from c.
func (c *Core) attachIndex(w *world.World, x *index.Index) {
	w.Index = x
	w.Slots = x.Slot
	w.Pins = x.Pin
	w.Anonymous = x.AnonymousSet
	w.Volumes = x.VolumesNamed
	w.Secrets = x.Secret
	w.Job = x.Job
	w.Sidecars = x.SidecarsOf
	w.Changed = x.ChangedAt
	w.Memory = c.Auctioneer.memory
	w.Auctions = c.Auctioneer.auctions
	w.Bug = c.faults.Bug
}
