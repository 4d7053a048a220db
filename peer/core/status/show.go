package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Job returns a job as users see it.
func Job(w *world.World, j *record.Job) api.Job {
	out := *j.AsRead()
	out.Command, out.Env, out.Labels = slices.Clone(out.Command), maps.Clone(out.Env), maps.Clone(out.Labels) // now it shares nothing with j
	out.Coordinator = w.Coordinator(j)
	out.Status = OfJob(w, j)
	return out
}

// SlotsToShow lists the wanted slots of a job, and those that are not wanted but still live, unless
// their node was removed. With all it lists every slot that has a record, also those of earlier runs.
func SlotsToShow(w *world.World, j *record.Job, all bool) []record.SlotKey {
	var out []record.SlotKey
	for i := range w.Wanted(j) {
		out = append(out, j.Slot(i))
	}
	for k, a := range w.Index.Slots[j.Spec.Name] {
		if n := w.Nodes[a.Owner()]; k.Incarnation == j.Incarnation() && !w.Wants(j, k.Slot) && (all || !a.State.Final() && n != nil && !n.Left) {
			out = append(out, k)
		}
	}
	if all {
		out = append(out, EarlierRuns(w, j, -1)...)
	}
	slices.SortFunc(out, func(a, b record.SlotKey) int { return cmp.Or(a.Slot-b.Slot, cmp.Compare(b.Incarnation, a.Incarnation)) })
	return out
}

