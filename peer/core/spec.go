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

// specToRun returns what the driver is told to run for the start s, and the start timeout: how long the start may go without progress.
func (t *Tasks) specToRun(s action.Start) (runtime.Spec, time.Duration) {
	k := s.Key
	j, a := t.table.jobFor(k), t.index.Slot(k)
	hash := a.Hash
	if t.table.isEarlier(a, s.Epoch) {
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

// reusableContainer returns the id of an exited container of an earlier attempt that the start s should start again instead of making a
// new one, or "". There is one after `orch restart` and `orch stop`: as with Docker, the task then keeps all of its files. A container is
// not reused if its task has failed or has been on another node since, if the job has changed, or if it has read replicas.
func (t *Tasks) reusableContainer(j *record.Job, a *record.Assignment, s action.Start) string {
	if a.ReusedContainer != "" && a.Epoch() == s.Epoch {
		return a.ReusedContainer
	}

	resumes := a.Epoch() == s.Epoch && a.Hash == j.Hash && a.Failures <= 0 && a.Since != 0
	if !resumes || j.Lifecycle().Batch {
		return ""
	}
	if len(j.Spec.CopiesRead(s.Key.Slot)) > 0 || t.machine.containerIn(s.Key, s.Epoch) != "" {
		return ""
	}

	var last *action.Container
	for i := range t.machine.listing.Containers {
		if h := &t.machine.listing.Containers[i]; h.Key() == s.Key && (last == nil || h.Labels.Epoch > last.Labels.Epoch) {
			last = h
		}
	}
	if last == nil || last.State != runtime.Exited || last.StartedAt.IsZero() {
		return ""
	}

	sameSpec := last.Driver == j.Spec.Driver && j.SpecOf(last.Labels.TemplateHash) == &j.Spec
	if last.Labels.Epoch < a.Since || !sameSpec {
		return ""
	}
	return last.ID
}

// networkFor returns the id of the container whose network namespace the sidecar task i of spec joins. It returns "" if spec is no
// sidecar, or no such container runs.
func (t *Tasks) networkFor(spec *api.Job, i int) string {
	if spec.NetworkOf() == "" {
		return ""
	}
	if _, running := reconcile.NetworkOwners(spec, i, t.index.Jobs, t.machine.listing.Containers); len(running) > 0 {
		return running[len(running)-1].ID
	}
	return ""
}
