package state

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// maxTries is how often a write is tried at most, if other writes get in first.
const maxTries = 100

// Write makes and stores the next version of a job, unless its conditions do not hold, nothing
// changes, or the request was carried out before.
func (p *State) Write(ctx context.Context, ch change.Change) (w api.Written, err error) {
	refused := ""
	defer func() { w.Refused = refused }()
	if err := ch.Options.Validate(); err != nil {
		return api.Written{}, err
	}
	who := api.CallerOf(ctx)
	ch.By, ch.CanAsk = &who, true
	for range maxTries {
		now := time.Now()
		p.Lock()
		old := p.Core.Job(ch.Name)
		next, err := p.Core.Editor().Next(ch, now)
		p.Unlock()
		switch {
		case p.AskRegistry(ctx, &ch, err, &refused):
			continue
		case err != nil:
			return api.Written{}, err
		case next == nil:
			return p.confirm(ctx, ch.Name)
		}
		recs, err := next.Records(now)
		if err != nil {
			return api.Written{}, err
		}
		wanted := p.Disks()
		ack, stale, err := p.store(ctx, wanted, recs)
		if err != nil && !errors.Is(err, replica.ErrDiskFull) { // a job that fills all disks has to be removable; the answer counts the disks
			return api.Written{}, fmt.Errorf("store job %s: %w", ch.Name, err)
		}
		if len(ack.Greater) == 0 {
			w, err := p.written(recs[0], ack.Disks, wanted)
			w.Created = old == nil || old.Removed
			return w, err
		}
		if ctx.Err() != nil || !stale && !p.done(ch) {
			break
		}
	}
	return api.Written{}, p.overtaken(ch.Name)
}

// done reports whether the core knows that a request was carried out.
func (p *State) done(ch change.Change) bool {
	p.Lock()
	defer p.Unlock()
	return p.Core.Editor().Done(ch)
}

// overtaken returns the error of a write that another node's write at the same time has replaced.
func (p *State) overtaken(name string) error {
	e := api.Errorf(api.Stale, "job %s was changed elsewhere at the same time", name).WithHint("look at it again, and repeat what is still wanted")
	if job, there := p.JobIfThere(name); there {
		e.Current = &job
	}
	return e
}

// confirm answers a write that changes nothing. It sends the job to other nodes again, to find out
// on how many disks it is.
func (p *State) confirm(ctx context.Context, name string) (api.Written, error) {
	wanted := p.Disks()
	ctx, cancel := context.WithTimeout(ctx, WriteWait)
	defer cancel()
	ack, err := p.Replica.CountDisks(ctx, wanted, record.JobKey(name))
	if err != nil && !errors.Is(err, replica.ErrDiskFull) {
		return api.Written{}, fmt.Errorf("store job %s: %w", name, err)
	}
	r, _ := p.Replica.Get(record.JobKey(name))
	w, err := p.written(r, ack.Disks, wanted)
	w.Existed = true
	return w, err
}

// written returns the answer to a write of r, which the table has.
func (p *State) written(r gossip.Record, disks, wanted int) (api.Written, error) {
	j, err := record.DecodeJob(r, Zone)
	if err != nil {
		return api.Written{}, err
	}
	now := time.Now()
	p.Lock()
	defer p.Unlock()
	p.Core.Apply(now, []gossip.Record{r}, nil)
	if len(j.Spec.Secrets) > 0 {
		p.Core.NoteSecrets(j.Spec, now)
		p.Wake()
	}
	return api.Written{Job: p.Core.ShowJob(j, now), Disks: disks, Wanted: wanted}, nil
}

// JobIfThere returns a job as users see it, if there is one that is not removed.
func (p *State) JobIfThere(name string) (api.Job, bool) {
	p.Lock()
	defer p.Unlock()
	j := p.Core.Job(name)
	if j == nil || j.Removed {
		return api.Job{}, false
	}
	return p.Core.ShowJob(j, time.Now()), true
}
