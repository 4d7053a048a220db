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

	mu    sync.Mutex        // serializes writes, so that two rollouts never rewrite the same holder at once
	etags map[string]string // by name: the current ETag of each holder that was rewritten
}

// plan asks the cluster for a dry run of writing the job. Ports that the job takes over from other jobs are omitted from the request,
// because the cluster would reject them as taken, and are added back to the result.
func (h *portHandover) plan(ctx context.Context, c console.Client, job api.Job, opts api.WriteOptions) (api.Job, error) {
	holders, ports := h.from[job.Name], job.Spec().Ports
	if len(holders) == 0 {
		return c.Plan(ctx, job, false, opts)
	}

	job.Ports = slices.DeleteFunc(slices.Clone(ports), func(p api.Port) bool { return p.Ingress() && holders[p.Published] != "" })
	planned, err := c.Plan(ctx, job, false, opts)
	if err != nil {
		return planned, err
	}

	// The cluster did not see the new ports, so it may wrongly consider the job unchanged.
	planned.Ports = ports
	if planned.Plan.Action == "unchanged" {
		planned.Plan.Action = "update"
	}
	return planned, nil
}

// put writes the job. If the job takes over ingress ports, put first removes each port from the job that currently holds it. On failure, it
// tries to restore the ports to their previous holders.
func (h *portHandover) put(ctx context.Context, c console.Client, job api.Job, opts api.WriteOptions) (w api.Written, err error) {
	if len(h.from) == 0 {
		return c.Put(ctx, job, opts)
	}

	h.mu.Lock()
	defer h.mu.Unlock()

	// On failure, undo the changes to the holders in reverse order.
	var originals []api.Job
	defer func() {
		for _, holder := range slices.Backward(originals) {
			if err != nil {
				_ = h.rewrite(ctx, c, holder, h.etags[holder.Name]) // report the original error instead
			}
		}
	}()

	for _, p := range job.Ports {
		name := h.from[job.Name][p.Published]
		if name == "" || !p.Ingress() {
			continue
		}

		// There is nothing to release if the holder is gone, has dropped the port, or is scaled to zero.
		holder, err := c.Job(ctx, name)
		if api.CodeOf(err) == api.JobNotFound || err == nil && (!holder.HasIngress(p.Published) || holder.Replicas == 0) {
			continue
		}
		if err == nil {
			withoutPort := holder
			withoutPort.Ports = slices.DeleteFunc(slices.Clone(holder.Ports), func(q api.Port) bool {
				return q.Ingress() && q.Published == p.Published
			})
			err = h.rewrite(ctx, c, withoutPort, holder.ETag)
		}
		if err != nil {
			return w, fmt.Errorf("cannot release port %d from %s: %w", p.Published, name, err)
		}
		originals = append(originals, holder)
	}

	// The job itself may have been rewritten to release a port, which changed its ETag.
	if etag := h.etags[job.Name]; etag != "" {
		opts.IfMatch = etag
	}
	return c.Put(ctx, job, opts)
}

// noteWrite updates the ETag recorded for the named job after another part of the deploy has written that job. It does nothing unless the
// recorded ETag is oldETag.
func (h *portHandover) noteWrite(name, oldETag, newETag string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.etags[name] == oldETag {
		h.etags[name] = newETag
	}
}

// releasedPort reports whether the named job was rewritten to release a port. Such a job counts as changed even if its own write turns out
// to be a no-op.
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
