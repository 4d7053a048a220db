package progress

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// maxTries is how many attempts at a task have to fail until a wait gives up, where so many nodes may run it.
const maxTries = 3

// retryWait is how long a wait goes on while tasks have failed and nobody tries them again. Meanwhile the job
// may go back to its earlier form.
const retryWait = 30 * time.Second

// askWait is how long a task may still show why no node took it before its job was restarted.
const askWait = 3 * time.Second

// After tells j how the job was before the change. An attempt that had failed by then says nothing about the change, so the
// wait goes on until the next attempt, unless that does not come within staleWait.
func (j *Job) After(before Status) {
	j.Before, j.failedBefore = before.Job.Generation, map[string]bool{}
	for _, t := range before.Tasks {
		if t.State == api.Failed && !t.Over && !before.Job.Once() {
			j.failedBefore[t.Attempt] = true
		}
	}
}

// ShouldRetry reports whether tasks of the job wait to be tried again, which can take minutes, and a restart would
// hurt no other task: none runs, or each goes on until its successor is good. A global job is not restarted for some of
// its tasks, since they may be on a node that stays broken.
func (s Status) ShouldRetry() bool {
	failed, refused, others := 0, 0, 0
	for _, t := range s.Tasks {
		switch {
		case t.Unknown != "", t.State == api.Lost:
			return false
		case t.TemplateHash == s.Job.Template && (t.State == api.Failed || pauses(t)):
			failed++
		case t.State == api.Pending && t.Reason != "" && !strings.HasPrefix(t.Reason, api.AwaitsNetwork):
			refused++
		case t.MayRun():
			others++
		}
	}
	switch {
	case s.Job.Once() || s.Job.Schedule != "":
		return false
	case others == 0:
		return failed+refused > 0
	}
	return failed > 0 && s.Job.Type == api.ServiceJob && !s.Job.StopFirst()
}

// A trial counts the attempts that have failed since a wait began.
type trial struct {
	nodes  int            // that may run the job; 0 until a node was asked
	before map[string]int // by task: how many attempts in a row had failed before
}

// note notes how often tasks had failed before. It is called at each look.
func (r *trial) note(s Status) {
	if r.before == nil {
		r.before = map[string]int{}
	}
	for _, t := range s.Tasks {
		n := t.Failures
		if t.State == api.Failed && !s.failedBefore[t.Attempt] {
			n = max(0, n-1)
		}
		if old, known := r.before[t.ID]; t.State != api.Pending && (!known || n < old) {
			r.before[t.ID] = n
		}
	}
}

// ask finds out how many nodes may run a job.
func (r *trial) ask(ctx context.Context, c api.Service, job api.Job) error {
	if r.nodes > 0 {
		return nil
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	r.nodes = max(1, len(slices.DeleteFunc(nodes, func(n api.Node) bool {
		return n.Status != api.NodeReady || n.Cordoned || !slices.Contains(n.Drivers, job.Driver) || job.Misfit(n.Traits()) != ""
	})))
	return nil
}

// over reports whether the fault seems to be that of the job, and not that of a node: a task has failed on as many
// nodes as may run it, or maxTries times, or is not tried elsewhere. A job that goes back to its earlier form does
// so before maxTries attempts have failed, unless something holds it.
func (r *trial) over(s Status) bool {
	return s.Job.Over() || slices.ContainsFunc(s.Tasks, func(t api.Task) bool {
		tries := max(1, t.Failures-r.before[t.ID])
		switch {
		case !s.Job.Fails(t) && (t.State != api.Pending || t.Failures == 0):
			return false
		case s.mayGoBack():
			return tries > maxTries
		}
		return tries >= min(maxTries, r.nodes) || t.Over || t.Home != "" || s.Job.Once() || s.Job.Type == api.GlobalJob
	})
}
