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

	// The flags below switch the simulator's own copy of what a node does around its core. To catch one proves the
	// oracle, and says nothing of the real code. So each names the test that fails if that code has the same bug.
	// These tests run whole nodes, but for two: NoDoubts needs a stall, and HideAnonymous needs Docker.

	// PushUnsynced: nodes accept records before they have compared tables.
	PushUnsynced bool `test:"TestClusterTakesNoPushBeforeASync"`
	// AwardWithoutRecords: an award does not bring the records of its job and slots.
	AwardWithoutRecords bool `test:"TestClusterAwardBringsItsRecords"`
	// AckEarly: a write is acknowledged before it is on enough disks.
	AckEarly bool `test:"TestClusterWriteWaitsForDisks"`
	// AckLiving: only live members count when a write needs enough disks.
	AckLiving bool `test:"TestClusterWriteWaitsForDisks"`
	// AckVoid: a disk that has a greater record counts for a write.
	AckVoid bool `test:"TestClusterWriteOfANodeThatIsBehind"`
	// AnswerEarly: an accepted award is answered before it is on disk.
	AnswerEarly bool `test:"TestClusterAnswersAwardFromDisk"`
	// NoExpiry: tombstones expire by age alone.
	NoExpiry bool `test:"TestClusterTombstoneWaitsForAMember"`
	// ForgetAbsences: a member counts as absent only since this agent started.
	ForgetAbsences bool `test:"TestClusterRemembersAnAbsence"`
	// NoRelease: owners are not asked to release slots.
	NoRelease bool `test:"TestClusterRelaysARelease"`
	// NoRelay: other nodes do not relay a request to release a slot.
	NoRelay bool `test:"TestClusterRelaysARelease"`
	// NoQuarantine: jobs that a sync quarantines stay in the table.
	NoQuarantine bool `test:"TestClusterQuarantinesEachKindOfRecord"`
	// ForgetUnanswered: the epoch of an award without an answer is used again.
	ForgetUnanswered bool `test:"TestClusterSkipsAnUnansweredEpoch"`
	// AwardGone: a job is awarded although it has left the table.
	AwardGone bool `test:"TestClusterAwardsNoRemovedJob"`
	// RefuseFuture: a record with a time in the future is refused.
	RefuseFuture bool `test:"TestClusterSyncBringsWhatPushesMiss"`
	// DropAfterAbsence: a node that was away for long drops its jobs.
	DropAfterAbsence bool `test:"TestClusterReturnsFromALongPowerCut"`
	// OwnSyncs: a node counts as away only until it meets any other node.
	OwnSyncs bool `test:"TestClusterQuarantinesEachKindOfRecord"`
	// SlowDeath: a node counts as dead only when gossip says so.
	SlowDeath bool `test:"TestClusterKillOne"`
	// Unconfirmed: a death needs no second node to confirm it.
	Unconfirmed bool `test:"TestClusterDeathNeedsAWitness"`
	// Unsettled: a node acts before it has compared tables.
	Unsettled bool `test:"TestClusterStartsNothingBeforeASync"`
	// NoReap: after a wipe, the containers of the old node stay.
	NoReap bool `test:"TestClusterReapsWhatADeadNodeLeft"`
	// ReapBelow: after a wipe, old containers stay unless their slot has a later epoch.
	ReapBelow bool `test:"TestClusterReapsWhatADeadNodeLeft"`
	// KeepOrphans: the records of slots outlive the incarnation of their job.
	KeepOrphans bool `test:"TestClusterDropsSlotsOfAnEarlierIncarnation"`
	// NoAntiEntropy: nodes compare tables only when they connect.
	NoAntiEntropy bool `test:"TestClusterSyncBringsWhatPushesMiss"`
	// SyncWhenReady: a node that is not ready does not compare tables.
	SyncWhenReady bool `test:"TestClusterReturnsFromALongPowerCut"`
	// SilenceMoves: an award without an answer always goes to the next node.
	SilenceMoves bool `test:"TestClusterRepeatsAnUnansweredAward"`
	// StartUnmarked: an at-most-once task starts before a record on disk says so.
	StartUnmarked bool `test:"TestClusterNotesStartBeforeItStarts"`
	// AwardUnnoted: an at-most-once award is sent before enough disks have a note of it.
	AwardUnnoted bool `test:"TestClusterNotesAwardBeforeItIsSent"`
	// NoPins: no node writes pins, which tie a slot to the node with its data.
	NoPins bool `test:"TestClusterQuarantinesEachKindOfRecord"`
	// NoVolumeRecords: no node records which named volumes it has.
	NoVolumeRecords bool `test:"TestMoveTakesTheData"`
	// EmptyVolumes: a task starts with an empty volume if its engine has lost it.
	EmptyVolumes bool `test:"TestClusterTaskWaitsForALostVolume"`
	// HideAnonymous: nodes do not say which tasks have data in anonymous volumes.
	HideAnonymous bool `test:"TestVolumesOfTheImage"`
	// ForgetVolumes: the volumes of a node that was away for long are never quarantined.
	ForgetVolumes bool `test:"TestClusterQuarantinesEachKindOfRecord"`
	// ForgetSecrets: the secrets of a node that was away for long are never quarantined.
	ForgetSecrets bool `test:"TestClusterQuarantinesEachKindOfRecord"`
	// ForgetPins: the pins of a node that was away for long are never quarantined.
	ForgetPins bool `test:"TestClusterQuarantinesEachKindOfRecord"`
	// Impatient: an award that is not answered within a second goes to the next node.
	Impatient bool `test:"TestClusterWaitsForASlowAnswer"`
	// NoDoubts: a node that stalled itself believes gossip about who is dead.
	NoDoubts bool `test:"TestSimOverloadedNodeAsksOnceMore"`
	// SpreadByScore: only the scores of bids decide how tasks are spread.
	SpreadByScore bool `test:"TestClusterSpreadsOverZones"`
	// ForgetDiverged: what an old primary wrote after its last snapshot is not kept.
	ForgetDiverged bool `test:"TestLaterWritesOfALostHomeAreSetAside"`
	// NoLeases: containers go on running when their leases run out.
	NoLeases bool `test:"TestClusterTaskEndsWithItsLease"`
	// StepInAnyway: nodes step in for a coordinator that says it coordinates the job.
	StepInAnyway bool `test:"TestClusterLeavesAJobToItsCoordinator"`
	// NoForwarding: nodes do not pass pushed records on along the tree.
	NoForwarding bool `test:"TestClusterForwardsAlongTheTree"`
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
