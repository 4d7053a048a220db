package peer_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// journal records the requests to change jobs and their answers, to compare them with the jobs that
// exist in the end.
type journal struct {
	asking sync.WaitGroup
	mu     sync.Mutex // guards writes
	writes map[string][]write
}

// write is one request to change a job. If there was no answer, the change may or may not have
// happened.
type write struct {
	what     string
	at       time.Time
	answered bool
	removed  bool
	durable  bool // it was acknowledged as being on enough disks
	job      api.Job
}

func (w write) life() int64 { return w.job.CreatedAt.UnixMilli() }

func (w write) String() string {
	return fmt.Sprintf("%s at %s: life %d, generation %d, ETag %s", w.what, peertest.TimeOfDay(w.at), w.life(), w.job.Generation,
		w.job.ETag)
}

// nothing lists the errors that mean that nothing was written.
var nothing = []api.Code{api.JobExists, api.JobNotFound, api.NotReady, api.ClockOff, api.NotScalable, api.Invalid, api.Stale}

// ask sends a request to a node in the background, and records the answer.
func (j *journal) ask(n *peertest.Node, job string, what verb, do func(context.Context, *peertest.Agent) (api.Written, error)) {
	a := n.Agent
	j.asking.Go(func() {
		w := write{what: fmt.Sprintf("%q", what), removed: what == doRemove, at: time.Now()}
		got, err := do(context.Background(), a)
		j.mu.Lock()
		defer j.mu.Unlock()
		switch {
		case a.Dead(): // the agent died before the client got an answer
		case err == nil:
			w.answered, w.durable, w.job = true, got.Durable(), got.Job
		case slices.Contains(nothing, api.CodeOf(err)):
			return
		}
		j.writes[job] = append(j.writes[job], w)
	})
}

// check compares the acknowledged writes with jobs, which all nodes agree on, and returns the
// contradictions. lost is when the first disk was destroyed, or zero. If one was, writes that were
// on too few disks may be lost.
func (j *journal) check(jobs []api.Job, lost time.Time) (faults []string) {
	j.asking.Wait()
	j.mu.Lock()
	defer j.mu.Unlock()
	there := map[string]*write{}
	for _, job := range jobs {
		there[job.Name] = &write{what: "it exists", job: job, answered: true}
	}
	for name, writes := range j.writes {
		is := there[name]
		for _, w := range writes {
			if !w.answered || !w.durable && !lost.IsZero() {
				continue
			}
			if why := w.contradicts(is, writes); why != "" {
				faults = append(faults, fmt.Sprintf("%s: %s: %s", name, w, why))
			}
		}
		if is != nil && !slices.ContainsFunc(writes, func(w write) bool {
			return !w.answered || w.job.ETag == is.job.ETag && w.job.Template == is.job.Template
		}) {
			faults = append(faults, fmt.Sprintf("%s: no request wrote this version: %s", name, is))
		}
	}
	for name := range there {
		if len(j.writes[name]) == 0 {
			faults = append(faults, name+" exists, but was never submitted")
		}
	}
	slices.Sort(faults)
	return faults
}

// contradicts says why the job cannot be as it is now after w and the other writes, or returns "".
// is is nil if the job does not exist.
func (w write) contradicts(is *write, writes []write) string {
	unknown := slices.ContainsFunc(writes, func(o write) bool { return !o.answered })
	removed := slices.ContainsFunc(writes, func(o write) bool { return o.removed && (!o.answered || o.life() >= w.life()) })
	switch {
	case is == nil && !w.removed && !removed:
		return "the job is lost"
	case is == nil:
		return ""
	case is.life() < w.life():
		return "the write was undone: " + is.String()
	case is.life() > w.life():
		return ""
	case w.removed:
		return "the removed job is back: " + is.String()
	case is.job.Generation < w.job.Generation:
		return "the write was undone: " + is.String()
	case is.job.Generation == w.job.Generation && is.job.ETag != w.job.ETag && !unknown &&
		!slices.ContainsFunc(writes, func(o write) bool { return o.job.ETag == is.job.ETag }):
		return "another write took its place: " + is.String()
	}
	return ""
}
