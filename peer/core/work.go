package core

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// work is what is being done to the containers of a slot. Meanwhile nothing else is decided
// about them.
type work struct {
	count int            // how many flows are under way
	claim *bidding.Claim // of the one that starts a task: it may still run, although another node has the slot by now
}

// SetContainers says which containers there are.
func (c *Core) SetContainers(held []action.Container, unlisted map[string]bool, at time.Time) {
	c.listing, c.committed = action.Listing{Containers: held, Unlisted: unlisted, At: at}, nil
}

// Listing returns the last list of containers.
func (c *Core) Listing() action.Listing { return c.listing }

// RunningContainer returns the running container of an attempt of this node, or nil. That may be an earlier copy which the
// node kept when it was awarded the slot again, as after a failed update.
func (c *Core) RunningContainer(id api.TaskID) *action.Container {
	kept := ""
	if j := c.index.Jobs[id.Job]; j != nil {
		if a := c.index.Slot(j.Slot(id.Index)); a != nil && a.Owner() == c.cfg.ID && a.Ran() == id.Epoch {
			kept = a.ContainerID
		}
	}
	for i := range c.listing.Containers {
		if h := &c.listing.Containers[i]; h.State == runtime.Running && (h.Labels.Task() == id || h.ID == kept) {
			return h
		}
	}
	return nil
}

// SetAddresses says which addresses the machine has; nil if they are not known.
func (c *Core) SetAddresses(own []netip.Addr) { c.addresses = own }

// worksOn reports whether the containers of a slot are being worked on.
func (c *Core) worksOn(k record.SlotKey) bool { return c.slots[k] != nil && c.slots[k].work != nil }

// beginWork marks the containers of a slot as being worked on.
func (c *Core) beginWork(k record.SlotKey) {
	m := c.stateOf(k)
	if m.work == nil {
		m.work = &work{}
	}
	m.work.count++
}

// noteStart notes that a flow starts a task.
func (c *Core) noteStart(f *nodeFlow) {
	if c.faults.Bug.ForgetsStarts() {
		return
	}
	k, w := f.start.Key, c.stateOf(f.start.Key).work
	if a, j := c.index.Slot(k), c.index.Jobs[k.Job]; a != nil && j != nil {
		claim := c.claimOf(j, a)
		claim.Epoch = f.start.Epoch
		w.claim = &claim
	}
}

// endWork undoes one beginWork.
func (c *Core) endWork(k record.SlotKey) {
	if !c.worksOn(k) {
		return
	}
	m := c.stateOf(k)
	if m.work.count--; m.work.count == 0 {
		m.work, c.committed = nil, nil
		c.ended = c.ended || c.index.Slot(k) == nil
	}
}

// watchFlows looks after the flows under way. It tells the other nodes of slow starts, and calls off those that
// nobody wants any more. It also calls off what gets no further.
func (c *Core) watchFlows(l *reconcile.State) {
	for _, f := range c.flows {
		if f.job != nil && !c.faults.Bug.ForgetsStarts() {
			c.watchStart(f, l)
		}
		if !f.Deadline.IsZero() && !l.Now.Before(f.Deadline) {
			f.TimedOut = true
			f.Cancel()
		}
	}
}

func (c *Core) watchStart(f *nodeFlow, l *reconcile.State) {
	k := f.start.Key
	a := c.index.Slot(k)
	own := a != nil && a.Owner() == c.cfg.ID && a.Epoch() == f.start.Epoch && a.State.Live()
	if c.index.CanRead(k.Job) && (!l.Wanted(k) || !own && !c.isEarlier(a, f.start.Epoch)) {
		f.unwanted = true
		f.Cancel()
	}
	if !f.slowAt.IsZero() && !l.Now.Before(f.slowAt) {
		f.slowAt = time.Time{}
		c.noteStarting(f.start, l.Now)
	}
}

