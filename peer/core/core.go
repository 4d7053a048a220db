package core

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// awardedSlots is the number of slots of which a node remembers the latest award that it received.
const awardedSlots = 4096

// Cluster is what a node sees beyond its own memory: its table and its gossip.
type Cluster interface {
	Members() []members.Member                               // every run of an agent that gossip knows
	Dead(id string) (dead bool, why string, since time.Time) // a node may be found dead before gossip says so
	Get(key string) (gossip.Record, bool)                    // the record in the table
	Synced(id api.NodeID) bool                               // both have compared tables since they started
	EverSynced() bool                                        // the same of this node and any other
	Apart() []members.VersionConflict                        // nodes whose releases are too far apart to talk
	Address() string                                         // the address of this node's gossip
}

// Config is the configuration of a Core.
type Config struct {
	ID        api.NodeID
	Boot      string // the id of this run of the agent
	ClusterID string // id
	Lock      string // the path of the file that the agent of this node locks while it runs
	Name      string
	OS, Arch  string
	GPUs      int // that containers of this node can use
	Version   string
	Capacity  api.Resources
	Labels    map[string]string
	Drivers   []string
	Allow     []string   // of [api.Allowances]
	PublishOn netip.Addr // where ports without an address are published; the zero Addr is all addresses
	OwnPorts  []int      // on which this agent listens, or commands look for one
	Snap      bool       // its container engine was installed from snap
	MaxStarts int        // attempts started at once

	Started   time.Time
	Fresh     bool          // this is the first node of a new cluster
	Probation bool          // the node does not act before Joined is called
	Ended     []string      // the boots of earlier runs that this process has ended
	Settle    time.Duration // how long to wait for other nodes before acting alone
	Forget    time.Duration // how long a member can be absent before removals are forgotten without it; 0 is a week
	Leftover  time.Duration // how long another node has to be dead before its containers on this machine are ended; 0 is a minute

	Cluster Cluster
	Random  func() float64 // in [0,1), to spread retries
	NewID   func() string  // of an auction; never the same twice
	Log     logrus.FieldLogger

	Zones record.Zones // finds the time zones of schedules

	// ChecksMounts says that the caller can tell where file systems are mounted, and calls [Core.SetUnmounted].
	ChecksMounts bool

	// These functions are called when something happens. Each may be nil.
	Changed func(Changed)       // a key of the table has a new record, or has left it
	Failed  func(driver string) // an attempt on this node failed
	Retried func(job string)    // an auction found no taker for a slot of the job
}

// Changed describes a change of one key of the table. Before and After are empty if it has no record, or one of a kind
// that Entry does not have.
type Changed struct {
	Key           string
	Before, After Entry
	Written       time.Time // by the clock of the node that wrote the record
	Now           time.Time
}

// Entry is one record, or none.
type Entry struct {
	Job    *record.Job
	Slot   *record.Assignment
	Member *record.Member
	Volume *record.Volume
	Secret *record.Secret
	Token  *record.Token
}

