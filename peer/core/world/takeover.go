package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node that is cut off sees the other members die. It must not repeat their work, so it places single workers and batch tasks, and
// begins scheduled runs, only while half of the members that may be running answer it.
//
// An answer is a sync that this node began after the latest death. Gossip is no evidence, because it reports the deaths of a partition
// one by one, and shows the remaining members as alive meanwhile.
//
// Gossip can take so long that the next member dies first. A member therefore stops counting as soon as half of the members have
// confirmed its silence. Those that are about to be cut off from this node still reach it, and do not confirm.

const (
	// RejoinWait is how long the other members get to reconnect once one has. They do not all respond at once when a network recovers.
	RejoinWait = 20 * time.Second
	// lateAnswerAfter is how long after a death a member must have answered. Otherwise it was out of reach too.
	lateAnswerAfter = 3 * time.Second
)

// A Minority says that fewer than half of some members have answered this node.
type Minority struct {
	Unreached []*Node   // those of the members that have not answered
	Members   int       // how many members count, including this node
	Since     time.Time // earlier answers do not count
}

// FindMinority returns nil if at least half of the members that may be running have answered this node, both since the given time and
// since the last of them died. In an even split, it returns nil on both sides.
func (w *World) FindMinority(since time.Time) *Minority {
	return w.minorityAmong(w.lastVanishedDeath(since), (*Node).MayBeRunning)
}

// MayBeRunning reports whether the node is a member that is not known to be down.
func (n *Node) MayBeRunning() bool { return n.IsMember() && !n.Halted && n.isUnaccountedFor() }

// isUnaccountedFor reports whether half of the members have yet to confirm that the node is gone, and it has not said so itself.
func (n *Node) isUnaccountedFor() bool { return !n.Contact.WrittenOff && !n.Contact.Vanished }

// lastVanishedDeath returns the latest death of a vanished member that is not written off, or the given time if that is later. This node
// may have been cut off between the silence and the death, so a takeover still needs answers from after the death.
func (w *World) lastVanishedDeath(since time.Time) time.Time {
	for _, node := range w.Nodes {
		needsAnswers := node.Contact.Vanished && !node.Contact.WrittenOff && node.IsMember() && !node.Alive
		if needsAnswers && node.AbsentSince.After(since) {
			since = node.AbsentSince
		}
	}
	return since
}

// minorityAmong is [World.FindMinority] for the members that count.
func (w *World) minorityAmong(since time.Time, counts func(*Node) bool) *Minority {
	var members int
	var anyDead bool
	for _, node := range w.Nodes {
		if !node.IsMember() || !counts(node) {
			continue
		}
		members++
		anyDead = anyDead || !node.Alive
		if !node.Alive && node.AbsentSince.After(since) {
			since = node.AbsentSince
		}
	}

	var unreached []*Node
	for _, node := range w.Nodes {
		// While the network recovers, the members that still seem dead may be about to return too.
		rejoining := anyDead && w.Now.Sub(node.Contact.MissedAt) < RejoinWait
		if node.IsMember() && counts(node) && (rejoining || !w.hasAnswered(node, since)) {
			unreached = append(unreached, node)
		}
	}

	if 2*len(unreached) <= members {
		return nil
	}
	return &Minority{Unreached: unreached, Members: members, Since: since}
}

// hasAnswered reports whether the node has answered this one since the given time, and still responds.
func (w *World) hasAnswered(node *Node, since time.Time) bool {
	return node.ID == w.Self || node.Alive && !node.IsSilent() && !node.AnsweredAt.Before(since)
}

// NoteAnswers writes off the dead members once half of the members have answered after their deaths. Nodes that die one after another
// therefore never leave the survivors in a minority. It returns the time since which answers are still needed, or the zero time.
//
// It changes the nodes' contacts, so only a tick may call it.
func (w *World) NoteAnswers() (neededSince time.Time) {
	if w.Minority != nil {
		noteLateMembers(w)
	}
	noteVanished(w)

	// Halted members count here, since they may start again out of this node's reach.
	if minority := w.minorityAmong(w.lastVanishedDeath(time.Time{}), (*Node).isUnaccountedFor); minority != nil {
		return minority.Since
	}
	for _, node := range w.Nodes {
		node.Contact.WrittenOff = !node.Alive
	}
	return time.Time{}
}

// noteVanished marks the silent members whose witnesses, together with this node, are half of the members that may be running.
func noteVanished(w *World) {
	members := CountMayBeRunning(w.Nodes)
	var responding int
	for _, node := range w.Nodes {
		if node.MayBeRunning() && node.Alive && !node.IsSilent() {
			responding++
		}
	}

	for _, node := range w.Nodes {
		// A witness that has stopped since then no longer counts as a member, so it must not count as a vote either.
		votes := min(node.Witnesses+1, responding)
		if node.Witnesses > 0 && 2*votes >= members {
			node.Contact.Vanished = true
		}
	}
}

// CountMayBeRunning returns how many of the nodes are members that may be running.
func CountMayBeRunning(nodes map[api.NodeID]*Node) (count int) {
	for _, node := range nodes {
		if node.MayBeRunning() {
			count++
		}
	}
	return count
}

// noteLateMembers marks the members that should have answered by now.
func noteLateMembers(w *World) {
	since := w.Minority.Since
	if since.IsZero() || w.Now.Sub(since) < lateAnswerAfter {
		return
	}

	for _, node := range w.Minority.Unreached {
		// A node that has just started has yet to meet the others.
		if !w.hasAnswered(node, since) && !w.Now.Before(node.UnknownUntil) {
			node.Contact.MissedAt = w.Now
		}
	}
}

