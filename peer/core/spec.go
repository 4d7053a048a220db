package core

import (
	"cmp"
	"maps"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// specToRun builds the container specification that the driver needs to start a task. It also returns the start timeout, which is how
// long the start may go without progress.
func (t *Tasks) specToRun(s action.Start) (runtime.Spec, time.Duration) {
	k := s.Key
	j, a := t.table.jobFor(k), t.index.Slot(k)
	hash := a.Hash
	if t.table.isEarlier(a, s.Epoch) {
		// An old instance restarts with its own version of the job.
		hash = a.Earlier.Hash
	}

	spec := t.machine.withAddresses(*cmp.Or(j.SpecOf(hash), &j.Spec))
	env := map[string]string{}
	maps.Copy(env, spec.Env)
	maps.Copy(env, map[string]string{
		"ORCH_JOB": k.Job, "ORCH_TASK": k.String(), "ORCH_INDEX": strconv.Itoa(k.Slot),
		"ORCH_LIFE": strconv.FormatInt(k.Incarnation, 10), "ORCH_EPOCH": strconv.FormatUint(s.Epoch, 10), "ORCH_NODE": string(t.cfg.ID),
	})
	image, pull := imageOf(&spec)
	if a.Prepared && a.Restarts == 0 && hash == a.Hash {
		// The image was already pulled before the award was accepted.
		pull = PullAfterFetch(pull)
	}

	return runtime.Spec{
		Labels: runtime.Labels{
			Cluster: t.cfg.ClusterID, Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot, Epoch: s.Epoch,
			Node: t.cfg.ID, Boot: t.cfg.Boot, TemplateHash: hash, LockFile: t.cfg.Lock,
			Resources: spec.Resources, Ports: spec.Ports, StopTimeout: spec.StopTimeout,
		},
		Image: image, Pull: pull, Command: spec.Command, Env: env, Limits: spec.Limits, Priority: j.Spec.Priority,
		Access: spec.Access().For(k.Slot), Options: spec.ContainerOptions, Check: spec.Healthcheck, Project: spec.Labels[api.LabelProject],
		Keep: keepsImageVolumes(&spec), Scratch: spec.UserScratch(), Writes: !record.LifecycleOf(&spec).Batch && spec.Writes(),
		Since: cmp.Or(a.Since, s.Epoch), Again: t.reusableContainer(j, a, s), Network: t.networkFor(&spec, k.Slot),
		KeepEmpty: t.volumes.KeptEmpty(&spec, k.Slot),
	}, time.Duration(j.Spec.StartTimeout)
}

// reusableContainer returns the ID of an earlier attempt's exited container that should be started again instead of creating a new one,
// or "". This applies after `orch restart` and `orch stop`, so that the task keeps its files as it would with Docker. A container is
// not reused if the task has failed or has since run on another node, if the job has changed, or if the task reads volume copies.
func (t *Tasks) reusableContainer(j *record.Job, a *record.Assignment, start action.Start) string {
	if a.ReusedContainer != "" && a.Epoch() == start.Epoch {
		return a.ReusedContainer
	}

	resumes := a.Epoch() == start.Epoch && a.Hash == j.Hash && a.Failures <= 0 && a.Since != 0
	if !resumes || j.Lifecycle().Batch {
		return ""
	}
	if len(j.Spec.CopiesRead(start.Key.Slot)) > 0 || t.machine.containerIn(start.Key, start.Epoch) != "" {
		return ""
	}

	var newest *action.Container
	for i := range t.machine.listing.Containers {
		if h := &t.machine.listing.Containers[i]; h.Key() == start.Key && (newest == nil || h.Labels.Epoch > newest.Labels.Epoch) {
			newest = h
		}
	}
	if newest == nil || newest.State != runtime.Exited || newest.StartedAt.IsZero() {
		return ""
	}

	sameSpec := newest.Driver == j.Spec.Driver && j.SpecOf(newest.Labels.TemplateHash) == &j.Spec
	if newest.Labels.Epoch < a.Since || !sameSpec {
		return ""
	}
	return newest.ID
}

// networkFor returns the ID of the container whose network namespace a sidecar's slot should join. It returns "" if the job is not a
// sidecar, or if that container is not running.
func (t *Tasks) networkFor(spec *api.Job, slot int) string {
	if spec.NetworkOf() == "" {
		return ""
	}
	if _, running := reconcile.NetworkOwners(spec, slot, t.index.Jobs, t.machine.listing.Containers); len(running) > 0 {
		return running[len(running)-1].ID
	}
	return ""
}