// Core is what one node knows and decides. A Peer and the simulator call the same methods: they
// tell it what has happened, and carry out what it decides. It takes notes when it is told something,
// and when it takes its turn (see Wake and Turn). A look at it changes nothing. The time passed to it never goes back,
// except in tests of just that. A Core is not safe for concurrent use.
type Core struct {
	cfg    Config
	log    logrus.FieldLogger
	writer record.Writer
	faults Faults

	// The table, and the work that follows from it.
	index   *index.Index
	outbox  []gossip.Record  // records that are in the index, but not yet in the table
	ended   bool             // an incarnation of a job has ended since the last tick
	loss    *world.TableLoss // nil unless the table was damaged or lost
	flows   []*nodeFlow      // those under way, oldest first
	volumes *volumes.Manager

	// This node as a member.
	notReady  *reason.Reason // why the node does not act yet; nil once it does
	actsSince time.Time      // when the node began to act, or went on after a stall
	joined    bool           // other nodes are known to reach this one
	lastTick  tickTime
	clock     clockCheck
	departure departure
	stands    standing         // whether this agent is the original or a clone of its node
	clones    []members.Member // other agents that gossip knows to be clones

	// The other nodes, and auctions.
	contacts  map[api.NodeID]*world.Contact
	lastNodes map[api.NodeID]*world.Node       // as they were at the last tick
	orders    world.RankCache                  // a cache of the order in which nodes coordinate each job
	memory    map[record.SlotKey]*world.Memory // what auctions have shown about each slot; shared with Worlds until it is written
	auctions  map[string]bool                  // jobs with an auction of this node under way; shared like memory
	awards    *bidding.LatestSeq               // the latest awards that this node has received
	callers   map[caller]time.Time             // when each auctioneer last called for bids for a job that must not run twice
	preparing map[string]*preparation          // by job: the fetch of its image before an award
	failures  map[string]*fault                // by job: its tasks that failed here lately
	absent    map[string]time.Time             // images that do not exist for this machine's platform, and when that was found out

	// This node's machine and tasks.
	slots        map[record.SlotKey]*slotState
	listing      action.Listing
	stopAsked    map[string]time.Time  // by container: when this boot first told it to end
	committed    *committed            // the resources that tasks have; nil if they have to be counted again
	driverFaults map[string]string     // by driver: why it cannot be used, or ""
	addresses    []netip.Addr          // of the machine; nil if they are not known
	engine       string                // the id of the container engine; "" while it is not known
	compared     map[api.NodeID]string // the boots of other nodes whose engines were compared with this one; nil if none is
	homesAt      time.Time             // when this node last looked for expired pins, or started
	mounts       mountState
	disk         diskState
}

// New returns the Core of a node that knows nothing yet.
func New(cfg Config) *Core {
	cfg.Drivers, cfg.Forget = slices.Sorted(slices.Values(cfg.Drivers)), cmp.Or(cfg.Forget, forgetAfter)
	cfg.Leftover = cmp.Or(cfg.Leftover, leftoverAfter)
	c := &Core{
		cfg: cfg, log: cfg.Log, writer: NewWriter(cfg.ID, cfg.Boot), index: index.New(cfg.ID, cfg.Started, cfg.Zones, cfg.Log),
		notReady: reason.New(reason.Starting), homesAt: cfg.Started,
		contacts: map[api.NodeID]*world.Contact{}, memory: map[record.SlotKey]*world.Memory{}, auctions: map[string]bool{},
		awards: bidding.NewLatestSeq(awardedSlots), callers: map[caller]time.Time{},
		preparing: map[string]*preparation{}, failures: map[string]*fault{}, absent: map[string]time.Time{},
		slots: map[record.SlotKey]*slotState{}, stopAsked: map[string]time.Time{}, driverFaults: map[string]string{},
	}
	c.volumes = volumes.New(volumes.Config{
		Self: cfg.ID, Name: cfg.Name, Started: cfg.Started, Writer: c.writer, Index: c.index, Log: cfg.Log,
	}, volumeHost{c})
	return c
}

// Load puts a record from this node's disk into the index, before anything else happens.
func (c *Core) Load(r gossip.Record) { c.index.Apply(r, time.Time{}) }

// Apply follows the table: it is told which records have changed, and which keys have left the
// table.
func (c *Core) Apply(now time.Time, changed []gossip.Record, dropped []string) {
	for _, r := range changed {
		c.note(r, now)
	}
	for _, key := range dropped {
		c.drop(key, now)
	}
}

// note puts one record into the index.
func (c *Core) note(r gossip.Record, now time.Time) {
	before := c.entry(r.Key)
	if !c.index.Apply(r, now) {
		return
	}
	after := c.entry(r.Key)
	if was, is := before.Job, after.Job; was != nil && is != nil {
		c.ended = c.ended || is.Removed || is.Incarnation() != was.Incarnation()
		if is.Removed {
			delete(c.preparing, is.Spec.Name)
		}
		written := is.Version() != was.Version()
		if written { // whoever changed the job may have removed the cause of its failures
			delete(c.failures, is.Spec.Name)
		}
		if written || is.Hash != was.Hash || !is.Spec.SamePlacement(was.Spec) { // a node may take the slots now, although none took them before
			for i := range c.index.PossibleSlots(was) {
				if c.memory[is.Slot(i)] != nil {
					m := c.memoryOf(is.Slot(i))
					m.MoveAt, m.Stay = time.Time{}, world.Stay{}
					if m.Vacancy != nil {
						m.Vacancy.RetryAt = time.Time{}
					}
				}
			}
		}
	}
	if c.cfg.Changed != nil {
		c.cfg.Changed(Changed{r.Key, before, after, time.UnixMilli(r.Time), now})
	}
}