// Task returns a slot as users see it.
func Task(w *world.World, j *record.Job, k record.SlotKey) api.Task {
	t := api.Task{
		ID: k.String(), Attempt: k.String(), Job: k.Job, Life: k.Incarnation, Index: k.Slot, State: api.Pending, TemplateHash: j.Hash,
		Driver: j.Spec.Driver, Image: j.Spec.Image, Digest: j.Spec.Digest, Resources: j.Spec.Resources, Ports: slices.Clone(j.Spec.Ports),
		Desired: "stopped", CreatedAt: j.UpdatedAt, Auction: AuctionID(w, k),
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
	if h := w.Bound(j, k); h != nil && len(h.Nodes) > 0 && !j.Lifecycle().Global {
		t.Home = h.Nodes[0]
	}
	waits := WhyWaits(w, j, k)
	t.Reason = cmp.Or(whyAtMostOnce(w, j, k), waits).String()
	a := w.Slots(k)
	if a == nil {
		return t
	}
	t.Epoch = a.Ran()
	t.Attempt = api.TaskID{Job: k.Job, Index: k.Slot, Epoch: t.Epoch}.String()
	t.Serving = showCopy(w, k, w.Earlier(j, k))
	if t.State = TaskState(w, j, k); t.State == api.Pending {
		return t
	}
	showAttempt(w, &t, j, a)
	if t.State == api.Lost {
		once := whyAtMostOnce(w, j, k)
		if t.Reason = once.String(); once == nil {
			t.Reason = reason.Join("node "+t.NodeName+" failed", waits.String())
		}
		t.Auction = cmp.Or(AuctionID(w, k), t.Auction)
	}
	if skipped := j.Timer.Skipped; !skipped.IsZero() && t.State.Live() {
		t.Reason = reason.Join(t.Reason, reason.New(reason.RunSkipped, skipped.UTC().Format(time.RFC3339)).String())
	}
	if s := t.Serving; s != nil && (!t.State.Live() || t.Failures > 0) {
		t.Reason = reason.Join(t.Reason, s.Attempt+" still runs on "+s.NodeName)
	}
	return t
}

// showAttempt adds what the record of the slot says of its attempt.
func showAttempt(w *world.World, t *api.Task, j *record.Job, a *record.Assignment) {
	if a.Hash != j.Hash {
		old := specBy(w, j, a.Hash)
		t.Driver, t.Image, t.Digest, t.Resources, t.Ports = old.Driver, old.Image, old.Digest, old.Resources, slices.Clone(old.Ports)
	}
	t.Ports = record.PortsOn(a.PublishedOn, t.Ports)
	t.TemplateHash, t.Node, t.ContainerID, t.PID = a.Hash, a.Owner(), a.ContainerID, a.PID
	t.Restarts, t.Failures, t.ExitCode, t.Auction = a.Restarts, a.Failures, a.ExitCode, a.Auction
	t.Unproven, t.Over = a.Unproven(), a.IsOver(j)
	t.CreatedAt, t.StartedAt, t.FinishedAt = a.AcceptedAt, record.TimeOrNil(a.StartedAt), record.TimeOrNil(a.FinishedAt)
	if t.State == api.Running {
		t.Health, t.HealthReport = string(a.Health), a.HealthReport
	}
	switch {
	case a.RunsWell(&j.Spec, w.Now): // what happened before would look like a present fault
		t.Reason = a.CurrentReason()
	case a.Reason != "":
		t.Reason = a.Reason
	case a.State.Live() && a.AuctionReason != "" && a.AuctionReason != reason.FirstPlacement:
		t.Reason = a.AuctionReason // it came from another node, and users want to know why
	}
	if a.Migration != "" {
		t.Reason = reason.New(reason.Migrating, a.Migration).String()
	}
	t.Reason = cmp.Or(whyReplacedSoon(w, j, a.Key), w.WhyCutOff(j, a), whyUnproven(w, j, a), reason.FromText(t.Reason)).String()
	t.Reason = reason.Join(t.Reason, whyNotBack(w, j, a).String())
	t.NodeName, t.Stays = w.NameOf(a.Owner()), whyStays(w, j, a.Key).String()
	t.Unknown = whyUnknown(w, j, a).String()
	if t.State == api.Running {
		t.Reason = reason.Join(t.Reason, whyEarlier(w, j, a.Key).String())
	}
	if t.State.Live() && j.Spec.Copies > 0 {
		t.NotCopied = reason.Join(cmp.Or(whyApart(w, a.Key).String(), a.ReplicationError), whyFaulty(w, j, a.Key).String())
		t.Reason = reason.Join(t.Reason, t.NotCopied, whyUpgrade(w, a.Key).String())
	}
	if !t.State.Live() {
		t.Reason = reason.Join(t.Reason, whyHomeLost(w, j, a.Key).String())
	}
	if a.AwaitsDisk() {
		t.Reason = reason.Join(t.Reason, w.AdviseReplica(a.Key).String())
	}
	switch n := w.Node(a.Owner()); {
	case t.State == api.Running && !n.Up():
		t.Reason = reason.New(reason.AsFarAsKnown, strings.TrimSuffix("node "+t.NodeName+" is away, "+n.Reason, ", ")).String()
		if h := w.DataAway(j, a.Key); h != nil && h.Why.Is(reason.OldPrimaryMayWrite) {
			t.Reason = reason.Join(t.Reason, h.Why.String())
		}
	case t.State == api.Running && t.Unknown != "":
		t.Reason = reason.New(reason.AsFarAsKnown, t.Unknown).String()
	case t.Unknown != "":
		t.Reason = reason.Join(t.Reason, t.Unknown)
	}
}

// ShouldGo reports whether a task is wanted, and should run on another node or in another form.
func ShouldGo(w *world.World, j *record.Job, k record.SlotKey) bool {
	return w.Wants(j, k.Slot) && shouldGo(w, j, w.Slots(k))
}

// Node returns a node as users see it, except for whether it is connected.
func Node(w *world.World, n *world.Node) api.Node {
	out := api.Node{
		ID: n.ID, ShortID: n.ID.Short(), Name: n.Name, Self: n.ID == w.Self, Address: n.GossipAddress(), Version: n.Version, Status: OfNode(n),
		Labels: map[string]string{}, Drivers: append([]string{}, n.Drivers...), Allow: append([]string{}, n.Allow...), Capacity: n.Capacity, Free: n.Free, Tasks: n.Tasks,
		SeenAt: w.Now.UTC(), Reason: cmp.Or(n.Reason, driverFault(w, n)), Cordoned: n.Cordoned(), Unusable: slices.Sorted(maps.Keys(n.LostDrivers)),
	}
	if n.Record != nil {
		out.Labels, out.OS, out.Arch, out.GPUs = maps.Clone(n.Record.Labels), n.Record.OS, n.Record.Arch, n.Record.GPUs
	}
	if !n.Alive && !n.Left {
		out.SeenAt, out.Tasks, out.Free = n.Since.UTC(), 0, api.Resources{}
		if n.Restart {
			out.Restarting = api.Duration(n.UnknownUntil.Sub(w.Now).Round(time.Second))
		}
	}
	return out
}

// NamesExactly reports whether want is a node's name, its id or its short id.
func NamesExactly(want string, id api.NodeID, name string) bool {
	return want == name || want == string(id) || want == id.Short()
}

// NamesNode reports whether want names a node exactly, or is the beginning of its id, with or
// without the characters that all ids begin with.
func NamesNode(want string, id api.NodeID, name string) bool {
	const common = 8
	return NamesExactly(want, id, name) || len(id) > common && want != "" &&
		(len(want) >= common && strings.HasPrefix(string(id), want) || strings.HasPrefix(string(id[common:]), want))
}