// WhyNoTakeover returns a reason if this node must not place the slot, because its task was left running, or members out of its reach may
// be running it.
func (w *World) WhyNoTakeover(job *record.Job, key record.SlotKey) *reason.Reason {
	task := w.AssignmentOf(key)
	if w.IsLeftRunning(job, task) {
		return reason.New(reason.LeftRunning, w.NameOf(task.Owner()))
	}

	if w.Minority == nil || !mustNotRepeat(w, job, task) {
		return nil
	}
	if !w.Minority.mayRun(w, job, key) || !w.Minority.mayKnow(w, job) {
		return nil
	}
	return w.Minority.describe(reason.NoTakeover)
}

// IsLeftRunning reports whether the task is a single worker that keeps running without an agent. The task may be nil.
func (w *World) IsLeftRunning(job *record.Job, task *record.Assignment) bool {
	if task == nil || task.State != api.Running {
		return false
	}
	if owner := w.Node(task.Owner()); !owner.AgentStopped || !owner.IsMember() {
		return false
	}

	// A task with data follows the data, and a lease stops it before a failover. A sidecar follows the owner of its network.
	return IsSingleWorker(&job.Spec, task) && w.Holders(job, task.Key) == nil
}

// mustNotRepeat reports whether only a node with half of the members may place the task again. The task may be nil.
func mustNotRepeat(w *World, job *record.Job, task *record.Assignment) bool {
	if task != nil && !task.State.Final() && w.Node(task.Owner()).Left {
		return false // a user has declared the task's node gone
	}

	// An at-most-once job has a stricter rule of its own.
	if lifecycle := job.Lifecycle(); lifecycle.Batch {
		return !lifecycle.AtMostOnce
	}

	isOnThisSide := task != nil && w.Node(task.Owner()).Up()
	return !isOnThisSide && IsSingleWorker(&job.Spec, task)
}

// WhyNoRun returns a reason if this node must not begin the job's due run, because members out of its reach may do so.
func (w *World) WhyNoRun(job *record.Job) *reason.Reason {
	if minority := w.FindMinorityForRun(job, time.Time{}); minority != nil {
		return minority.describe(reason.NoRunInMinority)
	}
	return nil
}

// FindMinorityForRun is [World.FindMinority] for the job's due run. It returns nil if only this side's nodes can do the run,
// or know the job.
func (w *World) FindMinorityForRun(job *record.Job, since time.Time) *Minority {
	minority := w.FindMinority(since)

	// Even a member that is dead now may have done a run that was due while this node was off or asleep.
	if job.Schedule.Last(job.NextRunAt, w.Now).Before(w.AwakeSince) {
		minority = w.minorityAmong(w.AwakeSince, func(*Node) bool { return true })
	}
	if minority == nil || minority.missedCreationOf(job) {
		return nil
	}

	for slot := range job.Replicas() { // a job wants no slots before its first run
		if minority.mayRun(w, job, job.Slot(slot)) {
			return minority
		}
	}
	return nil
}

// mayRun reports whether the slot's data and the job's constraints allow one of the unreached members.
func (m *Minority) mayRun(w *World, job *record.Job, key record.SlotKey) bool {
	// A sidecar runs only where its network owner can.
	if name := job.Spec.NetworkOf(); name != "" {
		if owner := w.Job(name); owner != nil && !m.mayHold(w, owner, owner.NetworkSlot(key.Slot)) {
			return false
		}
	}
	return m.mayHold(w, job, key)
}

// mayHold is mayRun for the slot's own data and constraints. Data overrides constraints.
func (m *Minority) mayHold(w *World, job *record.Job, key record.SlotKey) bool {
	if holders := w.BoundNodes(job, key); holders != nil {
		return slices.ContainsFunc(m.Unreached, func(n *Node) bool { return slices.Contains(holders.Nodes, n.ID) })
	}
	return slices.ContainsFunc(m.Unreached, func(n *Node) bool { return w.MeetsConstraints(n, job) })
}

// mayKnow reports whether the unreached members may know the job's current version, or have one of its tasks. Otherwise the job is new,
// and only this side can run it.
func (m *Minority) mayKnow(w *World, job *record.Job) bool {
	if job.UpdatedAt.Before(w.AwakeSince) || job.UpdatedAt.After(w.Now) {
		return true // an earlier boot may have passed the job on, or its date is wrong
	}
	if slices.ContainsFunc(m.Unreached, func(n *Node) bool { return n.AnsweredAt.After(job.UpdatedAt) }) {
		return true
	}

	// When a partition heals, a version that the other side wrote can arrive before the records of its tasks. A member that was alive all
	// along is on this side, even if it counts as unreached for a late answer.
	writer := w.Node(record.WriterID(job.Stamp))
	wasAway := !writer.Alive || writer.AliveChangedAt.After(job.UpdatedAt)
	if wasAway && slices.Contains(m.Unreached, writer) {
		return true
	}

	for key, task := range w.Index.Slots.Get(job.Spec.Name) {
		if key.Incarnation == job.Incarnation() && task.State != api.Stopped && slices.Contains(m.Unreached, w.Nodes[task.Owner()]) {
			return true
		}
	}
	return false
}

// missedCreationOf reports whether all unreached members were dead already when the scheduled job was created. Each run changes the
// job's dates, so only the stamp of its first version tells when that was.
func (m *Minority) missedCreationOf(job *record.Job) bool {
	stamp := job.UserStamp()
	if stamp.Minor != 1 {
		return false
	}

	created := time.UnixMilli(int64(stamp.Major))
	return !slices.ContainsFunc(m.Unreached, func(n *Node) bool { return n.Alive || !n.AbsentSince.Before(created) })
}

func (m *Minority) describe(code reason.Code) *reason.Reason {
	return reason.New(code, m.Members-len(m.Unreached), m.Members)
}