// drop forgets what has left the table, unless it came back meanwhile.
func (c *Core) drop(key string, now time.Time) {
	if _, still := c.cfg.Cluster.Get(key); still {
		return
	}
	before := c.entry(key)
	c.index.Drop(key)
	c.ended = true
	if c.cfg.Changed != nil {
		c.cfg.Changed(Changed{Key: key, Before: before, Written: now, Now: now})
	}
}

// entry returns what the index has under one key of the table.
func (c *Core) entry(key string) Entry {
	kind, name, _ := strings.Cut(key, "/")
	switch kind + "/" {
	case record.JobPrefix:
		return Entry{Job: c.index.Jobs[name]}
	case "m/":
		return Entry{Member: c.index.Members[api.NodeID(name)]}
	case record.VolumePrefix:
		name, engine, _ := strings.Cut(name, "/")
		return Entry{Volume: c.index.Volume(record.VolumeKey{Name: name, Engine: engine})}
	case record.SecretPrefix:
		return Entry{Secret: c.index.Secrets[name]}
	case record.TokenPrefix:
		return Entry{Token: c.index.Tokens[name]}
	}
	if k, err := record.ParseSlotKey(key); err == nil {
		return Entry{Slot: c.index.Slot(k)}
	}
	return Entry{}
}

// Correct sets what the index has under a key to what the table has. It is for records of the
// outbox that the table did not take.
func (c *Core) Correct(key string) {
	var changed time.Time
	if a := c.entry(key).Slot; a != nil {
		changed = a.SeenAt
	}
	c.index.Drop(key)
	if r, ok := c.cfg.Cluster.Get(key); ok {
		c.index.Apply(r, changed)
	}
}

// put has a record encoded, and puts it into the index and the outbox.
func (c *Core) put(encode func(time.Time) (gossip.Record, error), now time.Time) {
	r, err := encode(now)
	if err != nil {
		c.log.WithError(err).Error("a record cannot be written")
		return
	}
	c.note(r, now)
	c.outbox = append(c.outbox, r)
}

// Outbox returns the records that were written since the last call. The caller has to put them into
// the table.
func (c *Core) Outbox() []gossip.Record {
	out := c.outbox
	c.outbox = nil
	return out
}

// Job returns what the node knows of a job, or nil. It must not be changed.
func (c *Core) Job(name string) *record.Job { return c.index.Jobs[name] }

// Slot returns what the node knows of a slot, or nil. It must not be changed.
func (c *Core) Slot(k record.SlotKey) *record.Assignment { return c.index.Slot(k) }

// Member returns what the node knows of a member, or nil. It must not be changed.
func (c *Core) Member(id api.NodeID) *record.Member { return c.index.Members[id] }

// Faults breaks rules of the design, to show that they are needed. Each function changes what a
// node is about to look at, or to do. A nil function changes nothing.
type Faults struct {
	World    func(*world.World)
	Local    func(*reconcile.State)
	Actions  func([]action.Action, *reconcile.State) []action.Action
	Bidder   func(*bidding.Bidder)
	Standing func(*bidding.SlotView)

	Bug planted.Bug // breaks a rule that none of the functions can reach
}

// Plant sets what is meddled with. Only tests do that.
func (c *Core) Plant(m Faults) {
	c.faults = m
	c.volumes.Plant(m.Bug)
}

// SetRandom replaces Config.Random. Only tests do that.
func (c *Core) SetRandom(random func() float64) { c.cfg.Random = random }

// Editor returns what makes the records for users' writes. It must not be used after the next call that changes c.
func (c *Core) Editor() *change.Editor {
	return &change.Editor{
		Self: c.cfg.ID, Name: c.cfg.Name, Version: c.cfg.Version, OwnPorts: c.cfg.OwnPorts, Writer: c.writer, Zones: c.cfg.Zones,
		Index: c.index, NotReady: c.Ready(), ClockOff: c.ClockOff(), World: c.view,
	}
}
