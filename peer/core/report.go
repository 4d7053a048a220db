package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// noteStarting marks an attempt as starting, unless its first start has already progressed further. It also clears any earlier stop
// request for the attempt's container, which is about to run again.
func (t *Tasks) noteStarting(start action.Start, now time.Time) {
	delete(t.stopAsked, t.machine.containerIn(start.Key, start.Epoch))
	t.table.updateSlot(start.Key, start.Epoch, now, func(a *record.Assignment) {
		// Count each crash once. A pending restart means that it was already counted.
		isNewCrash := start.Crashed && !a.RestartPending() && (a.State == api.Running || a.Restarts != start.Restarts)
		if isNewCrash {
			a.NoteCrash(now, t.machine.listedContainer(a.ContainerID))
		}
		if start.Restarts > a.Restarts && t.cfg.Restarted != nil {
			t.cfg.Restarted(start.Key.Job)
		}
		if start.Restarts > 0 || a.State == api.Accepted {
			markStarting(a, start)
		}
	})
}

// markStarting sets the assignment's state to starting, and clears the exit and health data of its previous run.
func markStarting(a *record.Assignment, s action.Start) {
	a.State = api.Starting
	a.Restarts = s.Restarts
	a.ExitCode = nil
	a.FinishedAt = time.Time{}
	a.Health = ""
	a.HealthReport = ""
	a.HealthyAt = time.Time{}
	a.SetReason(nil)
	if s.Restarts > 0 {
		a.SetReason(reason.New(reason.Restarted, s.Why))
	}
}

// report applies an observed state change of one of this node's attempts to the slot's record. If the attempt failed, it also counts
// the failure.
func (t *Tasks) report(r action.Report, now time.Time) {
	t.table.updateSlot(r.Key, r.Epoch, now, func(a *record.Assignment) {
		// These depend on the record as it was before the report.
		steady := a.SteadyAt(now)
		crashed := r.Failed || !r.Ended.IsZero() && !a.RestartPending()
		if replacesReason(r, a) {
			a.SetReason(reason.Stored(r.Reason, r.Kind))
		}
		if r.State == api.Stopping && t.index.AwaitsPreStart(r.Key.Job) {
			a.Replaces = a.LastGood() // the next version is an update, which can be rolled back
		}

		a.State = r.State
		if r.Container != nil {
			t.noteContainer(a, r.Container, now)
			t.volumes.RecordAnonymous(a, r.Container, now)
		}

		noteEnd(a, r, crashed, now)
		a.Declined = a.Declined || r.Declined
		a.Over = a.Over || r.Over
		if r.Proven {
			a.Replaces = ""
			a.Earlier = nil
		}

		switch {
		case r.NoPlatform:
			t.noteNoPlatform(a, now)
		case r.Failed:
			t.countFailure(a, steady, now)
		}
		t.volumes.SettleData(a, now)
		if r.State == api.Complete {
			a.RanEpoch = a.Epoch()
			a.Stamp.Major = bidding.MaxEpoch // a completed task overrides any attempt that is still running
		}
	})
}

// replacesReason reports whether the report's reason, even if empty, should overwrite the assignment's reason. A reason normally lasts
// until the state changes. The exception is a task that was restarted in place, which keeps the reason for its last exit.
func replacesReason(r action.Report, a *record.Assignment) bool {
	if r.Reason != "" || a.Paused() {
		return true
	}
	restarted := r.State == api.Running && a.State == api.Starting && a.Restarts > 0
	return r.State != a.State && !restarted
}

// noteContainer copies the container's state, as reported by the driver, into the assignment.
func (t *Tasks) noteContainer(a *record.Assignment, container *runtime.Container, now time.Time) {
	if container.State == runtime.Running {
		a.NoteHealth(container, now)
		a.AdoptEarlier(container)
		if !container.StartedAt.Equal(a.StartedAt) {
			delete(t.stopAsked, container.ID) // the stop request applied to a previous run
		}
	}

	a.ReusedContainer = ""
	if container.Labels.Epoch != a.RunEpoch() {
		a.ReusedContainer = container.ID
	}

	a.Listens = a.ListensOn(t.index.Jobs[a.Key.Job], container)
	a.AnonymousVolumes = a.AnonymousVolumesOf(container)
	a.ContainerID = container.ID
	a.PID = container.PID
	a.StartedAt = container.StartedAt
	a.FinishedAt = container.FinishedAt
	a.PublishedOn = t.publishedOn(a, container.Labels.Ports)
	if container.State == runtime.Exited {
		code := container.ExitCode
		a.ExitCode = &code
	}
}

