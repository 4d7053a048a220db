package sim

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
)

// Bug takes away one rule of the design. The zero value takes away none.
type Bug struct {
	Name string
	Rule string // the rule, in plain words
	In   string // the script whose runs fail without the rule; "" for a random mix
	// Meddle returns what to change in a core. If nil, nothing changes.
	Meddle func(*core.Core) core.Meddling
	// Written returns what a node writes instead of r, if its table has old. If nil, it writes r.
	Written func(r, old gossip.Record) gossip.Record
	// Visited changes what a node knows when it looks for tasks that take connections. It may be nil.
	Visited func(*core.World)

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
func meddled(name, rule string, m core.Meddling) Bug {
	return Bug{Name: name, Rule: rule, Meddle: func(*core.Core) core.Meddling { return m }}
}

// in sets the script whose runs fail without the rule.
func (b Bug) in(script string) Bug {
	b.In = script
	return b
}

// Bugs returns a bug for each rule of the design. Without its rule, a few of any two thousand runs
// break a promise.
func Bugs() []Bug {
	return []Bug{
		meddled("no-ledger", "a node only accepts tasks that it has room for", core.Meddling{Bidder: func(b *bidding.Bidder) {
			b.Ledger = bidding.NewLedger(api.Resources{CPUs: 1 << 40, Memory: 1 << 60}, nil)
		}}),
		meddled("break-before-make", "an old copy stops when the new one runs, and not before", core.Meddling{Actions: stopSuperseded}),
		meddled("never-break", "an old copy stops when the new one runs", core.Meddling{Actions: neverStopSuperseded}),
		meddled("dead-serve", "a dead node does not serve the slots that it had", core.Meddling{World: nobodyDies}),
		meddled("freeze-replaced", "with \"freeze\", a slot waits for its owner", core.Meddling{World: noFreeze, Standing: func(st *bidding.SlotView) { st.OwnerUnreachable = false }}).in("interlude"),
		meddled("freeze-hearsay", "with \"freeze\", a slot stays where it is until its owner, if it was just met, has sent its records", core.Meddling{World: allSynced}).in("estranged"),
		meddled("freeze-for-ever", "with \"freeze\", a slot is free once its node was removed from the cluster", core.Meddling{World: nobodyLeaves}).in("heir"),
		meddled("old-spec-served", "a task of an old template is replaced", core.Meddling{World: ignoreTemplate}),
		meddled("no-start-timeout", "a task that does not start in time has failed", core.Meddling{World: noStartTimeout, Local: noStartTimeoutLocal}),
		meddled("unwanted-stay", "tasks that nobody wants are stopped", core.Meddling{Actions: keepUnwanted}),
		meddled("epoch-blind", "a node refuses an award whose epoch it knows already", core.Meddling{Standing: func(st *bidding.SlotView) { st.Known, st.Epoch, st.LabelEpoch = false, 0, 0 }}).in("emptying"),
		meddled("complete-again", "a complete task never runs again", core.Meddling{World: forgetComplete, Standing: func(st *bidding.SlotView) { st.Complete = false }}).in("emptying"),
		meddled("after-stop-blind", "a slot that must not run twice is not accepted while its owner has it", core.Meddling{Standing: func(st *bidding.SlotView) { st.Served, st.OwnerAlive = false, false }}).in("emptying"),

		meddled("no-rivals", "if two nodes award a slot that must not run twice, only one succeeds", core.Meddling{Standing: func(st *bidding.SlotView) { st.Rival = "" }}).in("duel"),
		meddled("taken-untold", "a bid says if the node already has a slot that must not run twice", core.Meddling{Bidder: func(b *bidding.Bidder) { b.Taken = nil }}).in("duel"),
		meddled("no-take-over", "other nodes take over from a coordinator that does not answer", core.Meddling{Actions: dropAsks, World: neverTakeOver}).in("mute"),
		meddled("no-boot-grace", "an owner that was not seen since this node started is unknown, not dead", core.Meddling{World: noGrace}).in("blackout"),
		meddled("no-adoption", "the labels of a container count as a record", core.Meddling{Actions: neverAdopt}).in("orphan"),
		meddled("no-backoff", "the pause before a slot is tried again grows with its failures", core.Meddling{World: noBackoff, Bidder: func(b *bidding.Bidder) { b.Excluded = nil }}).in("doomed"),
		meddled("no-pause", "a slot that no node has room for is tried again less and less often", core.Meddling{World: noPause}).in("crowd"),
		meddled("no-exclusion", "a node where a task failed skips the next auctions of the job, and is less preferred in later ones", core.Meddling{Bidder: func(b *bidding.Bidder) { b.Excluded, b.RecentFailures = nil, 0 }}).in("hole"),
		meddled("seq-blind", "if an award is sent twice, only the later sending counts", core.Meddling{Standing: func(st *bidding.SlotView) { st.LastSeq = 0 }}).in("flap"),
		Bug{Name: "trust-newcomer", Rule: "a node that is just back may have lost the tasks that its records name", Meddle: trustNewcomers}.in("relapse"),
		meddled("wait-for-mute", "a coordinator that only gossip reaches does not hold up updates for ever", core.Meddling{World: nobodyMute}).in(lasting),
		meddled("act-drowsy", "a node that was paused first leaves its jobs to the others for a moment", core.Meddling{World: neverPaused}).in("nap"),
		meddled("stale-job", "a node refuses a slot that its own record of the job does not want", core.Meddling{Standing: func(st *bidding.SlotView) { st.SameJob, st.Wanted = true, true }}).in("hasty"),
		meddled("stopped-serves", "an attempt that has stopped or failed does not serve its slot", core.Meddling{World: endedServe}).in("doomed"),
		meddled("ended-again", "a service whose program has ended well does not start again", core.Meddling{World: forgetOver}).in("errand"),
		meddled("always-again", "nor does its node start it again", core.Meddling{Local: alwaysAgain}).in("errand"),
		meddled("ruined-again", "a job whose update has failed is not tried again for ever if its earlier form fails too", core.Meddling{World: forgetOver}).in("ruin"),
		meddled("unhealthy-early", "a task whose checks fail goes on if it has not been healthy yet", core.Meddling{Local: healthyOnce}).in("ailing"),
		meddled("unhealthy-stay", "a task that is not healthy any more is restarted", core.Meddling{Local: allWork}).in("ailing"),
		meddled("unhealthy-in-place", "a task that is unhealthy after each restart is placed on another node", core.Meddling{Local: forgetRestarts}).in("ailing"),
		meddled("start-again", "an attempt that has ended is never started again", core.Meddling{Local: restartFailed}).in("doomed"),
		meddled("stopped-early", "a node says stopped only when nothing is left of the task", core.Meddling{Actions: reportStoppedEarly}).in("emptying"),
		Bug{Name: "complete-moved", Rule: "a complete task counts as served for ever", Meddle: completeIsServed, Written: completeAsRan}.in("emptying"),
		meddled("serves-ever", "a node says when an earlier copy that served a slot has ended", core.Meddling{Actions: neverEnds}).in("outlived"),
		meddled("never-cured", "an unhealthy copy that serves a slot since an update has failed is restarted", core.Meddling{Actions: neverCure}).in("stubborn"),
		meddled("wanted-anyway", "a node that drains, or does not meet a constraint, gives up its task of a global job", core.Meddling{Local: wantedAnyway}).in("everywhere"),
		meddled("dead-wanted", "a global job wants no task on a dead node", core.Meddling{World: deadWanted}).in("everywhere"),
		meddled("no-newcomers", "a node that joins gets a task of each global job", core.Meddling{World: noNewcomers}).in("everywhere"),
		meddled("no-truth", "an owner corrects a record about itself that is wrong", core.Meddling{Actions: leaveRecords}).in("blackout"),
		meddled("lives-known", "an unknown life of a job counts as removed only after this node has compared tables with others", core.Meddling{Local: allLivesKnown}).in("rewind"),
		meddled("lives-unknown", "containers of a removed life are stopped", core.Meddling{Local: noLivesKnown}).in("reunion"),
		meddled("no-failover-after", "an absent owner is waited for as long as its job says", core.Meddling{World: noFailoverAfter}).in("interlude"),
		meddled("no-bye", "a node that says that it will be back is waited for", core.Meddling{World: noGrace}).in("interlude"),
		meddled("all-at-once", "no more slots move at once than the job allows", core.Meddling{World: allParallel}).in("rivals"),
		meddled("all-coordinate", "one node alone auctions the slots of a job", core.Meddling{World: allCoordinate}).in("drawl"),
		meddled("drain-stays", "tasks on a node that drains are moved", core.Meddling{World: nobodyDrains}).in("emptying"),
		meddled("never-first", "if there is no room for both copies, the old one stops first", core.Meddling{Bidder: func(b *bidding.Bidder) { b.OldCopies = nil }}).in("crush"),
		meddled("beside-anyway", "a new copy that needs the room of the old one waits until the old one is gone", core.Meddling{Local: neverStopFirst}).in("crush"),
		Bug{Name: "homeless", Rule: "a node records that it has the data of a slot before the task writes any", NoHomes: true}.in("custody"),
		Bug{Name: "unfenced", Rule: "with \"freeze\", a job that was removed and created again waits until nobody writes to its volumes any more", NoHomes: true}.in("fileserver"),
		meddled("left-behind", "a task follows the one whose network it uses to another node", core.Meddling{World: func(w *core.World) { w.Job = nil }}).in("tether"),
		meddled("adrift", "a task starts again when the one whose network it uses does", core.Meddling{Local: oneNetwork}).in("tether"),
		meddled("below-mount", "a task waits until the disk with its data is mounted", core.Meddling{Local: mountedAnyway}).in("latedisk"),
		meddled("two-writers", "a task with data starts only when the copy before it has ended", core.Meddling{Local: ignoreVolumes}).in("custody"),
		Bug{Name: "volumes-unrecorded", Rule: "a node records which named volumes it has before a task mounts them", NoVolumeRecords: true}.in("vault"),
		Bug{Name: "removal-wins", Rule: "a job wins over a removal of its volume that did not know of the job", Written: asNeedless}.in("hindsight"),
		meddled("old-copy", "a node takes no task of which it has only an old copy of the data", core.Meddling{Standing: func(st *bidding.SlotView) { st.DataElsewhere = nil }}).in("retreat"),
		Bug{Name: "bound-unused", Rule: "a volume that no task has used holds no task to its node", Written: asUsed}.in("misfire"),
		Bug{Name: "volumes-emptied", Rule: "a task waits if its named volume was lost", EmptyVolumes: true}.in("vault"),
		Bug{Name: "volumes-revived", Rule: "a node that was away does not bring removed volumes back", ForgetVolumes: true}.in("relic"),
		Bug{Name: "secrets-revived", Rule: "a node that was away does not bring removed secrets back", ForgetSecrets: true}.in("relic"),
		meddled("old-secret", "a job gets the new value of its secret", core.Meddling{Actions: neverFollow}).in("relic"),
		meddled("many-copies", "if there are several copies of a named volume, all tasks use the oldest", core.Meddling{World: leaveCopies}).in("twins"),
		meddled("data-stay", "the volumes of a task go along when its node drains", core.Meddling{Actions: leaveData}).in("courier"),
		meddled("carried-running", "a task stops before the last difference of its volumes is copied to another node", core.Meddling{CarryRunning: true}).in("porter"),
		meddled("carried-half", "another node uses the volumes of a task only when it has all of their data", core.Meddling{CarryHalf: true}).in("porter"),
		meddled("carried-away", "no node gets volumes while it leaves the cluster", core.Meddling{CarryAway: true}).in("deserter"),
		meddled("left-early", "a node that leaves waits for volumes that are on their way to it", core.Meddling{LeaveEarly: true}).in("deserter"),
		meddled("writes-on", string(core.WhileHeld), core.Meddling{Without: core.WhileHeld}).in("succession"),
		Bug{Name: "no-leases", Rule: "such a task also ends if its agent cannot stop it", NoLeases: true}.in("succession"),
		meddled("lease-after-start", string(core.LeaseFirst), core.Meddling{Without: core.LeaseFirst}).in("abrupt"),
		meddled("lease-after-guard", string(core.LeaseBefore), core.Meddling{Without: core.LeaseBefore}).in("abrupt"),
		meddled("hasty-move", string(core.MoveWaits), core.Meddling{Without: core.MoveWaits}).in("overeager"),
		meddled("promised-twice", string(core.ToOne), core.Meddling{Without: core.ToOne}).in("misjudged"),
		meddled("promised-anew", string(core.AfterRestart), core.Meddling{Without: core.AfterRestart}).in("misjudged"),
		meddled("few-promises", string(core.MoreThanHalf), core.Meddling{Without: core.MoreThanHalf}).in("misjudged"),
		meddled("new-voters", string(core.BothVoters), core.Meddling{Without: core.BothVoters}).in("recruits"),
		meddled("any-copy", string(core.Newest), core.Meddling{Without: core.Newest}).in("laggard"),
		Bug{Name: "later-lost", Rule: "what an earlier home has written last is kept", ForgetLater: true}.in("succession"),
		meddled("copy-anyway", "a node takes a copy of a volume only if the table says that it is to have one", core.Meddling{CopyAnyway: true}).in("shelved"),
		Bug{Name: "copies-used", Rule: "no task starts on a copy that is kept for the case that its volume is lost", Written: copiesAsVolumes}.in("shelved"),
		Bug{Name: "copies-stay", Rule: "copies that no job wants any more are deleted", Written: copiesStay}.in("shelved"),
		meddled("copies-dropped", "a copy is deleted only if a person asks for that", core.Meddling{DropUnnamed: true}).in("shelved"),
		Bug{Name: "copied-once", Rule: "copies are brought up to date again and again", Meddle: copiedOnce}.in("shelved"),
		meddled("unproven", "an old copy goes on until the next one has run for a while", core.Meddling{Local: provenAtOnce, World: forgetTrials}).in("lemon"),
		meddled("no-way-back", "a job whose new version fails gets the earlier one again", core.Meddling{Actions: neverBack}).in("lemon"),
		meddled("end-at-once", "a task ends only after other nodes have heard that it gets no more connections", core.Meddling{Local: endAtOnce}).in("visitors"),
		meddled("deaf-successor", "an old copy goes on until the next one listens too", core.Meddling{Local: forgetPorts}).in("visitors"),
		meddled("wrong-port", "an old copy goes on until the next one listens on the ports that their job publishes", core.Meddling{Local: forgetPublished}).in("visitors"),
		Bug{Name: "only-healthy", Rule: "if no task is healthy, connections go to those that never were", Visited: onlyHealthy}.in("visitors"),
		meddled("unfetched", "a copy is stopped only when the image of the next one was fetched", core.Meddling{Standing: func(st *bidding.SlotView) { st.NotPrepared = nil }}).in("famine"),
		meddled("anywhere", "a node refuses tasks if it does not meet a constraint of their job", core.Meddling{Bidder: anywhere}).in("borders"),
		meddled("stays-anywhere", "tasks leave a node that does not meet a constraint any more", core.Meddling{World: staysAnywhere}).in("borders"),
		meddled("any-number", "a node refuses more tasks of a job than it may have", core.Meddling{Bidder: anyNumber}).in("borders"),
		meddled("stays-crowded", "tasks leave a node that has more of them than it may have", core.Meddling{World: staysCrowded}).in("borders"),
		Bug{Name: "lopsided", Rule: "slots go to the zone that has fewest copies, if the job says so", SpreadByScore: true}.in("borders"),
		Bug{Name: "deaf-to-room", Rule: "a slot that waits for room is tried again when there is more", Meddle: deafToRoom}.in("crush"),

		meddled("once-again", "a task that runs at most once does not run again if it may have run", core.Meddling{World: onceAsAny, Standing: func(st *bidding.SlotView) { st.MayHaveRun = false }}).in("solitary"),
		meddled("many-takers", "if the tasks of a job run at most once, only the node that took the job awards them", core.Meddling{World: allTakers}).in("schism"),
		meddled("usurped", "no other node awards tasks that run at most once while the node that took the job is a member", core.Meddling{World: onlyLiving}).in("schism"),
		meddled("note-accepted", "a node starts a task that runs at most once only after it has accepted the award", core.Meddling{Local: notesAreAccepted}).in("scramble"),
		Bug{Name: "award-unnoted", Rule: "an award of a task that runs at most once is noted on enough disks before it is sent", AwardUnnoted: true}.in("bereft"),
		Bug{Name: "start-unmarked", Rule: "before a task that runs at most once starts, a record on disk says so", StartUnmarked: true}.in("solitary"),
		meddled("interrupted-done", "a batch task that ends because its machine restarts has not done its work", core.Meddling{Local: neverInterrupted}).in("reboot"),

		Bug{Name: "by-clock", Rule: "no clock orders records", Written: byClock}.in("blackout"),
		Bug{Name: "refuse-future", Rule: "no record is refused for its time", RefuseFuture: true}.in("blackout"),
		Bug{Name: "one-writer", Rule: "a stamp names the run of the agent that wrote it, not only the node", Written: byNode}.in("rewind"),
		Bug{Name: "machine-rules", Rule: "what a person writes wins over what a coordinator writes at the same time", Written: asPerson}.in("verdict"),
		meddled("volumes-made", "tasks that share a new volume wait until one node has made it", core.Meddling{World: volumesMade}).in("pantry"),
		Bug{Name: "unkept", Rule: "a task starts where the one before it has left data in unnamed volumes", Unkept: true}.in("jar"),
		meddled("kept-beside", "a task takes over unnamed volumes only when the one before it has ended", core.Meddling{Local: startsBeside, Standing: besideAnyway}).in("jar"),
		meddled("forget-asked", "a task that a node was asked to stop counts as being replaced", core.Meddling{World: forgetAsked}).in("rota"),
		Bug{Name: "run-by-clock", Rule: "a run of a schedule is numbered by the time at which it was due", Written: runByClock}.in("timetable"),
		Bug{Name: "run-overrules", Rule: "what a person writes also counts for runs that are made at the same time", Written: followNobody}.in("timetable"),
		Bug{Name: "good-moved", Rule: "after a failed update, a copy that still runs keeps its slot", Written: formForgotten}.in("recant"),
		Bug{Name: "just-before", Rule: "a job goes back to the version that worked last, whatever was changed since", Written: justBefore}.in("lemon"),
		meddled("stopped-unproven", "a job also goes back if its tasks stop before the next ones start", core.Meddling{World: forgetStopped}).in("lemon"),
		Bug{Name: "back-by-most", Rule: "a job with data goes back if all of its data is on live nodes, however many members are away", Meddle: backByMost}.in("remnant"),
		Bug{Name: "no-lives", Rule: "a job that is created again has a later life", Written: sameLife}.in("reunion"),
		Bug{Name: "by-generation", Rule: "a task is up to date if it was made from the same template, whatever the generation", Written: hashOfGeneration}.in("beside"),
		Bug{Name: "remove-loses", Rule: "a removal wins over a write made at the same time", Written: plainRemoval}.in("beside"),
		Bug{Name: "ack-void", Rule: "a disk that has a greater record does not count for a write", AckVoid: true}.in("rivals"),
		Bug{Name: "ack-living", Rule: "members that are not alive count when a write needs enough disks", AckLiving: true}.in("sudden"),
		Bug{Name: "drop-after-absence", Rule: "no node drops its table because it was away", DropAfterAbsence: true}.in("blackout"),
		Bug{Name: "own-syncs", Rule: "a node that was away is not up to date because it met another one that was away", OwnSyncs: true}.in("reunion"),
		Bug{Name: "slow-death", Rule: "a node whose process has ended is dead at once", SlowDeath: true}.in("shock"),
		Bug{Name: "unconfirmed", Rule: "a second node has to confirm a death", Unconfirmed: true}.in("wall"),
		Bug{Name: "act-unsettled", Rule: "a node that is not ready does nothing", Unsettled: true}.in("shock"),
		meddled("lost-table-trusted", "a node whose table is lost keeps the containers of jobs that it does not know", core.Meddling{TrustLost: true}).in("amnesia"),
		meddled("any-table", "a lost table comes back only from a node that has had one all along", core.Meddling{AnyTable: true}).in("amnesia"),
		Bug{Name: "no-reaping", Rule: "after a wipe, the containers of the old node are ended", NoReap: true}.in("heir"),
		Bug{Name: "reap-below", Rule: "after a wipe, an old container ends if another node has its slot, whatever the epochs are", ReapBelow: true}.in("heir"),
		Bug{Name: "keep-orphans", Rule: "the records of slots are deleted with the life of their job", KeepOrphans: true}.in("reunion"),
		{Name: "tag-decides", Rule: "all tasks run the image that the registry had when their job was written", Written: unpinned},
		Bug{Name: "batch-in-place", Rule: "a batch job with a new specification gets a new life", Written: inPlace}.in("emptying"),
		Bug{Name: "no-anti-entropy", Rule: "nodes compare their tables again and again", NoAntiEntropy: true}.in("drawl"),
		Bug{Name: "sync-when-ready", Rule: "a node compares tables before it is ready", SyncWhenReady: true}.in("blackout"),
		Bug{Name: "silence-moves", Rule: "the award of a slot that must not run twice goes to the same node until that answers", SilenceMoves: true}.in("drawl"),
		Bug{Name: "take-over-anyway", Rule: "no node takes over from one that says it takes care of the job", TakeOverAnyway: true}.in("crowd"),
		Bug{Name: "push-unsynced", Rule: "nodes accept records only from nodes that they have compared tables with", PushUnsynced: true}.in("reborn"),
		Bug{Name: "award-alone", Rule: "an award brings the records of its job and slots", AwardWithoutRecords: true}.in("blind"),
		Bug{Name: "ack-early", Rule: "a write is acknowledged when it is on enough disks", AckEarly: true}.in("sudden"),
		Bug{Name: "answer-early", Rule: "an award is answered when it is on disk", AnswerEarly: true}.in("ambush"),
		Bug{Name: "expire-by-age", Rule: "a removal is forgotten only when all members know of it", NoExpiry: true}.in("absence"),
		Bug{Name: "forget-absences", Rule: "removals are forgotten without a member that was away for long, even if the others restart again and again", ForgetAbsences: true}.in("hoard"),
		Bug{Name: "homes-for-ever", Rule: "the record of where a removed job had its data goes after a while", Written: homeStays}.in("estate"),
		Bug{Name: "homes-revived", Rule: "a node that was away does not bring such a record back", ForgetHomes: true}.in("estate"),
		Bug{Name: "no-release", Rule: "the owner of a slot that must not run twice is asked to let it go", NoRelease: true}.in("emptying"),
		Bug{Name: "no-detour", Rule: "if the coordinator cannot reach the owner of a slot, other nodes pass on its request", NoDetour: true}.in("detour"),
		Bug{Name: "no-aside", Rule: "a job that was removed while its node was away is set aside", NoAside: true}.in("absence"),
		Bug{Name: "award-gone", Rule: "a job that has left the table is not awarded", AwardGone: true}.in("reborn"),
		meddled("forget-starts", "a start that has begun counts as used room, even if another node has the slot by now", core.Meddling{ForgetStarts: true}).in("recast"),
		Bug{Name: "impatient", Rule: "a node that has bid is given time to answer an award", Impatient: true}.in("toil"),
		Bug{Name: "no-doubts", Rule: "a node that was late itself pings others before it takes them for dead", NoDoubts: true}.in("toil"),
		Bug{Name: "drowsy-when-late", Rule: "a node that was late leaves its jobs to the others only if they may have acted", Meddle: pauseWhenLate}.in("toil"),
		meddled("hasty-heirs", "others ask a connected coordinator several times before they take over", core.Meddling{World: takeOverAtOnce}).in("toil"),
		Bug{Name: "forget-unanswered", Rule: "the next award has a higher epoch than those without an answer", ForgetUnanswered: true}.in("single"),
	}
}
