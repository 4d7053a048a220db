package deploy

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
)

// A portHandover passes ingress ports, which are open on all nodes, from one job of a project to another. The cluster refuses a job
// whose port another job holds, so the holder is rewritten without the port just before the new owner is written. That replaces none
// of the holder's tasks.
type portHandover struct {
	from map[string]map[int]string // by new owner and port: the job that holds the port now

	mu    sync.Mutex        // held during a write, so that no holder is written by two at once
	etags map[string]string // by name: the current ETag of each holder that was rewritten
}

// checkPorts fails if a service asks for an ingress port that another job holds and keeps. It records in d.ports the ports that pass
// from one job of the project to another.
func (d *command) checkPorts(ctx context.Context, c cli.Client) error {
	if !slices.ContainsFunc(d.plan.Jobs(), func(j api.Job) bool { return slices.ContainsFunc(j.Ports, api.Port.Ingress) }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	all, err := c.Jobs(ctx)
	if err != nil {
		return fmt.Errorf("cannot find out which ports are taken: %w", err)
	}
	wanted := d.plan.Jobs()
	d.ports.from, d.ports.etags = map[string]map[int]string{}, map[string]string{}
	for _, job := range wanted {
		for _, p := range job.Ports {
			holds := func(j api.Job) bool {
				return j.Replicas > 0 && j.HasIngress(p.Published) && (j.Status == nil || j.Status.State != api.JobStopped)
			}
			if !p.Ingress() || job.Replicas == 0 || holds(d.jobs[job.Name]) {
				continue
			}
			refusal := func(holder string) error {
				e := api.PortHeld(job.Name, p.Published, holder)
				if d.plan.Has(holder) {
					e = e.WithHint("the file gives the port to both: choose another one for one of them")
				} else if slices.Contains(d.orphans(), holder) {
					e = e.WithHint("the file does not have %s any more: --prune passes the port on, and removes it", holder)
				}
				return fmt.Errorf("cannot deploy %s, and nothing was changed: %w", d.plan.Project, e)
			}
			if i := slices.IndexFunc(wanted, func(j api.Job) bool { return j.Name != job.Name && holds(j) }); i >= 0 {
				return refusal(wanted[i].Name)
			}
			i := slices.IndexFunc(all, holds)
			if i < 0 {
				continue
			}
			holder := all[i].Name
			if !d.plan.Has(holder) && (!d.prune || !slices.Contains(d.orphans(), holder)) {
				return refusal(holder)
			}
			if d.ports.from[job.Name] == nil {
				d.ports.from[job.Name] = map[int]string{}
			}
			d.ports.from[job.Name][p.Published] = holder
		}
	}
	return nil
}

// plan returns the cluster's dry run for job. The request leaves out the ports that job takes over from other jobs, since the
// cluster would refuse them.
func (h *portHandover) plan(ctx context.Context, c cli.Client, job api.Job, o api.WriteOptions) (api.Job, error) {
	from, ports := h.from[job.Name], job.Spec().Ports
	if len(from) == 0 {
		return c.Plan(ctx, job, false, o)
	}
	job.Ports = slices.DeleteFunc(slices.Clone(ports), func(p api.Port) bool { return p.Ingress() && from[p.Published] != "" })
	planned, err := c.Plan(ctx, job, false, o)
	if err != nil {
		return planned, err
	}
	planned.Ports = ports
	if planned.Plan.Action == "unchanged" {
		planned.Plan.Action = "update"
	}
	return planned, nil
}

// put takes the ports that job takes over away from their holders, and then writes job. If that fails, the holders get their ports
// back.
func (h *portHandover) put(ctx context.Context, c cli.Client, job api.Job, o api.WriteOptions) (w api.Written, err error) {
	if len(h.from) == 0 {
		return c.Put(ctx, job, o)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	var before []api.Job
	defer func() {
		for _, holder := range slices.Backward(before) {
			if err != nil {
				_ = h.rewrite(ctx, c, holder, h.etags[holder.Name]) // the first error is the one to tell
			}
		}
	}()
	for _, p := range job.Ports {
		name := h.from[job.Name][p.Published]
		if name == "" || !p.Ingress() {
			continue
		}
		holder, err := c.Job(ctx, name)
		if api.CodeOf(err) == api.JobNotFound || err == nil && (!holder.HasIngress(p.Published) || holder.Replicas == 0) {
			continue
		}
		if err == nil {
			without := holder
			without.Ports = slices.DeleteFunc(slices.Clone(holder.Ports), func(q api.Port) bool {
				return q.Ingress() && q.Published == p.Published
			})
			err = h.rewrite(ctx, c, without, holder.ETag)
		}
		if err != nil {
			return w, fmt.Errorf("cannot take port %d from %s: %w", p.Published, name, err)
		}
		before = append(before, holder)
	}
	if etag := h.etags[job.Name]; etag != "" {
		o.IfMatch = etag
	}
	return c.Put(ctx, job, o)
}

// noteWrite notes that the deploy has written the named job for another purpose, which has changed its ETag.
func (h *portHandover) noteWrite(name, from, to string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.etags[name] == from {
		h.etags[name] = to
	}
}

// gaveUp reports whether the named job was rewritten to give up a port. It has changed then, even if its own write finds nothing to
// do.
func (h *portHandover) gaveUp(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.etags[name] != ""
}

// rewrite stores holder on condition that the stored job has the given ETag, and records the new ETag. The caller holds h.mu.
func (h *portHandover) rewrite(ctx context.Context, c cli.Client, holder api.Job, etag string) error {
	w, err := c.Put(ctx, holder.Spec(), api.WriteOptions{IfMatch: etag, KeepDigest: true})
	if err == nil {
		h.etags[holder.Name] = w.Job.ETag
	}
	return err
}
