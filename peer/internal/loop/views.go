package loop

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// This file gives tasks a fixed view of a copy to read, and removes it when they have ended.

const (
	viewPause   = 10 * time.Second    // between two looks for views that no task reads any more
	viewLasts   = 30 * 24 * time.Hour // of an agent that shares the engine, or has shared it
	readerGrace = 5 * time.Second     // for a task that has to end, since its node is about to use what it reads
)

// views are what tasks of this node read of copies, by viewOf. They are on the disk of the engine, so that tasks outlive this
// agent.
type views struct {
	mu      sync.Mutex           // guards the fields below
	starts  map[string]time.Time // when the start of the task was over; zero if it is under way
	cleared bool                 // none is left
}

// viewOf names the views of an attempt. The nodes that share an engine have different ones.
func viewOf(l runtime.Labels) string {
	return fmt.Sprintf("%s.%s.%d.%d.%d", l.Node, l.Job, l.Life, l.Slot, l.Epoch)
}

// view returns runtime.Spec.View for a task, and what to call when its start is over.
func (p *Loop) view(spec runtime.Spec) (view func(context.Context) (map[string]string, error), over func()) {
	var names []string
	for _, v := range spec.Access.Volumes {
		if v.OfCopy() {
			names = append(names, v.Source)
		}
	}
	if len(names) == 0 || p.copies == nil {
		return nil, func() {}
	}
	name := viewOf(spec.Labels)
	note := func(at time.Time) {
		p.views.mu.Lock()
		defer p.views.mu.Unlock()
		if p.views.starts == nil {
			p.views.starts = map[string]time.Time{}
		}
		p.views.starts[name], p.views.cleared = at, false
	}
	note(time.Time{})
	return func(ctx context.Context) (map[string]string, error) {
		if err := p.World().CanRead(record.SlotKey{Job: spec.Labels.Job, Incarnation: spec.Labels.Life, Slot: spec.Labels.Slot}); err != nil {
			return nil, err
		}
		return p.copies.View(ctx, name, names)
	}, func() { note(time.Now()) }
}

// watchViews removes the views that no task reads any more, until ctx ends.
func (p *Loop) watchViews(ctx context.Context) error {
	for pause(ctx, viewPause) {
		p.dropViews(ctx)
	}
	return nil
}

// dropViews removes the views of tasks that have ended, also of those that an earlier agent has started.
func (p *Loop) dropViews(ctx context.Context) {
	p.Lock()
	list := p.Core.Listing()
	p.Unlock()
	read := map[string]bool{}
	for _, h := range list.Containers {
		read[viewOf(h.Labels)] = h.State != runtime.Exited
	}
	p.views.mu.Lock()
	for name, over := range p.views.starts {
		if read[name] = read[name] || over.IsZero() || !over.Before(list.At); !over.IsZero() && over.Before(list.At) {
			delete(p.views.starts, name)
		}
	}
	idle := p.views.cleared || list.At.IsZero() || len(list.Unlisted) > 0 || p.copies == nil
	p.views.mu.Unlock()
	if idle {
		return
	}
	some, err := p.copies.DropViews(ctx, func(name string, made time.Time) bool {
		own := strings.HasPrefix(name, string(p.ID)+".")
		return read[name] || !own && time.Since(made) < viewLasts
	})
	if err != nil {
		p.Log.WithError(err).Debug("what ended tasks have read of copies cannot be removed yet")
	}
	p.views.mu.Lock()
	defer p.views.mu.Unlock()
	p.views.cleared = !some && len(p.views.starts) == 0
}

// endReaders ends the tasks that read the copies of volumes on this node, which others are about to write to. Of what it cannot
// end, the volumes get files of their own.
func (p *Loop) endReaders(ctx context.Context, volumes []string) {
	p.Lock()
	ends := p.Core.EndReaders(volumes, time.Now())
	p.UnlockAndPut()
	if len(ends) == 0 {
		return
	}
	var ending sync.WaitGroup
	for _, h := range ends {
		ending.Go(func() {
			if err := p.Drivers[h.Driver].Stop(ctx, h.ID, readerGrace); err != nil {
				p.Log.WithError(err).WithField("task", h.Labels.Task().String()).Warn("a task that reads a copy of a volume cannot be ended")
			}
		})
	}
	ending.Wait()
	p.list(ctx)
	p.dropViews(ctx)
}
