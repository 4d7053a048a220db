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
	"github.com/exitae337/orchestergo/peer/core/plan"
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

	// ChecksMounts says that the caller can tell where file systems are mounted, and calls [Core.SetUnmounted].
	ChecksMounts bool

	// These functions are called when something happens. Each may be nil.
	Changed   func(Changed)            // a key of the table has a new record, or has left it
	Failed    func(job, driver string) // an attempt on this node failed
	Restarted func(job string)         // a task is restarted in place on this node
	Retried   func(job string)         // an auction found no node for a slot of the job
}

// Core is what one node knows and decides. A real node and the simulator call the same methods: they tell it what has happened, and
// execute what it decides. Its state changes when it is told something and when it ticks (see [Core.Wake] and [Core.Tick]), never when it
// is only asked. The time passed to it must not go back. A Core is not safe for concurrent use.
type Core struct {
	cfg    Config
	log    logrus.FieldLogger
	writer record.Writer
	faults Faults

	// The table, and the work that follows from it.
	index      *index.Index
	outbox     []gossip.Record  // records that are in the index, but not yet in the table
	slotsStale bool             // slots may have left the table since the last tick, see forgetSlots
	tendedAt   time.Time        // when tendProjects last ran
	unnamed    unnamedValues    // see collectValues
	loss       *world.TableLoss // nil unless the table was damaged or lost
	flows      []*nodeFlow      // the flows under way, oldest first
	hookRuns   []*hookRun       // the flows that wait for hooks
	volumes    *volumes.Manager

	// This node as a member.
	notReady  *reason.Reason // why the node does not act yet; nil once it does
	actsSince time.Time      // when the node began to act, or went on after a stall
	joined    bool           // other nodes are known to reach this one
	lastTick  tickTime
	viewState viewState
	clock     clockCheck
	departure departure
	published publication
	standing  standing         // whether this agent is the original or a clone of its node
	clones    []members.Member // other agents that gossip knows to be clones

	// The other nodes, and auctions.
	contacts     map[api.NodeID]*world.Contact
	tagCache     tagCache
	lastNodes    map[api.NodeID]*world.Node       // the nodes as they were at the last tick
	empty        emptyNodes                       // which of them have no tasks
	steady       plan.Steady                      // the jobs that a tick need not examine
	rankCache    world.RankCache                  // a cache of the order in which nodes coordinate each job
	memory       map[record.SlotKey]*world.Memory // what auctions have shown about each slot; shared with Worlds until it is written
	auctions     map[string]bool                  // jobs with an auction of this node under way; shared like memory
	awards       *bidding.LatestSeq               // the latest awards that this node has received
	waiting      waiting                          // the tasks that wait for a node
	callers      map[caller]time.Time             // when each auctioneer last called for bids for a job that must not run twice
	preparing    map[preparationKey]*preparation  // the fetch of a job's image before an award
	failures     map[string]*recentFailures       // by job: its tasks that failed here lately
	absentImages map[string]time.Time             // images that do not exist for this machine's platform, and when that was found out

	// This node's machine and tasks.
	slots         map[record.SlotKey]*slotState
	listing       action.Listing
	stopAsked     map[string]time.Time  // by container: when this boot first told it to end
	ledgerCache   *ledgerCache          // the resources that tasks have; nil if they have to be counted again
	driverFaults  map[string]string     // by driver: why it cannot be used, or ""
	addresses     []netip.Addr          // of the machine; nil if they are not known
	engine        string                // the id of the container engine; "" while it is not known
	compared      map[api.NodeID]string // by node: the boot whose engine was compared with this one; nil turns that off
	pinsCheckedAt time.Time             // when this node last looked for expired pins, or started
	mounts        mountState
	disk          diskState
	use           useState
	oldAgents     int
}

// New returns the Core of a node that knows nothing yet.
func New(cfg Config) *Core {
	cfg.Drivers = slices.Sorted(slices.Values(cfg.Drivers))
	cfg.Forget = cmp.Or(cfg.Forget, forgetAfter)
	cfg.Leftover = cmp.Or(cfg.Leftover, leftoverAfter)
	c := &Core{
		cfg: cfg, log: cfg.Log, writer: NewWriter(cfg.ID, cfg.Boot), index: index.New(cfg.ID, cfg.Started, cfg.Zones, cfg.Log),
		notReady: reason.New(reason.Starting), pinsCheckedAt: cfg.Started, tagCache: tagCache{},
		contacts: map[api.NodeID]*world.Contact{}, memory: map[record.SlotKey]*world.Memory{}, auctions: map[string]bool{},
		awards: bidding.NewLatestSeq(awardedSlots), callers: map[caller]time.Time{},
		preparing: map[preparationKey]*preparation{}, failures: map[string]*recentFailures{}, absentImages: map[string]time.Time{},
		slots: map[record.SlotKey]*slotState{}, stopAsked: map[string]time.Time{}, driverFaults: map[string]string{},
		viewState: viewState{catchUp: newCatchUp(booted, cfg.Started, catchUpPatience), off: map[api.NodeID]bool{}},
	}
	c.volumes = volumes.New(volumes.Config{
		Self: cfg.ID, Name: cfg.Name, Started: cfg.Started, Writer: c.writer, Index: c.index, Log: cfg.Log,
	}, volumeHost{c})
	return c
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
	c.volumes.Plant(m.Bug)
}

// SetRandom replaces Config.Random. Only tests do that.
func (c *Core) SetRandom(random func() float64) { c.cfg.Random = random }

// World returns a snapshot of what this node knows now. One goroutine at a time can read it while the Core goes on.
func (c *Core) World(now time.Time) *world.World { return c.snapshot(c.view(now)) }

// view returns what this node knows now, like World, but shares the Core's state: the result is valid only until the Core changes.
func (c *Core) view(now time.Time) *world.World {
	w := &world.World{
		Self: c.cfg.ID, Now: now, Nodes: c.nodes(now), Unseen: c.unseen(), NotReady: c.notReady, NodeName: c.cfg.Name,
		Engine: c.engine, Loss: c.loss, Clones: c.clones, EmptySince: c.empty.since,
	}
	w.Clock = c.clockState(w.Nodes, now)
	c.attachIndex(w, c.index)
	w.Stale, w.StaleSince = c.whyStale(w)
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
	w.Memory = c.memory
	w.Auctions = c.auctions
	w.Bug = c.faults.Bug
}
