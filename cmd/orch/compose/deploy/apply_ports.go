package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// A portHandover passes ingress ports, which are open on all nodes, from one job of a project to another. The cluster refuses a job
// whose port another job holds, so the old owner is rewritten without the port just before the new owner is written. That replaces none
// of the old owner's tasks.
type portHandover struct {
	oldOwners map[string]map[int]string // by new owner and port: the job that holds the port now
	services  []compose.Service         // those of the plan

	mu    sync.Mutex        // serializes writes, so that two rollouts never rewrite the same old owner at once
	etags map[string]string // by name: the current ETag of each old owner that was rewritten
}

// isNew reports whether the plan has chosen the number of a job's port. A conflict over it is no error, see [plan.putOnFreePorts].
func (h *portHandover) isNew(job string, port api.Port) bool {
	return slices.ContainsFunc(h.services, func(s compose.Service) bool { return s.Job.Name == job && s.IsNewPort(port) })
}

// dryRun asks the cluster for a dry run of writing the job. Ingress ports that the job takes over from other jobs, or whose numbers can
// still change, are omitted from the request, because the cluster might reject them as taken. They are added back to the result.
func (h *portHandover) dryRun(ctx context.Context, c console.Client, job api.Job, opts api.WriteOptions) (api.Job, error) {
	return h.dryRunWith(job, func(job api.Job) (api.Job, error) { return c.Plan(ctx, job, createOrUpdate, opts) })
}

// dryRunWith is like dryRun, but calls ask to send the request.
func (h *portHandover) dryRunWith(job api.Job, ask func(api.Job) (api.Job, error)) (api.Job, error) {
	isOmitted := func(port api.Port) bool {
		return port.Ingress() && (h.oldOwners[job.Name][port.Published] != "" || h.isNew(job.Name, port))
	}
	if !slices.ContainsFunc(job.Ports, isOmitted) {
		return ask(job)
	}

	allPorts := job.Spec().Ports
	job.Ports = slices.DeleteFunc(slices.Clone(allPorts), isOmitted)
	planned, err := ask(job)
	if err != nil {
		return planned, err
	}

	// The cluster did not see the new ports, so it may wrongly consider the job unchanged.
	planned.Ports = allPorts
	if planned.Plan.Action == "unchanged" {
		planned.Plan.Action = "update"
	}
	return planned, nil
}

// maxPortMoves limits how often one job gives way to other deploys.
const maxPortMoves = 10

// putOnFreePorts is put for the job of s, whose new ports another deploy may have taken since they were chosen. Such ports get other
// numbers. The cluster accepts two writes with the same port at the same moment, so it is checked after a successful write too.
func (p *plan) putOnFreePorts(ctx context.Context, c console.Client, s compose.Service, opts api.WriteOptions) (api.Written, error) {
	written, err := p.ports.put(ctx, c, p.withDomainsKept(s.Job), opts)
	if !slices.ContainsFunc(s.Job.Ports, s.IsNewPort) {
		return written, err
	}

	for range maxPortMoves {
		if code := api.CodeOf(err); err != nil && code != api.PortTaken && code != api.Forbidden {
			return written, err
		}
		jobs, listErr := c.Jobs(ctx)
		if listErr != nil {
			return written, cmp.Or(err, fmt.Errorf("cannot determine which ports are taken: %w", listErr))
		}

		p.ports.mu.Lock()
		moved := s.MoveNewPorts(append(jobs, p.Jobs()...))
		p.ports.mu.Unlock()
		if !moved {
			return written, err
		}

		if written.Job.ETag == "" { // no write has succeeded yet
			written, err = p.ports.put(ctx, c, p.withDomainsKept(s.Job), opts)
			continue
		}
		job := p.withDomainsKept(s.Job)
		job.Digest = written.Job.Digest
		var again api.Written
		again, err = c.Put(ctx, job, api.WriteOptions{IfMatch: written.Job.ETag, KeepDigest: true})
		if err == nil {
			written.Job = again.Job
		}
	}
	return written, api.Errorf(api.PortTaken, "cannot find a free port for %s: other deploys keep taking them", s.Job.Name)
}

// put writes the job. If the job takes over ingress ports, put first removes each port from the job that currently holds it. On failure, it
// tries to restore the ports to their previous holders.
func (h *portHandover) put(ctx context.Context, c console.Client, job api.Job, opts api.WriteOptions) (api.Written, error) {
	if len(h.oldOwners) == 0 {
		return c.Put(ctx, job, opts)
	}

	h.mu.Lock()
	defer h.mu.Unlock()

	originals, err := h.releasePorts(ctx, c, job)
	if err != nil {
		h.restore(ctx, c, originals)
		return api.Written{}, err
	}

	// The job itself may have been rewritten to release a port, which changed its ETag.
	if etag := h.etags[job.Name]; etag != "" {
		opts.IfMatch = etag
	}
	written, err := c.Put(ctx, job, opts)
	if err != nil {
		h.restore(ctx, c, originals)
	}
	return written, err
}

// releasePorts frees the ports that the job takes over, by removing them from the jobs that publish them now. It returns the
// original versions of those jobs, even after an error, so that they can be restored. The caller holds h.mu.
func (h *portHandover) releasePorts(ctx context.Context, c console.Client, job api.Job) ([]api.Job, error) {
	var originals []api.Job
	for _, port := range job.Ports {
		oldOwner := h.oldOwners[job.Name][port.Published]
		if oldOwner == "" || !port.Ingress() {
			continue
		}

		original, released, err := h.releasePort(ctx, c, oldOwner, port.Published)
		if err != nil {
			return originals, fmt.Errorf("cannot release port %d from job %s: %w", port.Published, oldOwner, err)
		}
		if released {
			originals = append(originals, original)
		}
	}
	return originals, nil
}

// releasePort rewrites the named job without an ingress port, and returns the original job. There is nothing to release
// if the job is gone, has dropped the port, or is scaled to zero. The caller holds h.mu.
func (h *portHandover) releasePort(ctx context.Context, c console.Client, name string,
	published int) (original api.Job, released bool, err error) {
	owner, err := c.Job(ctx, name)
	if err != nil {
		return api.Job{}, false, ignoreJobNotFound(err)
	}
	if !owner.HasIngress(published) || owner.Replicas == 0 {
		return api.Job{}, false, nil
	}

	withoutPort := owner
	withoutPort.Ports = slices.DeleteFunc(slices.Clone(owner.Ports), func(port api.Port) bool {
		return port.Ingress() && port.Published == published
	})
	if err := h.rewrite(ctx, c, withoutPort, owner.ETag); err != nil {
		return api.Job{}, false, err
	}
	return owner, true, nil
}

// restore undoes releasePorts by writing the original jobs back in reverse order. The caller holds h.mu.
func (h *portHandover) restore(ctx context.Context, c console.Client, originals []api.Job) {
	for _, holder := range slices.Backward(originals) {
		_ = h.rewrite(ctx, c, holder, h.etags[holder.Name]) // the caller reports the original error instead
	}
}

// recordWrite updates the ETag recorded for the named job after another part of the deploy has written that job. It does nothing unless the
// recorded ETag is oldETag.
func (h *portHandover) recordWrite(name, oldETag, newETag string) {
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
