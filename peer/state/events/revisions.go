package events

import (
	"context"
	"strconv"
	"sync"
)

// Revisions counts the changes of what a node sees, so that readers can wait for the next one. All
// methods may be called at any time.
type Revisions struct {
	boot string
	news waker // of any change

	mu      sync.Mutex // guards the fields below
	last    uint64
	all     uint64            // of the last change that may concern any job
	jobs    map[string]uint64 // of the last change of one job and its tasks
	waiting map[string]*waker // for such changes, by job; there is one if somebody waits, or did so lately
}

// NewRevisions returns the revisions of one run of a node.
func NewRevisions(boot string) *Revisions {
	return &Revisions{boot: boot, jobs: map[string]uint64{}, waiting: map[string]*waker{}}
}

// Bump says that a job or its tasks have changed or, for "", that anything may have.
func (r *Revisions) Bump(job string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last++
	r.news.notify()
	if job != "" {
		r.jobs[job] = r.last
		if p := r.waiting[job]; p != nil {
			p.notify()
		}
		return
	}
	r.all = r.last
	clear(r.jobs) // theirs are all lower
	for name, p := range r.waiting {
		if !p.notify() {
			delete(r.waiting, name)
		}
	}
}

// newsOf returns a channel that is closed when a job or its tasks change or, for "", when anything does.
func (r *Revisions) newsOf(job string) <-chan struct{} {
	if job == "" {
		return r.news.wait()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.waiting[job]
	if p == nil {
		p = &waker{}
		r.waiting[job] = p
	}
	return p.wait()
}

// Of returns the revision of one job and its tasks or, for "", of everything.
func (r *Revisions) Of(job string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.last
	if job != "" {
		n = max(r.all, r.jobs[job])
	}
	return r.boot + "-" + strconv.FormatUint(n, 10)
}

// Next waits until the revision differs from known, or until ctx ends, and returns it.
func (r *Revisions) Next(ctx context.Context, job, known string) string {
	for {
		news := r.newsOf(job)
		if now := r.Of(job); now != known || ctx.Err() != nil {
			return now
		}
		select {
		case <-ctx.Done():
		case <-news:
		}
	}
}