// noteEnd updates the assignment's finish time if the report shows that the task has exited, and records a crash if there was one.
func noteEnd(a *record.Assignment, r action.Report, crashed bool, now time.Time) {
	if !r.Ended.IsZero() {
		a.FinishedAt = r.Ended
		if r.Container == nil { // the container has disappeared
			a.ContainerID, a.PID = "", 0
		}
	}
	if crashed {
		a.NoteCrash(now, r.Container)
	}
	if r.State.Final() && a.FinishedAt.IsZero() {
		a.FinishedAt = now
	}
}

// noteNoPlatform records that the attempt's image does not exist for this node's platform. A global job should then skip this node, so
// its attempt is marked as declined, unless it replaces a task of an earlier version.
func (t *Tasks) noteNoPlatform(a *record.Assignment, now time.Time) {
	j := t.index.Jobs[a.Key.Job]
	if j == nil {
		return
	}

	t.failures.noteMissingPlatform(j.SpecFor(a).PinnedImage(), now)
	if j.Lifecycle().Global && a.Replaces == "" {
		a.State = api.Stopped
		a.Declined = true
	}
}

// countFailure increments the assignment's failure count, and makes this node back off from the job. If the task had been running
// stably, earlier failures are forgotten first.
func (t *Tasks) countFailure(a *record.Assignment, ranStably bool, now time.Time) {
	if j := t.index.Jobs[a.Key.Job]; t.cfg.Failed != nil && j != nil && t.machine.hasDriver(j.Spec.Driver) {
		t.cfg.Failed(j.Spec.Name, j.Spec.Driver)
	}
	if ranStably {
		a.Failures = 0
	}
	a.Failures++
	t.failures.recordFailure(a, now)
}

// adopt rebuilds a slot's lost record from the labels of its container.
func (t *Tasks) adopt(ad action.Adopt, now time.Time) {
	a := t.attemptOf(&ad.Container)
	a.SetReason(reason.FromText("found running"))
	t.log.WithField("task", ad.Container.Labels.Task()).Info("recovered the task record from container labels")
	t.volumes.SettleData(a, now)
	t.table.put(a.Record, now)
}

// attemptOf reconstructs an assignment from the labels of a running container.
func (t *Tasks) attemptOf(container *action.Container) *record.Assignment {
	l := container.Labels
	a := &record.Assignment{
		State: api.Running, Hash: l.TemplateHash, ContainerID: container.ID, PID: container.PID,
		AcceptedAt: container.StartedAt, StartedAt: container.StartedAt, Key: container.Key(),
	}
	a.Stamp.Major = l.Epoch
	a.Stamp.Mid = string(t.cfg.ID)
	a.Stamp.Writer = string(t.cfg.ID) + "." + l.Boot
	return a
}

// publishedOn returns the default address on which a container publishes the ports that have no address in the job. The result is ""
// for all addresses. It uses the ports from the container's labels, because the agent may since have been restarted with a different
// default.
func (t *Tasks) publishedOn(a *record.Assignment, labelPorts []api.Port) string {
	j := t.index.Jobs[a.Key.Job]
	if j == nil {
		return ""
	}
	for i, p := range j.SpecFor(a).HostPorts() {
		if p.HostIP == "" && i < len(labelPorts) {
			return labelPorts[i].HostIP
		}
	}
	return ""
}

// serve updates the record of a slot whose latest attempt has ended, to show which old instance on this node still serves it, if any.
func (t *Tasks) serve(s action.Serve, now time.Time) {
	old := t.index.Slot(s.Key)
	if old == nil || old.Epoch() != s.Epoch || !old.State.Final() {
		return
	}

	a := *old
	a.Earlier = nil
	if container := s.Container; container != nil {
		a.Earlier = &record.Earlier{
			Epoch: container.Labels.Epoch, Node: t.cfg.ID, Hash: container.Labels.TemplateHash,
			ContainerID: container.ID, StartedAt: container.StartedAt,
			Listens: a.ListensOn(t.index.Jobs[a.Key.Job], &container.Container),
		}
		if container.Health == runtime.Healthy {
			a.Earlier.HealthyAt = now
		}
	} else if s.Restart && old.Earlier != nil {
		// The old instance is about to be restarted. Keep its entry, but mark it as not running.
		earlier := *old.Earlier
		earlier.StartedAt, a.Earlier = time.Time{}, &earlier
	}

	a.Stamp = t.writer.Next(old.Stamp)
	t.table.put(a.Record, now)
}
