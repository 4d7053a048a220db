package sim

import (
	"strings"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Bug is a planted bug: it takes away one rule of the design, to show that the simulator notices. The zero value takes away none.
type Bug struct {
	Name string
	Rule string // the rule, in plain words
	// Script is the script whose runs fail without the rule. [Bugs] sets it.
	Script Script
	// Seed is where the search for a failing run begins. It only saves time: a change of the core may move that run to a later seed.
	Seed uint64

	// Plant returns the faults to plant in the core of each agent that starts. It may be nil.
	Plant func(*core.Core) core.Faults
	// Written returns the record that a node writes in place of r, where its table has old under that key. If nil, it writes r.
	Written func(r, old gossip.Record) gossip.Record
	// MeshWorld changes what a node knows when it looks for tasks that take connections. It may be nil.
	MeshWorld func(*world.World)

	PushUnsynced        bool // nodes accept records before they have compared tables
	AwardWithoutRecords bool // an award does not bring the records of its job and slots
	AckEarly            bool // a write is acknowledged before it is on enough disks
	AckLiving           bool // only live members count when a write needs enough disks
	AckVoid             bool // a disk that has a greater record counts for a write
	AnswerEarly         bool // an accepted award is answered before it is on disk
	NoExpiry            bool // tombstones expire by age alone
	ForgetAbsences      bool // a member counts as absent only since this agent started
	NoRelease           bool // owners are not asked to release slots
	NoRelay             bool // other nodes do not relay a request to release a slot
	NoQuarantine        bool // jobs that a sync quarantines stay in the table
	ForgetUnanswered    bool // the epoch of an award without an answer is used again
	AwardGone           bool // a job is awarded although it has left the table
	RefuseFuture        bool // a record with a time in the future is refused
	DropAfterAbsence    bool // a node that was away for long drops its jobs
	OwnSyncs            bool // a node counts as away only until it meets any other node
	SlowDeath           bool // a node counts as dead only when gossip says so
	Unconfirmed         bool // a death needs no second node to confirm it
	Unsettled           bool // a node acts before it has compared tables
	NoReap              bool // after a wipe, the containers of the old node stay
	ReapBelow           bool // after a wipe, old containers stay unless their slot has a later epoch
	KeepOrphans         bool // the records of slots outlive the incarnation of their job
	NoAntiEntropy       bool // nodes compare tables only when they connect
	SyncWhenReady       bool // a node that is not ready does not compare tables
	SilenceMoves        bool // an award without an answer always goes to the next node
	StartUnmarked       bool // an at-most-once task starts before a record on disk says so
	AwardUnnoted        bool // an at-most-once award is sent before enough disks have a note of it
	NoPins              bool // no node writes pins, which tie a slot to the node with its data
	NoVolumeRecords     bool // no node records which named volumes it has
	EmptyVolumes        bool // a task starts with an empty volume if its engine has lost it
	HideAnonymous       bool // nodes do not say which tasks have data in anonymous volumes
	ForgetVolumes       bool // the volumes of a node that was away for long are never quarantined
	ForgetSecrets       bool // the secrets of a node that was away for long are never quarantined
	ForgetPins          bool // the pins of a node that was away for long are never quarantined
	Impatient           bool // an award that is not answered within a second goes to the next node
	NoDoubts            bool // a node that stalled itself believes gossip about who is dead
	SpreadByScore       bool // only the scores of bids decide how tasks are spread
	ForgetDiverged      bool // what an old primary wrote after its last snapshot is not kept
	NoLeases            bool // containers go on running when their leases run out
	StepInAnyway        bool // nodes step in for a coordinator that says it coordinates the job
	NoForwarding        bool // nodes do not pass pushed records on along the tree
}

// plant returns a bug that plants the same faults in every core.
func plant(name, rule string, m core.Faults) Bug {
	return Bug{Name: name, Rule: rule, Plant: func(*core.Core) core.Faults { return m }}
}

// from returns b with the seed at which the search for a failing run begins.
func (b Bug) from(seed uint64) Bug {
	b.Seed = seed
	return b
}

// neverQuarantines reports whether b keeps the record with that key out of quarantine.
func (b Bug) neverQuarantines(key string) bool {
	switch {
	case strings.HasPrefix(key, "h/"):
		return b.ForgetPins
	case strings.HasPrefix(key, record.VolumePrefix):
		return b.ForgetVolumes
	}
	return b.ForgetSecrets && strings.HasPrefix(key, record.SecretPrefix)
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