// noteStopAsked notes that a container is told to end.
func (c *Core) noteStopAsked(id string, now time.Time) {
	if _, ok := c.stopAsked[id]; !ok {
		c.stopAsked[id] = now
	}
}

// specToRun returns what the driver is told to run for a start, and how long that may take without
// progress.
func (c *Core) specToRun(s action.Start) (runtime.Spec, time.Duration) {
	k := s.Key
	j, a := c.index.Jobs[k.Job], c.index.Slot(k)
	hash := a.Hash
	if c.isEarlier(a, s.Epoch) {
		hash = a.Earlier.Hash
	}
	spec := c.withAddresses(*cmp.Or(j.SpecOf(hash), &j.Spec))
	env := map[string]string{}
	maps.Copy(env, spec.Env)
	maps.Copy(env, map[string]string{
		"ORCH_JOB": k.Job, "ORCH_TASK": k.String(), "ORCH_INDEX": strconv.Itoa(k.Slot),
		"ORCH_LIFE": strconv.FormatInt(k.Incarnation, 10), "ORCH_EPOCH": strconv.FormatUint(s.Epoch, 10), "ORCH_NODE": string(c.cfg.ID),
	})
	image, pull := imageOf(&spec)
	if a.Prepared && a.Restarts == 0 && hash == a.Hash {
		pull = PulledAs(pull)
	}
	return runtime.Spec{
		Labels: runtime.Labels{
			Cluster: c.cfg.ClusterID, Job: k.Job, Life: k.Incarnation, Slot: k.Slot, Epoch: s.Epoch,
			Node: c.cfg.ID, Boot: c.cfg.Boot, TemplateHash: hash, LockFile: c.cfg.Lock,
			Resources: spec.Resources, Ports: spec.Ports, StopTimeout: spec.StopTimeout,
		},
		Image: image, Pull: pull, Command: spec.Command, Env: env, Limits: spec.Limits,
		Access: spec.Access().For(k.Slot), Options: spec.ContainerOptions, Check: spec.Healthcheck, Project: spec.Labels[api.LabelProject],
		Keep: !record.LifecycleOf(&spec).Batch, Scratch: spec.Scratch, Writes: !record.LifecycleOf(&spec).Batch && spec.Writes(),
		Since: cmp.Or(a.Since, s.Epoch), Again: c.continued(j, a, s), Network: c.networkFor(&spec, k.Slot),
	}, time.Duration(j.Spec.StartTimeout)
}

// containerIn returns the id of the container that slot k has of that epoch, or "".
func (c *Core) containerIn(k record.SlotKey, epoch uint64) string {
	i := slices.IndexFunc(c.listing.Containers, func(h action.Container) bool { return h.Key() == k && h.Labels.Epoch == epoch })
	if i < 0 {
		return ""
	}
	return c.listing.Containers[i].ID
}

// noteStarting records that an attempt is being started, unless the record says more by now. Nobody has told its
// container to end since, even if that is one that was told so before.
func (c *Core) noteStarting(s action.Start, now time.Time) {
	delete(c.stopAsked, c.containerIn(s.Key, s.Epoch))
	c.update(s.Key, s.Epoch, now, func(a *record.Assignment) {
		if s.Restarts > 0 || a.State == api.Accepted {
			starting(a, s)
		}
	})
}

// starting sets a to say that its attempt is being started.
func starting(a *record.Assignment, s action.Start) {
	a.State, a.Restarts, a.Reason, a.ExitCode, a.FinishedAt = api.Starting, s.Restarts, "", nil, time.Time{}
	a.Health, a.HealthReport, a.HealthyAt = "", "", time.Time{}
	if s.Restarts > 0 {
		a.Reason = "restarted in place: " + s.Why
	}
}

