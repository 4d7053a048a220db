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
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// awardedSlots is the number of slots for which a node remembers the latest award, in order to refuse older awards.
const awardedSlots = 4096

// Cluster is what a Core reads of the cluster: the node's replica of the table, and the membership that gossip reports.
type Cluster interface {
	Members() []members.Member                               // every boot of an agent that gossip knows
	Newest() map[string]members.Member                       // the result of [members.Newest] for them; read-only
	Dead(id string) (dead bool, why string, since time.Time) // a node may be found dead before gossip says so
	RouteTo(id string) members.Route                         // how this node reaches that one, or last did
	Get(key string) (gossip.Record, bool)                    // the record in the table
	Synced(id api.NodeID) bool                               // whether both nodes have synced since they started
	SyncedAt(id api.NodeID) time.Time                        // when this node began the last of its syncs with that one that completed
	EverSynced() bool                                        // whether this node has synced with any node since it started
	Apart() []members.VersionConflict                        // nodes whose releases are too far apart to talk
	Address() string                                         // the address of this node's gossip
}

// Config is the configuration of a Core.
type Config struct {
	ID        api.NodeID
	Boot      string // the ID of this boot, which is one run of the agent
	ClusterID string // the ID of the cluster
	SecretID  string // the ID of its current secret
	Lock      string // the path of the file that the agent of this node locks while it runs
	Name      string
	OS, Arch  string
	GPUs      int // how many GPUs containers of this node can use
	Version   string
	Commit    string // the commit that the binary was built from; "" if unknown
	Capacity  api.Resources
	Labels    map[string]string
	Drivers   []string
	Allow     []string   // which of [api.Allowances] this node grants to tasks
	PublishOn netip.Addr // where ports without an address are published; the zero Addr is all addresses
	NoDomains bool       // this node leaves ports 80 and 443 to other programs
	OwnPorts  []int      // ports that jobs cannot have: this agent listens there, or commands look for one
	Snap      bool       // Docker was installed from snap, where tasks cannot start; users get an alarm
	SELinux   bool       // Docker confines containers with SELinux
	MaxStarts int        // how many attempts the node starts at a time

	Weights bidding.Weights // of the score; nil except in experiments

	Started    time.Time
	Fresh      bool          // this is the first node of a new cluster
	Probation  bool          // the node does not act before NoteJoined is called
	EndedBoots []string      // the boots of earlier runs that this process has ended
	Settle     time.Duration // how long to wait for other nodes before acting alone
	Forget     time.Duration // how long a member can be absent before removals are forgotten without it; 0 is a week
	Leftover   time.Duration // how long another node has to be dead before its containers on this host are ended; 0 is a minute

	Cluster Cluster
	Random  func() float64 // in [0,1), to spread retries
	NewID   func() string  // returns the ID for an auction; never the same twice
	Log     logrus.FieldLogger

	Zones record.Zones // finds the time zones of schedules

	// ChecksMounts indicates that the caller can tell where file systems are mounted, and calls [Mounts.SetUnmounted].
	ChecksMounts bool
	// FindsWriters indicates that the caller executes [effect.FindWriters].
	FindsWriters bool
	// CopiesOutput indicates that the caller executes [effect.CopyOutput].
	CopiesOutput bool
	// HasBusyConnections reports whether stopping the container with that ID may cut a request. It must not block, and may be nil.
	HasBusyConnections func(id string) bool

	// These functions are called when something happens. Each may be nil.
	Changed   func(Changed)            // a key of the table has a new record, or has left it
	Failed    func(job, driver string) // an attempt on this node failed
	Restarted func(job string)         // a task is restarted in place on this node
	Retried   func(job string)         // an auction found no node for a slot of the job
	Finishing func()                   // the list of finishing instances has changed

	// Mismatch is set only by tests and the simulator. Each part that follows an [index.Cursor] then
	// also computes its result from all jobs, and calls Mismatch if the two differ.
	Mismatch func(what string)
}

// Core holds the state and decision logic of one node. The state is divided among its parts. Core itself implements only
// what spans them: ticks, snapshots and user edits.
//
// Real nodes and the simulator use the same methods: they report events to a part and execute its decisions. State
// changes only on such reports and on ticks (see [Core.BeforeTick] and [Core.Tick]), never on queries. The time passed in must
// not go backward. A Core and its parts are not safe for concurrent use, and must be guarded by a single lock.
type Core struct {
	*basis

	// The node itself: its table, its host, and the work in progress.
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
	Autoscaler  *Autoscaler
	runTimer    *runTimer
	housekeeper *housekeeper

	Volumes *volumes.Planner
}

