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
)

// awardedSlots is the number of slots of which a node remembers the latest award that it received.
const awardedSlots = 4096

// Surroundings is what a node sees beyond its own memory: its table and its gossip.
type Surroundings interface {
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
	Cluster   string // id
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

	Around Surroundings
	Random func() float64 // in [0,1), to spread retries
	NewID  func() string  // of an auction; never the same twice
	Log    logrus.FieldLogger

	// IsMounted reports whether a file system is mounted at a directory of this machine. nil means that it is not known.
	IsMounted func(dir string) bool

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
	Job    *JobRecord
	Slot   *Assignment
	Member *MemberRecord
	Volume *VolumeCopy
	Secret *Secret
	Token  *TokenRecord
}

// Core is what one node knows and decides. A Peer and the simulator call the same methods: they
// tell it what has happened, and carry out what it decides. It takes notes when it is told something,
// and when it takes its turn (see Wake and Turn). A look at it changes nothing. The time passed to it never goes back,
// except in tests of just that. A Core is not safe for concurrent use.
type Core struct {
	cfg      Config
	around   Surroundings
	log      logrus.FieldLogger
	meddling Meddling

	index    *index
	memory   map[SlotKey]*Memory
	owned    owned // that of the index; also for memory and auctions
	contacts map[api.NodeID]*contact
	flows    []*Flow         // those under way, oldest first
	outbox   []gossip.Record // records that are in the index, but not yet in the table
	ended    bool            // the life of a job has ended since the last look

	notReady  *Reason   // why the node does not act yet; nil once it does
	actsSince time.Time // when the node began to act, or went on after it was stopped for a while
	lookedAt  time.Time // when Wake was last called, by the wall clock
	late      bool      // that call came late
	loss      *Loss     // nil unless the table was damaged or lost
	disk      Disk      // see SetDisk
	shortage  shortage  // of the disk
	joined    bool
	leaving   bool
	forced    bool            // it leaves without waiting for its tasks to move
	clocks    []time.Duration // how far the clocks of other nodes are ahead
	clocksAt  time.Time       // when they were compared, by the wall clock
	unsureAt  time.Time       // since when this node waits for such a comparison; zero if it does not

	stands standing
	clones []members.Member // see SetClones

	leftAt        time.Time // of the first turn since it leaves
	awaitsVolumes bool      // it stays for volumes that other nodes give it

	lastNodes map[api.NodeID]*Node    // as they were at the last turn
	orders    orders                  // in which nodes coordinate jobs
	auctions  map[string]bool         // jobs with an auction of this node under way
	preparing map[string]*preparation // by job
	failures  map[string]*fault       // by job
	absent    map[string]time.Time    // images that do not exist for this machine, and when that was found out
	engine    string                  // the id of the container engine, see SetEngine
	compared  map[api.NodeID]string   // the runs of other nodes with whose engines this one was compared; nil if that is not done
	homesAt   time.Time               // when this node last looked for homes to be forgotten, or started
	mounted   map[string]Mounted      // see SetMounted
	discards  map[VolumeKey]*discard  // removed volumes that the engine has to delete, or has deleted
	carrying  map[string]*carriage    // by volume: what has to go to other nodes
	upkeeps   map[string]*upkeep      // by the first volume of a load: its copies on other nodes
	copiesAt  time.Time               // when to look for copies again
	dated     map[string]bool         // the first volumes of loads whose copies here are dated, see Date

	promised    map[string]promise            // by volume: what this member has promised to other nodes, see Promise
	vows        map[string]map[api.NodeID]vow // by volume: what the members have promised to this node
	trusts      time.Time                     // since when this node knows that; see noteNap
	askedAt     time.Time                     // when it last asked them
	asking      bool                          // it does so now
	leases      map[string]time.Time          // by container: the lease that it is known to have; zero is for ever
	leasing     bool                          // leases are being given
	leaseAt     time.Time                     // no more are given before that time
	candidacies map[string]candidacy          // by volume: the tries of this node to take over
	demoteAt    map[string]time.Time          // by volume: this node does not try to make it a copy before that time

	awards  *bidding.LatestSeq   // the latest ones received
	callers map[caller]time.Time // when they last called for bids

	containers []Held
	listedAt   time.Time            // when the drivers were asked for the last list; zero before the first
	unlisted   map[string]bool      // drivers whose last list failed
	stopAsked  map[string]time.Time // when this run of the agent first told a container to end, by its id
	committed  *committed           // nil if it has to be counted again
	faults     map[string]string    // by driver: why it cannot be used, or ""
	addresses  []netip.Addr         // of the machine; nil if they are not known
}