// RestartTask returns the flow that restarts a task of this node, and says in its record that it does.
func (c *Core) RestartTask(k record.SlotKey, epoch uint64, now time.Time) (*flow.Flow, error) {
	id := api.TaskID{Job: k.Job, Index: k.Slot, Epoch: epoch}
	a, j := c.index.Slot(k), c.index.Jobs[k.Job]
	refuse := func(format string, args ...any) (*flow.Flow, error) {
		return nil, api.Errorf(api.NotRunning, format, args...)
	}
	switch {
	case !c.acts():
		return nil, c.Ready()
	case a == nil || j == nil || j.Incarnation() != k.Incarnation || a.Owner() != c.cfg.ID || a.Epoch() != epoch || !j.Wants(k.Slot):
		return refuse("node %s does not run %s any more", c.cfg.Name, id)
	case a.State != api.Running && j.Lifecycle().AtMostOnce:
		return nil, api.Errorf(api.NotRunning, "task %s is %s, and runs at most once", id, a.State).WithHint(reason.TryRestart, k.Job)
	case a.State != api.Running:
		return refuse("task %s is %s", id, a.State)
	case a.Hash != j.Hash:
		return refuse("task %s is about to be replaced, since its job has changed", id)
	case c.worksOn(k):
		return refuse("task %s is being started or stopped already", id)
	}
	i := slices.IndexFunc(c.listing.Containers, func(h action.Container) bool { return h.Key() == k && h.ID == a.ContainerID })
	if i < 0 || !c.hasDriver(j.Spec.Driver) {
		return refuse("task %s has just started, or just ended", id)
	}
	s := action.Start{Key: k, Epoch: epoch, Restarts: a.Restarts + 1, Why: "asked to"}
	old := c.listing.Containers[i]
	c.update(k, epoch, now, func(a *record.Assignment) { starting(a, s) })
	return c.flowOfStart(s, func(f *nodeFlow, spec *runtime.Spec) { f.restart(old, spec) }).Flow, nil
}

// notRestarted undoes a RestartTask: the task goes on, since the next one could not be started.
func (c *Core) notRestarted(s action.Start, why error, now time.Time) {
	c.update(s.Key, s.Epoch, now, func(a *record.Assignment) {
		a.State, a.Restarts, a.Reason = api.Running, a.Restarts-1, api.NotRestarted+why.Error()
	})
}

// report writes what this node observes of a slot of its own.
func (c *Core) report(r action.Report, now time.Time) {
	c.update(r.Key, r.Epoch, now, func(a *record.Assignment) {
		steady := a.SteadyAt(now)
		inPlace := r.State == api.Running && a.State == api.Starting && a.Restarts > 0 // why it ended before is still of interest
		if r.Reason != "" || a.State != r.State && !inPlace || a.Reason == runtime.Paused {
			a.Reason = r.Reason
		}
		a.State = r.State
		if h := r.Container; h != nil {
			if h.State == runtime.Running {
				a.NoteHealth(h, now)
				a.AdoptEarlier(h)
				if !h.StartedAt.Equal(a.StartedAt) {
					delete(c.stopAsked, h.ID) // that was about an earlier run
				}
			}
			if a.ReusedContainer = ""; h.Labels.Epoch != a.Ran() {
				a.ReusedContainer = h.ID
			}
			a.Listens, a.AnonymousVolumes = a.ListensOn(h), a.AnonymousVolumesOf(h)
			a.ContainerID, a.PID, a.StartedAt, a.FinishedAt = h.ID, h.PID, h.StartedAt, h.FinishedAt
			a.PublishedOn = c.publishedOn(a, h.Labels.Ports)
			if h.State == runtime.Exited {
				code := h.ExitCode
				a.ExitCode = &code
			}
		}
		if !r.Ended.IsZero() {
			a.FinishedAt = r.Ended
			if r.Container == nil { // it has vanished
				a.ContainerID, a.PID = "", 0
			}
		}
		if r.State.Final() && a.FinishedAt.IsZero() {
			a.FinishedAt = now
		}
		a.Declined, a.Over = a.Declined || r.Declined, a.Over || r.Over
		if r.Proven {
			a.Replaces, a.RequiredPorts, a.Earlier = "", "", nil
		}
		switch {
		case r.NoPlatform:
			if j := c.index.Jobs[r.Key.Job]; j != nil {
				c.noteAbsent(j.SpecFor(a).PinnedImage(), now)
				if j.Lifecycle().Global && a.Replaces == "" { // the job wants no task here, unless an earlier version had one
					a.State, a.Declined = api.Stopped, true
				}
			}
		case r.Failed:
			c.failed(a, steady, now)
		}
		c.settleData(a, now)
		if r.State == api.Complete {
			a.RanEpoch, a.Stamp.Major = a.Epoch(), bidding.MaxEpoch
		}
	})
}