// basis is the data that all parts read: which node this is, and the decoded table. It has no behavior.
type basis struct {
	cfg    Config
	log    logrus.FieldLogger
	writer record.Writer
	index  *index.Index
}

// A viewFunc returns what the node knows now, see [Core.view].
type viewFunc func(now time.Time) *world.World

// New returns the Core of a node that knows nothing yet.
func New(cfg Config) *Core {
	cfg.Drivers = slices.Sorted(slices.Values(cfg.Drivers))
	cfg.Forget = cmp.Or(cfg.Forget, forgetAfter)
	cfg.Leftover = cmp.Or(cfg.Leftover, leftoverAfter)

	shared := &basis{
		cfg:    cfg,
		log:    cfg.Log,
		writer: NewWriter(cfg.ID, cfg.Boot),
		index:  index.New(cfg.ID, cfg.Started, cfg.Zones, cfg.Log),
	}
	c := &Core{basis: shared}

	volumesConfig := volumes.Config{
		Self:    cfg.ID,
		Name:    cfg.Name,
		Started: cfg.Started,
		Writer:  c.writer,
		Index:   c.index,
		Log:     cfg.Log,
	}
	c.Volumes = volumes.New(volumesConfig, volumeHost{c})

	// Each part refers only to parts created before it. The only references back to the Core are viewFunc, tableListener
	// and volumeHost.
	c.makeNodeParts()
	c.makeMemberParts()
	c.makeSchedulingParts()
	return c
}

// makeNodeParts creates the components that track this node's own state.
func (c *Core) makeNodeParts() {
	c.Table = &Table{basis: c.basis, listener: c}
	c.Machine = &Machine{basis: c.basis, stopping: map[string]record.SlotKey{}, driverFaults: map[string]string{}}
	c.Phase = &Phase{basis: c.basis, notReady: reason.New(reason.Starting)}
	c.Clock = &Clock{basis: c.basis}
	c.flows = &flowSet{}
	c.failures = &failureMemory{
		basis:        c.basis,
		failures:     map[string]*recentFailures{},
		absentImages: map[string]time.Time{},
	}
	c.Ledger = &Ledger{basis: c.basis, table: c.Table, machine: c.Machine, busy: map[record.SlotKey]*work{}}
	c.Mounts = &Mounts{basis: c.basis, machine: c.Machine, volumes: c.Volumes, recorded: map[record.SlotKey]bool{}}
	c.Usage = &Usage{basis: c.basis, table: c.Table, machine: c.Machine, phase: c.Phase, view: c.view}
}

// makeMemberParts creates the components that track cluster membership.
func (c *Core) makeMemberParts() {
	c.Peers = &Peers{
		basis:    c.basis,
		phase:    c.Phase,
		ledger:   c.Ledger,
		contacts: map[api.NodeID]*world.Contact{},
		tagCache: tagCache{},
	}
	c.Freshness = &Freshness{
		basis:      c.basis,
		phase:      c.Phase,
		peers:      c.Peers,
		catchUp:    newCatchUp(booted, c.cfg.Started, catchUpTimeout),
		awakeSince: c.cfg.Started,
		knownDown:  DownMembers{},
	}

	c.CloneCheck = &CloneCheck{basis: c.basis, table: c.Table, machine: c.Machine, phase: c.Phase, peers: c.Peers}
	c.EngineCheck = &EngineCheck{basis: c.basis, machine: c.Machine, cloneCheck: c.CloneCheck, view: c.view}
	c.Membership = &Membership{
		basis:       c.basis,
		table:       c.Table,
		machine:     c.Machine,
		phase:       c.Phase,
		usage:       c.Usage,
		peers:       c.Peers,
		cloneCheck:  c.CloneCheck,
		engineCheck: c.EngineCheck,
	}

	c.Publisher = &Publisher{
		basis:     c.basis,
		table:     c.Table,
		machine:   c.Machine,
		phase:     c.Phase,
		ledger:    c.Ledger,
		peers:     c.Peers,
		freshness: c.Freshness,
	}

	c.Departure = &Departure{
		basis:      c.basis,
		machine:    c.Machine,
		phase:      c.Phase,
		flows:      c.flows,
		ledger:     c.Ledger,
		membership: c.Membership,
		volumes:    c.Volumes,
	}
}

