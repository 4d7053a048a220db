package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Task returns slot k of j as users see it. The slot may be one of an earlier run of the job.
func Task(w *world.World, j *record.Job, k record.SlotKey) api.Task {
	t := showSlot(w, j, k)
	if k.Incarnation == j.Incarnation() {
		showMigration(w, &t, j, k)
		showAnonymous(w, &t, j.ForSlot(k.Slot), k)
		t.Storage = w.Storage(j.ForSlot(k.Slot), k)
	}
	if j.HasCanaries() && t.TemplateHash == j.HashFor(k.Slot) {
		t.Held = j.Holds(k.Slot)
		t.Canary = !t.Held
	}
	return t
}

// showSlot is [Task] without what only the records of volumes say of a migration.
func showSlot(w *world.World, j *record.Job, k record.SlotKey) api.Task {
	due := j.ForSlot(k.Slot)
	t := api.Task{
		ID: k.String(), Attempt: k.String(), Job: k.Job, Life: k.Incarnation, Index: k.Slot, State: api.Pending, TemplateHash: due.Hash,
		Driver: due.Spec.Driver, Image: due.Spec.Image, Digest: due.Spec.Digest, Resources: due.Spec.Resources,
		Ports: slices.Clone(due.Spec.Ports), Desired: "stopped", CreatedAt: j.UpdatedAt, Auction: AuctionID(w, k),
	}

	if k.Incarnation != j.Incarnation() { // an earlier run
		if a := w.Slots(k); a != nil {
			t.Epoch, t.State = a.Ran(), a.State
			t.Attempt = api.TaskID{Job: k.Job, Index: k.Slot, Epoch: t.Epoch}.String()
			showAttempt(w, &t, j, a)
		}
		return t
	}

	if w.Wants(j, k.Slot) {
		t.Desired = "running"
		if j.Lifecycle().Batch {
			t.Desired = "complete"
		}
	}
	if h := w.BoundNodes(j, k); h != nil && len(h.Nodes) > 0 && !j.Lifecycle().Global {
		t.Home = h.Nodes[0]
	}

	waits := WhyWaits(w, j, k)
	setReason(&t, cmp.Or(whyAtMostOnce(w, j, k), waits))

	a := w.Slots(k)
	if a == nil {
		return t
	}

	t.Epoch = a.Ran()
	t.Attempt = api.TaskID{Job: k.Job, Index: k.Slot, Epoch: t.Epoch}.String()
	t.Serving = showOldInstance(w, k, w.Earlier(j, k))
	t.State = TaskState(w, j, k)
	if t.State == api.Pending {
		if !a.Declined && a.FinishedAt.After(t.CreatedAt) {
			t.CreatedAt = a.FinishedAt // it has waited only since its last attempt was stopped
		}
		return t
	}

	showAttempt(w, &t, j, a)
	if t.State == api.Lost {
		once := whyAtMostOnce(w, j, k)
		setReason(&t, once)
		if once == nil {
			t.Reason = reason.Join("node "+t.NodeName+" failed", waits.String())
		}
		t.Auction = cmp.Or(AuctionID(w, k), t.Auction)
	}

	if skipped := j.Timer.Skipped; !skipped.IsZero() && t.State.Live() {
		t.Reason = reason.Join(t.Reason, reason.New(reason.RunSkipped, skipped.UTC().Format(time.RFC3339)).String())
	}
	if s := t.Serving; s != nil && (!t.State.Live() || t.Failures > 0) {
		t.Reason = reason.Join(t.Reason, s.Attempt+" is still running on "+s.NodeName)
	}
	return t
}

// setReason makes why the reason of t, and sets its code. More text may be joined to the sentence afterwards.
func setReason(t *api.Task, why *reason.Reason) {
	t.Reason, t.ReasonCode = why.String(), why.Kind().Public()
}

