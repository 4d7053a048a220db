package sim

import (
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Bug takes away one rule of the design. The zero value takes away none.
type Bug struct {
	Name string
	Rule string // the rule, in plain words
	// Script is the one whose runs fail without the rule. [Bugs] sets it.
	Script Script
	// Seed is where the search for such a run begins. It only saves time: a change of the core may move the run to a later seed.
	Seed uint64

	// Meddle returns what to change in a core. If nil, nothing changes.
	Meddle func(*core.Core) core.Faults
	// Written returns what a node writes instead of r, if its table has old. If nil, it writes r.
	Written func(r, old gossip.Record) gossip.Record
	// Visited changes what a node knows when it looks for tasks that take connections. It may be nil.
	Visited func(*world.World)

	PushUnsynced        bool // nodes accept records before they have compared tables
	AwardWithoutRecords bool // an award does not bring the records of its job and slots
	AckEarly            bool // a write is acknowledged before it is on enough disks
	AckLiving           bool // only live members count when a write needs enough disks
	AckVoid             bool // a disk that has a greater record counts for a write
	AnswerEarly         bool // an accepted award is answered before it is on disk
	NoExpiry            bool // removals are forgotten by age alone
	ForgetAbsences      bool // a member counts as absent only since this agent started
	NoRelease           bool // owners are not asked to let slots go
	NoDetour            bool // other nodes do not pass on such a request
	NoAside             bool // jobs that a sync sets aside stay in the table
	ForgetUnanswered    bool // the epoch of an award without an answer is used again
	AwardGone           bool // a job is awarded although it has left the table
	RefuseFuture        bool // a record with a time in the future is refused
	DropAfterAbsence    bool // a node that was away for long drops its jobs
	OwnSyncs            bool // a node counts as away only until it meets any other node
	SlowDeath           bool // a node counts as dead only when gossip says so
	Unconfirmed         bool // a death needs no second node to confirm it
	Unsettled           bool // a node acts before it has compared tables
	NoReap              bool // after a wipe, the containers of the old node stay
	ReapBelow           bool // after a wipe, old containers with a recent epoch stay
	KeepOrphans         bool // the records of slots outlive the life of their job
	NoAntiEntropy       bool // nodes compare tables only when they connect
	SyncWhenReady       bool // a node that is not ready does not compare tables
	SilenceMoves        bool // an award without an answer always goes to the next node
	StartUnmarked       bool // a task starts before a record on disk says so
	AwardUnnoted        bool // an award is sent before enough disks have a note of it
	NoHomes             bool // no node records where the data of a slot is
	NoVolumeRecords     bool // no node records which named volumes it has
	EmptyVolumes        bool // a task starts with an empty volume if its engine has lost it
	Unkept              bool // nodes do not say which tasks have data in unnamed volumes
	ForgetVolumes       bool // the volumes of a node that was away for long are never set aside
	ForgetSecrets       bool // nor are its secrets
	ForgetHomes         bool // nor what it knows of where data are
	Impatient           bool // an award that is not answered within a second goes to the next node
	NoDoubts            bool // a node that was late itself believes gossip about who is dead
	SpreadByScore       bool // only the scores of bids decide how tasks are spread
	ForgetLater         bool // what an earlier home has written last is not kept
	NoLeases            bool // containers go on when their agents are gone
	TakeOverAnyway      bool // nodes take over from one that says it takes care of the job
}

// meddled returns a bug that changes every core in the same way.
func meddled(name, rule string, m core.Faults) Bug {
	return Bug{Name: name, Rule: rule, Meddle: func(*core.Core) core.Faults { return m }}
}

// from sets the seed of a bug.
func (b Bug) from(seed uint64) Bug {
	b.Seed = seed
	return b
}

// Bugs returns a bug for each rule of the design, in the order of their scripts.
func Bugs() (all []Bug) {
	for _, s := range Scripts() {
		for _, b := range s.bugs {
			b.Script = s
			all = append(all, b)
		}
	}
	return all
}