// makeSchedulingParts creates the components that place, run and clean up tasks.
func (c *Core) makeSchedulingParts() {
	c.Auctioneer = &Auctioneer{
		basis:    c.basis,
		table:    c.Table,
		phase:    c.Phase,
		flows:    c.flows,
		peers:    c.Peers,
		volumes:  c.Volumes,
		view:     c.view,
		memory:   map[record.SlotKey]*world.SlotMemory{},
		auctions: map[string]bool{},
	}

	c.Prefetcher = &Prefetcher{
		basis:     c.basis,
		table:     c.Table,
		machine:   c.Machine,
		flows:     c.flows,
		failures:  c.failures,
		mounts:    c.Mounts,
		view:      c.view,
		preparing: map[preparationKey]*preparation{},
	}

	c.Bidder = &Bidder{
		basis:          c.basis,
		table:          c.Table,
		machine:        c.Machine,
		phase:          c.Phase,
		failures:       c.failures,
		ledger:         c.Ledger,
		mounts:         c.Mounts,
		usage:          c.Usage,
		prefetcher:     c.Prefetcher,
		volumes:        c.Volumes,
		view:           c.view,
		waitingJobs:    c.Auctioneer.waitingJobs,
		wasUncontested: c.Auctioneer.wasUncontested,
		awards:         bidding.NewLatestSeq(awardedSlots),
		callers:        map[recentAuctioneer]time.Time{},
	}

	c.Tasks = &Tasks{
		basis:        c.basis,
		table:        c.Table,
		machine:      c.Machine,
		phase:        c.Phase,
		clock:        c.Clock,
		flows:        c.flows,
		failures:     c.failures,
		ledger:       c.Ledger,
		mounts:       c.Mounts,
		volumes:      c.Volumes,
		view:         c.view,
		slots:        map[record.SlotKey]*slotState{},
		stopRequests: map[string]time.Time{},
		failedCalls:  map[string]time.Time{},
	}

	c.Autoscaler = &Autoscaler{basis: c.basis, table: c.Table, view: c.view}
	c.runTimer = &runTimer{
		basis:     c.basis,
		table:     c.Table,
		phase:     c.Phase,
		clock:     c.Clock,
		freshness: c.Freshness,
		due:       map[record.SlotKey]dueRun{},
	}
	c.housekeeper = &housekeeper{
		basis:         c.basis,
		table:         c.Table,
		clock:         c.Clock,
		volumes:       c.Volumes,
		pinsCheckedAt: c.cfg.Started,
	}
}

// NewWriter returns the name under which one boot of a node stamps the records that it writes.
func NewWriter(node api.NodeID, boot string) record.Writer {
	return record.Writer(string(node) + "." + boot)
}

// SetRandom replaces Config.Random. Only tests call it.
func (c *Core) SetRandom(random func() float64) { c.cfg.Random = random }

// World returns a snapshot of this node's view of the cluster. It stays valid while the Core changes, but only one
// goroutine at a time may read it.
func (c *Core) World(now time.Time) *world.World { return c.snapshot(c.view(now)) }

// view returns what this node knows now, like World, but shares the Core's state: the result is valid only until the Core
// changes.
func (c *Core) view(now time.Time) *world.World {
	w := &world.World{
		Self:        c.cfg.ID,
		Now:         now,
		Nodes:       c.Peers.nodes(now),
		UnknownNode: c.Peers.unseen(),
		NotReady:    c.Phase.notReady,
		NodeName:    c.cfg.Name,
		Engine:      c.Machine.engine,
		TableLoss:   c.Table.loss,
		Clones:      c.CloneCheck.clones,
		EmptySince:  c.Auctioneer.empty.since,
		Finishing:   c.Ledger.finishing,
		Weights:     c.cfg.Weights,
		AwakeSince:  c.Freshness.awakeSince,
	}
	w.Clock = c.Clock.state(w.Nodes, now)
	c.attachIndex(w, c.index)
	w.Stale, w.StaleSince = c.Freshness.whyStale(w)
	w.Minority = w.FindMinority(time.Time{})
	return w
}

// snapshot turns a view into an immutable snapshot and returns it. It marks all maps as shared, so that the Core copies
// each one before its next write.
func (c *Core) snapshot(w *world.World) *world.World {
	clear(c.index.Owned)
	indexCopy := *c.index
	c.attachIndex(w, &indexCopy)

	// Drop the scheduler's caches.
	w.RankCache = nil
	w.OverNodeLimit = nil
	return w
}

// attachIndex points the world's table lookups at the given index, and attaches the auctioneer's current state.
func (c *Core) attachIndex(w *world.World, idx *index.Index) {
	w.Index = idx
	w.AssignmentOf = idx.Slot
	w.PinRecord = idx.Pin
	w.AnonymousRecord = idx.AnonymousSet
	w.Volumes = idx.VolumesNamed
	w.Secrets = idx.Secret
	w.Job = idx.Job
	w.Sidecars = idx.SidecarsOf
	w.SlotChangedAt = idx.ChangedAt
	w.Memory = c.Auctioneer.memory
	w.AuctionInProgress = c.Auctioneer.auctions
}