// showAttempt adds to t what the record a of its slot says, and the reasons that follow from it.
func showAttempt(w *world.World, t *api.Task, j *record.Job, a *record.Assignment) {
	if !a.IsCurrent(j) {
		old := specWithHash(w, j, a.Hash)
		t.Driver = old.Driver
		t.Image = old.Image
		t.Digest = old.Digest
		t.Resources = old.Resources
		t.Ports = slices.Clone(old.Ports)
	}

	t.Ports = record.PortsOn(a.PublishedOn, t.Ports)
	t.TemplateHash = a.Hash
	t.Node = a.Owner()
	t.ContainerID = a.ContainerID
	t.PID = a.PID
	t.Restarts = a.Restarts
	t.Failures = a.Failures
	t.ExitCode = a.ExitCode
	t.Auction = a.Auction
	t.Unproven, t.Over = a.HoldsUpUpdate(j), a.IsOver(j)
	t.CreatedAt = a.AcceptedAt
	t.StartedAt = record.TimeOrNil(a.StartedAt)
	t.FinishedAt = record.TimeOrNil(a.FinishedAt)
	if t.State == api.Running {
		t.Health, t.HealthReport = string(a.Health), a.HealthReport
	}

	why := reason.Stored(t.Reason, reason.Kind(t.ReasonCode))
	switch {
	case a.RunsWell(&j.Spec, w.Now): // what happened before would look like a present fault
		why = a.CurrentReason()
	case a.Reason != "":
		why = reason.Stored(a.Reason, a.ReasonKind)
	case a.State.Live() && a.AuctionReason != "" && a.AuctionKind != reason.KindFirstPlacement:
		why = reason.FromText(a.AuctionReason) // it came from another node, and users want to know why
	}
	if a.Migration != "" {
		why = reason.New(reason.Migrating, a.Migration)
	}

	setReason(t, cmp.Or(whyReplacedSoon(w, j, a.Key), w.WhyNoNetwork(j, a), whyUnproven(j, a), why))
	t.Reason = reason.Join(t.Reason, whyNotRolledBack(w, j, a).String())
	t.NodeName, t.Stays = w.NameOf(a.Owner()), whyStays(w, j, a.Key).String()
	unknown := whyUnknown(w, j, a)
	t.Unknown, t.UnknownCode = unknown.String(), unknown.Kind().Public()
	addWarnings(w, t, j, a)
}

// addWarnings adds to the reasons of t what is amiss with the data or the node of its attempt a.
func addWarnings(w *world.World, t *api.Task, j *record.Job, a *record.Assignment) {
	var failover string
	if t.State != api.Lost && !t.State.Final() && !w.Node(a.Owner()).Up() && w.AbsentHolders(j, a.Key) != nil {
		failover = WhyNoFailoverYet(w, j, a.Key).String()
	}
	if t.Unknown != "" { // tables show it in place of the reason
		t.Unknown = reason.Join(t.Unknown, failover)
	}

	if t.State == api.Running {
		t.OlderData = whyDataOlder(w, j, a.Key).String()
		t.Reason = reason.Join(t.Reason, t.OlderData)
	}
	if t.State.Live() && (j.Spec.Copies > 0 || hasReplicas(w, j, a.Key)) {
		t.NotCopied = reason.Join(a.ReplicationError, whyFaulty(w, j, a.Key).String())
		t.Reason = reason.Join(t.Reason, t.NotCopied, whyUpgrade(w, a.Key).String())
	}
	if !t.State.Live() {
		t.Reason = reason.Join(t.Reason, whyPrimaryLost(w, j, a.Key).String())
	}
	if a.AwaitsDisk() {
		t.Reason = reason.Join(t.Reason, policy.Recovery(w).AdviseReplica(a.Key).String())
	}

	n := w.Node(a.Owner())
	switch {
	case t.State == api.Running && !n.Up():
		setReason(t, reason.New(reason.AsFarAsKnown, ownerAway(t.NodeName, n)))
		t.Reason = reason.Join(t.Reason, failover)
		if h := w.AbsentHolders(j, a.Key); h != nil && h.Why.Is(reason.OldPrimaryMayWrite) {
			t.Reason = reason.Join(t.Reason, h.Why.String())
		}
	case t.State == api.Running && t.Unknown != "":
		setReason(t, reason.New(reason.AsFarAsKnown, t.Unknown))
	case t.Unknown != "":
		t.Reason = reason.Join(t.Reason, t.Unknown)
	}
}

// showOldInstance returns e, the older attempt that still serves slot k, as users see it. It returns nil if e is nil.
func showOldInstance(w *world.World, k record.SlotKey, e *record.Earlier) *api.Copy {
	if e == nil {
		return nil
	}
	return &api.Copy{
		Attempt: api.TaskID{Job: k.Job, Index: k.Slot, Epoch: e.Epoch}.String(), Node: e.Node, NodeName: w.NameOf(e.Node),
		TemplateHash: e.Hash, ContainerID: e.ContainerID, StartedAt: record.TimeOrNil(e.StartedAt),
	}
}

// TaskState returns the state of slot k of j that users see, in tasks, lists, jobs and metrics alike. A task on a node that
// is away has the state of its record until the node counts as dead; then it is lost.
func TaskState(w *world.World, j *record.Job, k record.SlotKey) api.TaskState {
	a := w.Slots(k)
	switch {
	case a == nil:
		return api.Pending
	case !a.State.Final() && w.Node(a.Owner()).PresenceAt(w.Now, time.Duration(j.Spec.FailoverAfter)) == world.Gone:
		return api.Lost
	case a.State == record.Awarded:
		return api.Pending // its owner has not decided yet
	case a.State == api.Stopped && a.IsOver(j):
		return api.Complete
	case a.State == api.Stopped && w.Wants(j, k.Slot) && (a.Declined || !j.Lifecycle().AtMostOnce):
		return api.Pending // it was stopped for an earlier version of the job, or never began
	}
	return a.State
}

