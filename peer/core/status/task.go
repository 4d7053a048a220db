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

// Task returns the API representation of one of the job's slots. The slot may belong to an earlier run of the job.
func Task(w *world.World, j *record.Job, k record.SlotKey) api.Task {
	t := showSlot(w, j, k)
	if k.Incarnation == j.Incarnation() {
		showMigration(w, &t, j, k)
		showAnonymous(w, &t, j.ForSlot(k.Slot), k)
		t.Storage = w.Storage(j.ForSlot(k.Slot), k)
	}
	if j.HasCanaries() && t.TemplateHash == j.HashFor(k.Slot) {
		t.Held = j.HoldsAtStable(k.Slot)
		t.Canary = !t.Held
	}
	return t
}

// showSlot builds the API task for a slot from the job and the slot's assignment. [Task] adds the storage, migration and canary details.
func showSlot(w *world.World, j *record.Job, k record.SlotKey) api.Task {
	// Start with a pending task of the job version that the slot should run.
	target := j.ForSlot(k.Slot)
	t := api.Task{
		ID: k.String(), Attempt: k.String(), Job: k.Job, Life: k.Incarnation, Index: k.Slot, State: api.Pending, TemplateHash: target.Hash,
		Driver: target.Spec.Driver, Image: target.Spec.Image, Digest: target.Spec.Digest, Resources: target.Spec.Resources,
		Ports: slices.Clone(target.Spec.Ports), Desired: "stopped", CreatedAt: j.UpdatedAt, Auction: AuctionID(w, k),
	}

	// A slot of an earlier run shows only what was recorded.
	if k.Incarnation != j.Incarnation() {
		if a := w.Slots(k); a != nil {
			t.Epoch, t.State = a.RunEpoch(), a.State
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

	whyWaiting := WhyWaits(w, j, k)
	setReason(&t, cmp.Or(whyAtMostOnce(w, j, k), whyWaiting))

	a := w.Slots(k)
	if a == nil {
		return t
	}

	t.Epoch = a.RunEpoch()
	t.Attempt = api.TaskID{Job: k.Job, Index: k.Slot, Epoch: t.Epoch}.String()
	t.Serving = showOldInstance(w, k, w.Earlier(j, k))
	t.State = TaskState(w, j, k)
	if t.State == api.Pending {
		if !a.Declined && a.FinishedAt.After(t.CreatedAt) {
			t.CreatedAt = a.FinishedAt // the task has been pending only since its last attempt stopped
		}
		return t
	}

	showAttempt(w, &t, j, a)
	if t.State == api.Lost {
		whyNotRetried := whyAtMostOnce(w, j, k)
		setReason(&t, whyNotRetried)
		if whyNotRetried == nil {
			t.Reason = reason.Join("node "+t.NodeName+" failed", whyWaiting.String())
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

// setReason sets the task's reason text and the matching reason code. Callers may append more text afterward.
func setReason(t *api.Task, why *reason.Reason) {
	t.Reason, t.ReasonCode = why.String(), why.Kind().Public()
}

// showAttempt copies the details of an assignment into the API task, and derives the task's reason and warnings.
func showAttempt(w *world.World, t *api.Task, j *record.Job, a *record.Assignment) {
	// An outdated task shows the spec that it was started with.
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
	case a.RunsWell(&j.Spec, w.Now):
		// Hide past problems of a healthy task, which would look like current faults.
		why = a.CurrentReason()
	case a.Reason != "":
		why = reason.Stored(a.Reason, a.ReasonKind)
	case a.State.Live() && a.AuctionReason != "" && a.AuctionKind != reason.KindFirstPlacement:
		why = reason.FromText(a.AuctionReason) // the task came from another node, and users want to know why
	}
	if a.Migration != "" {
		why = reason.New(reason.Migrating, a.Migration)
	}

	setReason(t, cmp.Or(whyReplacementWaits(w, j, a.Key), w.WhyNoNetwork(j, a), whyUnproven(j, a), why))
	t.Reason = reason.Join(t.Reason, whyNotRolledBack(w, j, a).String())
	t.NodeName, t.Stays = w.NameOf(a.Owner()), whyStays(w, j, a.Key).String()
	unknown := whyUnknown(w, j, a)
	t.Unknown, t.UnknownCode = unknown.String(), unknown.Kind().Public()
	addWarnings(w, t, j, a)
}

// addWarnings adds warnings about the assignment's data and node to the API task, such as a pending failover, replication errors, or an
// unreachable node.
func addWarnings(w *world.World, t *api.Task, j *record.Job, a *record.Assignment) {
	// If the node with the task's data is unreachable, explain whether a failover will follow.
	var failover string
	if t.State != api.Lost && !t.State.Final() && !w.Node(a.Owner()).Up() && w.AbsentHolders(j, a.Key) != nil {
		failover = WhyNoFailoverYet(w, j, a.Key).String()
	}
	if t.Unknown != "" { // listings show Unknown in place of the reason
		t.Unknown = reason.Join(t.Unknown, failover)
	}

	// Add the warnings about the task's volumes.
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

	// Point out when the recorded state cannot be confirmed.
	n := w.Node(a.Owner())
	switch {
	case t.State == api.Running && !n.Up():
		setReason(t, reason.New(reason.PresumedRunning, describeUnreachableOwner(t.NodeName, n)))
		t.Reason = reason.Join(t.Reason, failover)
		if h := w.AbsentHolders(j, a.Key); h != nil && h.Why.Is(reason.OldPrimaryMayWrite) {
			t.Reason = reason.Join(t.Reason, h.Why.String())
		}
	case t.State == api.Running && t.Unknown != "":
		setReason(t, reason.New(reason.PresumedRunning, t.Unknown))
	case t.Unknown != "":
		t.Reason = reason.Join(t.Reason, t.Unknown)
	}
}

// showOldInstance returns the API representation of the earlier instance that still serves a slot while it is being replaced. It returns
// nil if there is no such instance.
func showOldInstance(w *world.World, k record.SlotKey, e *record.Earlier) *api.Copy {
	if e == nil {
		return nil
	}
	return &api.Copy{
		Attempt: api.TaskID{Job: k.Job, Index: k.Slot, Epoch: e.Epoch}.String(), Node: e.Node, NodeName: w.NameOf(e.Node),
		TemplateHash: e.Hash, ContainerID: e.ContainerID, StartedAt: record.TimeOrNil(e.StartedAt),
	}
}

// TaskState returns the user-visible state of a slot, as used in tasks, listings, job status and metrics. A task on an unreachable node
// keeps its recorded state until the node is considered dead, and is then reported as lost.
func TaskState(w *world.World, j *record.Job, k record.SlotKey) api.TaskState {
	a := w.Slots(k)
	switch {
	case a == nil:
		return api.Pending
	case !a.State.Final() && w.Node(a.Owner()).PresenceAt(w.Now, time.Duration(j.Spec.FailoverAfter)) == world.Gone:
		return api.Lost
	case a.State == record.Awarded:
		return api.Pending // the node has not accepted the task yet
	case a.State == api.Stopped && a.IsOver(j):
		return api.Complete
	case a.State == api.Stopped && w.Wants(j, k.Slot) && (a.Declined || !j.Lifecycle().AtMostOnce):
		return api.Pending // the task was stopped for an earlier version of the job, or never started
	}
	return a.State
}

// SlotsToShow lists the job's wanted slots, plus unwanted slots whose task may still be running on a node that has not left. If showAll is
// set, it includes every slot that has a record, even from earlier runs. The result is sorted by slot number, then newest run first.
func SlotsToShow(w *world.World, j *record.Job, showAll bool) []record.SlotKey {
	var out []record.SlotKey
	for i := range w.Wanted(j) {
		out = append(out, j.Slot(i))
	}

	for k, a := range w.Index.Slots[j.Spec.Name] {
		n := w.Nodes[a.Owner()]
		mayRun := !a.State.Final() && n != nil && !n.Left
		if k.Incarnation == j.Incarnation() && !w.Wants(j, k.Slot) && (showAll || mayRun) {
			out = append(out, k)
		}
	}
	if showAll {
		out = append(out, EarlierRuns(w, j, -1)...)
	}

	slices.SortFunc(out, func(a, b record.SlotKey) int { return cmp.Or(a.Slot-b.Slot, cmp.Compare(b.Incarnation, a.Incarnation)) })
	return out
}

// EarlierRuns lists the slots with the given number from a batch job's earlier runs. A negative number selects all slots.
func EarlierRuns(w *world.World, j *record.Job, number int) (out []record.SlotKey) {
	r := w.Index.Runs[j.Spec.Name]
	if r == nil || r.Removed || j.Removed || int64(r.Stamp.Major) != j.Incarnation() {
		return nil
	}
	for _, run := range r.Runs {
		for _, t := range run.Tasks {
			if number < 0 || t.Slot == number {
				out = append(out, t.Ended.Key)
			}
		}
	}
	return out
}

// whyUnproven explains what a new task must still do before the update can continue: listen on a port, or keep running for the monitoring
// period. It returns nil if the task is not holding up an update.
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
	return reason.New(reason.AwaitsMonitorPeriod, api.Duration(j.Spec.Monitor()))
}

// whyUnknown explains why the task's actual state is unknown: its engine is not responding, or its node is not updating the record. It
// returns nil if the record can be trusted. The assignment may be nil.
func whyUnknown(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	if a == nil || a.State.Final() || a.State == record.Awarded {
		return nil
	}
	return cmp.Or(whyEngineSilent(w, j, a), whyOwnerSilent(w, j, a))
}

// whyOwnerSilent returns a reason if a wanted task's record may be out of date because its host may have been powered off since the last
// write. That applies while the node is unreachable but not yet considered dead, and while it is starting and has not listed its
// containers. Otherwise it returns nil.
func whyOwnerSilent(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	n := w.Node(a.Owner())
	switch {
	case n.Alive && n.State != world.StateStarting, !w.Wants(j, a.Key.Slot), TaskState(w, j, a.Key) == api.Lost:
		return nil
	case n.Alive:
		return reason.New(reason.OwnerSilent, w.NameOf(n.ID), "starting")
	default:
		return describeUnreachableOwner(w.NameOf(n.ID), n)
	}
}

// describeUnreachableOwner returns the message that a task's node is unreachable, including the cause if known.
func describeUnreachableOwner(name string, n *world.Node) *reason.Reason {
	return reason.New(reason.OwnerSilent, name, strings.TrimSuffix("unreachable, "+n.Reason, ", "))
}

// whyEngineSilent returns a reason if the engine that runs the task is not responding, or nil otherwise.
//
// An engine can stop or hang while the node's agent is alive. Its containers may have exited or may still be running, as with Docker's
// live-restore, so their records are left unchanged. After [world.DriverGrace], tasks are started elsewhere. Tasks with data are not,
// because a second writer would be worse than an outage.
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
		code = reason.EngineSilentWithData
	}
	engine := strings.Replace("driver "+driver, "driver docker", "Docker", 1)
	return reason.New(code, engine, w.NameOf(n.ID), reason.Silence(w.Now.Sub(since)))
}