// failed counts a failed attempt. Steady means that the task had run for long, so that earlier
// failures do not count any more.
func (c *Core) failed(a *record.Assignment, steady bool, now time.Time) {
	if j := c.index.Jobs[a.Key.Job]; c.cfg.Failed != nil && j != nil && c.hasDriver(j.Spec.Driver) {
		c.cfg.Failed(j.Spec.Driver)
	}
	if steady {
		a.Failures = 0
	}
	a.Failures++
	c.blame(a, now)
}

// adopt writes the record of a slot from a container's labels.
func (c *Core) adopt(ad action.Adopt, now time.Time) {
	l := ad.Container.Labels
	a := &record.Assignment{
		State: api.Running, Hash: l.TemplateHash, Reason: "found running", ContainerID: ad.Container.ID, PID: ad.Container.PID,
		AcceptedAt: ad.Container.StartedAt, StartedAt: ad.Container.StartedAt, Key: ad.Container.Key(),
	}
	a.Stamp.Major, a.Stamp.Mid, a.Stamp.Writer = l.Epoch, string(c.cfg.ID), string(c.cfg.ID)+"."+l.Boot
	c.log.WithField("task", l.Task()).Info("wrote the record of a task from the labels of its container")
	c.settleData(a, now)
	c.put(a.Record, now)
}

// update changes this node's record of an attempt. If the slot has had another attempt since, or
// this one has ended, it does nothing: final states are final.
func (c *Core) update(k record.SlotKey, epoch uint64, now time.Time, change func(*record.Assignment)) {
	old := c.index.Slot(k)
	if old == nil || old.Owner() != c.cfg.ID || old.Epoch() != epoch || old.State.Final() {
		return
	}
	a := *old
	change(&a)
	if a.Good() || a.State == api.Complete {
		a.RequiredPorts, a.Earlier = "", nil // the earlier copy is not needed any more, and is stopped
	}
	if a == *old {
		return
	}
	a.Stamp.Minor, a.Stamp.Writer = old.Stamp.Minor+1, string(c.writer) // change may have raised the epoch
	c.put(a.Record, now)
}

// withAddresses returns spec with only the ports that a task takes of this node, see portsHere.
func (c *Core) withAddresses(spec api.Job) api.Job {
	spec.Ports = c.portsHere(&spec)
	return spec
}

// portsHere returns the ports that a task takes of this node, with the addresses to which the node binds them:
// ports without an address get the one that the node was started with. A task that uses the node's own network opens
// its ports itself, on any address it likes.
func (c *Core) portsHere(spec *api.Job) []api.Port {
	ports := spec.HostPorts()
	if c.cfg.PublishOn.IsValid() && spec.Driver == "docker" && !slices.Contains(spec.HostNamespaces, "network") {
		return record.PortsOn(c.cfg.PublishOn.String(), ports)
	}
	return ports
}

// publishedOn returns the address to which a container's ports are bound if they have none in the
// specification; "" is all addresses. The node may have been started with another address since.
func (c *Core) publishedOn(a *record.Assignment, held []api.Port) string {
	j := c.index.Jobs[a.Key.Job]
	if j == nil {
		return ""
	}
	for i, p := range j.SpecFor(a).HostPorts() {
		if p.HostIP == "" && i < len(held) {
			return held[i].HostIP
		}
	}
	return ""
}
