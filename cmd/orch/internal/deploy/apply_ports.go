package deploy

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// A portHandover passes ingress ports, which are open on all nodes, from one job of a project to another. The cluster refuses a job
// whose port another job holds, so the holder is rewritten without the port just before the new owner is written. That replaces none
// of the holder's tasks.
type portHandover struct {
	from map[string]map[int]string // by new owner and port: the job that holds the port now

	mu    sync.Mutex        // held during a write, so that no holder is written by two at once
	etags map[string]string // by name: the current ETag of each holder that was rewritten
}

// plan returns the cluster's dry run for job. The request leaves out the ports that job takes over from other jobs, since the
// cluster would refuse them.
func (h *portHandover) plan(ctx context.Context, c console.Client, job api.Job, o api.WriteOptions) (api.Job, error) {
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
func (h *portHandover) put(ctx context.Context, c console.Client, job api.Job, o api.WriteOptions) (w api.Written, err error) {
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
			return w, fmt.Errorf("cannot release port %d from %s: %w", p.Published, name, err)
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

// releasedPort reports whether the named job was rewritten to give up a port. It has changed then, even if its own write finds nothing to
// do.
func (h *portHandover) releasedPort(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.etags[name] != ""
}

// rewrite stores holder on condition that the stored job has the given ETag, and records the new ETag. The caller holds h.mu.
func (h *portHandover) rewrite(ctx context.Context, c console.Client, holder api.Job, etag string) error {
	w, err := c.Put(ctx, holder.Spec(), api.WriteOptions{IfMatch: etag, KeepDigest: true})
	if err == nil {
		h.etags[holder.Name] = w.Job.ETag
	}
	return err
}