// SlotsToShow lists the wanted slots of j, and those that are not wanted but still live, unless their node was removed.
// With all it adds every other slot that has a record, those of earlier runs too. The list is sorted by slot number, and
// then the newest run first.
func SlotsToShow(w *world.World, j *record.Job, all bool) []record.SlotKey {
	var out []record.SlotKey
	for i := range w.Wanted(j) {
		out = append(out, j.Slot(i))
	}

	for k, a := range w.Index.Slots[j.Spec.Name] {
		n := w.Nodes[a.Owner()]
		mayRun := !a.State.Final() && n != nil && !n.Left
		if k.Incarnation == j.Incarnation() && !w.Wants(j, k.Slot) && (all || mayRun) {
			out = append(out, k)
		}
	}
	if all {
		out = append(out, EarlierRuns(w, j, -1)...)
	}

	slices.SortFunc(out, func(a, b record.SlotKey) int { return cmp.Or(a.Slot-b.Slot, cmp.Compare(b.Incarnation, a.Incarnation)) })
	return out
}

// EarlierRuns lists the slots of the earlier runs of the batch job j: slot i of each run or, if i is negative, all.
func EarlierRuns(w *world.World, j *record.Job, i int) (out []record.SlotKey) {
	r := w.Index.Runs[j.Spec.Name]
	if r == nil || r.Removed || j.Removed || int64(r.Stamp.Major) != j.Incarnation() {
		return nil
	}
	for _, run := range r.Runs {
		for _, t := range run.Tasks {
			if i < 0 || t.Slot == i {
				out = append(out, t.Ended.Key)
			}
		}
	}
	return out
}

// whyUnproven says what the attempt a still has to show before it counts as good: that it listens on a port, or that it
// keeps running. It returns nil if there is nothing.
func whyUnproven(j *record.Job, a *record.Assignment) *reason.Reason {
	if !a.HoldsUpUpdate(j) {
		return nil
	}
	switch port := a.MissingPort(&j.Spec); {
	case port != 0 && a.PortsDeferred:
		return reason.New(reason.LacksPort, port, j.Spec.Name)
	case port != 0:
		return reason.New(reason.AwaitsPort, port)
	}
	return reason.New(reason.AwaitsTime, api.Duration(j.Spec.Monitor()))
}

// whyUnknown says why nobody knows how the attempt a stands: its engine does not answer, or its node does not keep its
// record up to date. It returns nil if the record can be believed.
func whyUnknown(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	if a == nil || a.State.Final() || a.State == record.Awarded {
		return nil
	}
	return cmp.Or(whyEngineSilent(w, j, a), whyOwnerSilent(w, j, a))
}

// whyOwnerSilent says that the owner of the wanted attempt a is away but does not count as dead yet, or that it is back and
// has yet to list its containers. Its machine may have been switched off since it wrote the record. It returns nil
// otherwise.
func whyOwnerSilent(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	n := w.Node(a.Owner())
	switch {
	case n.Alive && n.State != world.StateStarting, !w.Wants(j, a.Key.Slot), TaskState(w, j, a.Key) == api.Lost:
		return nil
	case n.Alive:
		return reason.New(reason.OwnerSilent, w.NameOf(n.ID), "starting")
	default:
		return ownerAway(w.NameOf(n.ID), n)
	}
}

// ownerAway says that the node n, which has that name, is away, and why if that is known.
func ownerAway(name string, n *world.Node) *reason.Reason {
	return reason.New(reason.OwnerSilent, name, strings.TrimSuffix("unreachable, "+n.Reason, ", "))
}

// whyEngineSilent says that the engine which runs the attempt a does not answer, or returns nil.
//
// An engine can stop or hang while the agent of its node lives. Its containers may go on, as with Docker's live-restore, or
// have ended, so their records stay as they are. After [world.DriverGrace] the tasks start elsewhere. Those with data do
// not: a second writer would be worse than a pause.
func whyEngineSilent(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	n := w.Node(a.Owner())
	if len(n.LostDrivers) == 0 {
		return nil
	}

	driver := specWithHash(w, j, a.Hash).Driver
	since, lost := n.LostDrivers[driver]
	if !lost {
		return nil
	}

	code := reason.EngineSilent
	if !j.Lifecycle().Global && w.Wants(j, a.Key.Slot) && w.BoundNodes(j, a.Key) != nil {
		code = reason.DataSilent
	}
	engine := strings.Replace("driver "+driver, "driver docker", "Docker", 1)
	return reason.New(code, engine, w.NameOf(n.ID), reason.Silence(w.Now.Sub(since)))
}