// New returns the Core of a node that knows nothing yet.
func New(cfg Config) *Core {
	cfg.Drivers, cfg.Forget = slices.Sorted(slices.Values(cfg.Drivers)), cmp.Or(cfg.Forget, forgetAfter)
	cfg.Leftover = cmp.Or(cfg.Leftover, leftoverAfter)
	c := &Core{
		cfg: cfg, homesAt: cfg.Started, around: cfg.Around, log: cfg.Log, notReady: because(starting), index: newIndex(cfg.ID, cfg.Started, cfg.Log),
		memory: map[SlotKey]*Memory{}, contacts: map[api.NodeID]*contact{}, auctions: map[string]bool{}, preparing: map[string]*preparation{},
		failures: map[string]*fault{}, discards: map[VolumeKey]*discard{}, carrying: map[string]*carriage{}, promised: map[string]promise{}, vows: map[string]map[api.NodeID]vow{}, trusts: cfg.Started, candidacies: map[string]candidacy{}, demoteAt: map[string]time.Time{}, upkeeps: map[string]*upkeep{}, dated: map[string]bool{}, absent: map[string]time.Time{}, awards: bidding.NewLatestSeq(awardedSlots), callers: map[caller]time.Time{},
		stopAsked: map[string]time.Time{}, faults: map[string]string{}, leases: map[string]time.Time{},
	}
	c.owned = c.index.owned
	return c
}

// Load puts a record from this node's disk into the index, before anything else happens.
func (c *Core) Load(r gossip.Record) { c.index.apply(r, time.Time{}) }

// Take follows the table: it is told which records have changed, and which keys have left the
// table.
func (c *Core) Take(now time.Time, changed []gossip.Record, dropped []string) {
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
	if !c.index.apply(r, now) {
		return
	}
	after := c.entry(r.Key)
	if was, is := before.Job, after.Job; was != nil && is != nil {
		c.ended = c.ended || is.Removed || is.Life() != was.Life()
		if is.Removed {
			delete(c.preparing, is.Spec.Name)
		}
		written := is.Version() != was.Version()
		if written { // whoever changed the job may have removed the cause of its failures
			delete(c.failures, is.Spec.Name)
		}
		if written || is.Hash != was.Hash || !is.Spec.SamePlacement(was.Spec) { // a node may take the slots now, although none took them before
			for i := range c.slotsOf(was) {
				if c.memory[is.Slot(i)] != nil {
					m := c.memoryOf(is.Slot(i))
					m.MoveAt, m.Stay = time.Time{}, Stay{}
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
	if _, still := c.around.Get(key); still {
		return
	}
	before := c.entry(key)
	c.index.drop(key)
	c.ended = true
	if c.cfg.Changed != nil {
		c.cfg.Changed(Changed{Key: key, Before: before, Written: now, Now: now})
	}
}

// entry returns what the index has under one key of the table.
func (c *Core) entry(key string) Entry {
	kind, name, _ := strings.Cut(key, "/")
	switch kind + "/" {
	case JobPrefix:
		return Entry{Job: c.index.jobs[name]}
	case "m/":
		return Entry{Member: c.index.members[api.NodeID(name)]}
	case VolumePrefix:
		name, engine, _ := strings.Cut(name, "/")
		return Entry{Volume: c.index.volume(VolumeKey{name, engine})}
	case SecretPrefix:
		return Entry{Secret: c.index.secrets[name]}
	case TokenPrefix:
		return Entry{Token: c.index.tokens[name]}
	}
	if k, err := ParseSlotKey(key); err == nil {
		return Entry{Slot: c.index.slot(k)}
	}
	return Entry{}
}

// Correct sets what the index has under a key to what the table has. It is for records of the
// outbox that the table did not take.
func (c *Core) Correct(key string) {
	var changed time.Time
	if a := c.entry(key).Slot; a != nil {
		changed = a.changed
	}
	c.index.drop(key)
	if r, ok := c.around.Get(key); ok {
		c.index.apply(r, changed)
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
func (c *Core) Job(name string) *JobRecord { return c.index.jobs[name] }

// Slot returns what the node knows of a slot, or nil. It must not be changed.
func (c *Core) Slot(k SlotKey) *Assignment { return c.index.slot(k) }

// Member returns what the node knows of a member, or nil. It must not be changed.
func (c *Core) Member(id api.NodeID) *MemberRecord { return c.index.members[id] }

// Meddling breaks rules of the design, to show that they are needed. Each function changes what a
// node is about to look at, or to do. A nil function changes nothing.
type Meddling struct {
	World    func(*World)
	Local    func(*Local)
	Actions  func([]Action, *Local) []Action
	Bidder   func(*bidding.Bidder)
	Standing func(*bidding.SlotView)

	ForgetStarts bool // the node does not remember which tasks it is starting
	CarryRunning bool // volumes go to another node while their tasks run on
	CarryHalf    bool // and are used there even if not all has arrived
	CarryAway    bool // and go to a node that leaves the cluster
	LeaveEarly   bool // or to one that does not wait for them
	CopyAnyway   bool // the node takes copies of volumes that it is not to have
	DropUnnamed  bool // a home removes copies that no person has named
	ReadAnywhere bool // tasks that read copies run on nodes without them
	TrustLost    bool // a node whose table was lost stops the containers of jobs that it does not know
	AnyTable     bool // and takes the table of any other node for its own
	RetakeAny    bool // a node takes a slot again although its task should not stay there

	Without GuardRule // a rule of guard.go that does not hold
}

// Meddle sets what is meddled with. Only tests do that.
func (c *Core) Meddle(m Meddling) { c.meddling = m }

// SetRandom replaces Config.Random. Only tests do that.
func (c *Core) SetRandom(random func() float64) { c.cfg.Random = random }
