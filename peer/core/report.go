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

// noteStarting records that an attempt is being started, unless the record is further by now. It also forgets an earlier request to stop
// the attempt's container, which is about to run again.
func (t *Tasks) noteStarting(s action.Start, now time.Time) {
	delete(t.stopAsked, t.machine.containerIn(s.Key, s.Epoch))
	t.table.updateSlot(s.Key, s.Epoch, now, func(a *record.Assignment) {
		isNewCrash := s.Crashed && !a.RestartPending() && (a.State == api.Running || a.Restarts != s.Restarts)
		if isNewCrash {
			a.NoteCrash(now, t.machine.listedContainer(a.ContainerID))
		}
		if s.Restarts > a.Restarts && t.cfg.Restarted != nil {
			t.cfg.Restarted(s.Key.Job)
		}
		if s.Restarts > 0 || a.State == api.Accepted {
			markStarting(a, s)
		}
	})
}

// markStarting changes a to say that its attempt is being started, or restarted in place.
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

// report writes what this node has observed of one of its attempts to the slot's record, and counts a failure against the job.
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
			a.Stamp.Major = bidding.MaxEpoch // so that it wins over every attempt that still runs
		}
	})
}

// replacesReason reports whether the reason of r, even if it is empty, replaces that in the record a. A reason lasts as
// long as its state, except that a task which was restarted in place goes on saying why it had ended.
func replacesReason(r action.Report, a *record.Assignment) bool {
	if r.Reason != "" || a.Paused() {
		return true
	}
	restarted := r.State == api.Running && a.State == api.Starting && a.Restarts > 0
	return r.State != a.State && !restarted
}

// noteContainer copies into a what the driver says of the attempt's container h.
func (t *Tasks) noteContainer(a *record.Assignment, h *runtime.Container, now time.Time) {
	if h.State == runtime.Running {
		a.NoteHealth(h, now)
		a.AdoptEarlier(h)
		if !h.StartedAt.Equal(a.StartedAt) {
			delete(t.stopAsked, h.ID) // that was about an earlier run
		}
	}

	a.ReusedContainer = ""
	if h.Labels.Epoch != a.Ran() {
		a.ReusedContainer = h.ID
	}

	a.Listens = a.ListensOn(t.index.Jobs[a.Key.Job], h)
	a.AnonymousVolumes = a.AnonymousVolumesOf(h)
	a.ContainerID = h.ID
	a.PID = h.PID
	a.StartedAt = h.StartedAt
	a.FinishedAt = h.FinishedAt
	a.PublishedOn = t.publishedOn(a, h.Labels.Ports)
	if h.State == runtime.Exited {
		code := h.ExitCode
		a.ExitCode = &code
	}
}

// noteEnd records in a when its task has ended, if r says that it has, and counts a crash.
func noteEnd(a *record.Assignment, r action.Report, crashed bool, now time.Time) {
	if !r.Ended.IsZero() {
		a.FinishedAt = r.Ended
		if r.Container == nil { // it has vanished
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

// noteNoPlatform remembers that the image of attempt a does not exist for this node's platform. A global job then wants
// no task here, so the attempt counts as declined, unless it replaces a task of an earlier version.
func (t *Tasks) noteNoPlatform(a *record.Assignment, now time.Time) {
	j := t.index.Jobs[a.Key.Job]
	if j == nil {
		return
	}

	t.failures.noteAbsent(j.SpecFor(a).PinnedImage(), now)
	if j.Lifecycle().Global && a.Replaces == "" {
		a.State = api.Stopped
		a.Declined = true
	}
}

// countFailure counts the failed attempt a in its record and against this node. Steady says that the task had run for long, so that
// earlier failures no longer count.
func (t *Tasks) countFailure(a *record.Assignment, steady bool, now time.Time) {
	if j := t.index.Jobs[a.Key.Job]; t.cfg.Failed != nil && j != nil && t.machine.hasDriver(j.Spec.Driver) {
		t.cfg.Failed(j.Spec.Name, j.Spec.Driver)
	}
	if steady {
		a.Failures = 0
	}
	a.Failures++
	t.failures.blame(a, now)
}

// adopt writes the record of a slot anew from the labels of its running container, after the table has lost it.
func (t *Tasks) adopt(ad action.Adopt, now time.Time) {
	a := t.attemptOf(&ad.Container)
	a.SetReason(reason.FromText("found running"))
	t.log.WithField("task", ad.Container.Labels.Task()).Info("recovered the task record from container labels")
	t.volumes.SettleData(a, now)
	t.table.put(a.Record, now)
}

// attemptOf returns the record that the labels of a running container stand for.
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

// publishedOn returns the address to which a container has bound those ports that have none in the job; "" is all addresses. It goes by
// the ports listed in the container's labels, since the agent may have been restarted with another address.
func (t *Tasks) publishedOn(a *record.Assignment, listed []api.Port) string {
	j := t.index.Jobs[a.Key.Job]
	if j == nil {
		return ""
	}
	for i, p := range j.SpecFor(a).HostPorts() {
		if p.HostIP == "" && i < len(listed) {
			return listed[i].HostIP
		}
	}
	return ""
}

// serve records in a slot whose last attempt has ended which old instance on this node still serves it, or that none does.
func (t *Tasks) serve(s action.Serve, now time.Time) {
	old := t.index.Slot(s.Key)
	if old == nil || old.Epoch() != s.Epoch || !old.State.Final() {
		return
	}

	a := *old
	a.Earlier = nil
	if h := s.Container; h != nil {
		a.Earlier = &record.Earlier{
			Epoch: h.Labels.Epoch, Node: t.cfg.ID, Hash: h.Labels.TemplateHash, ContainerID: h.ID, StartedAt: h.StartedAt,
			Listens: a.ListensOn(t.index.Jobs[a.Key.Job], &h.Container),
		}
		if h.Health == runtime.Healthy {
			a.Earlier.HealthyAt = now
		}
	} else if s.Restart && old.Earlier != nil {
		e := *old.Earlier
		e.StartedAt, a.Earlier = time.Time{}, &e
	}

	a.Stamp = t.writer.Next(old.Stamp)
	t.table.put(a.Record, now)
}
