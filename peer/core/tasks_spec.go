package core

import (
	"cmp"
	"maps"
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// specToRun builds the container specification that the driver needs to start a task of the job.
func (t *Tasks) specToRun(job *record.Job, start action.Start) runtime.Spec {
	slot := start.Key.Slot
	assignment := t.index.Slot(start.Key)

	hash := assignment.Hash
	if t.table.isOldInstance(assignment, start.Epoch) {
		hash = assignment.OldInstance.Hash // an old instance restarts with its own version of the job
	}
	spec := t.machine.withAddresses(*specOrLatest(job, hash))

	image, pull := imageOf(&spec)
	isFirstStart := assignment.Restarts == 0 && hash == assignment.Hash
	if isFirstStart && assignment.ImagePrefetched {
		pull = PullAfterFetch(pull) // the image was already pulled before the award was accepted
	}

	return runtime.Spec{
		Labels:    t.containerLabels(start, &spec, hash),
		Image:     image,
		Pull:      pull,
		IsRepair:  assignment.AuctionKind.PresumesOwnerLost(),
		Command:   spec.Command,
		Env:       spec.Env, // shared with the job until runContainer, since thousands of starts can wait for their turn
		Limits:    spec.Limits,
		Priority:  job.Spec.Priority,
		Access:    spec.Access().For(slot),
		Options:   spec.ContainerOptions,
		Check:     spec.Healthcheck,
		NodePorts: record.ProcessPorts(&spec),
		Project:   spec.Labels[api.LabelProject],
		Keep:      keepsImageVolumes(&spec),
		Scratch:   spec.UserScratch(),
		Writes:    !record.LifecycleOf(&spec).Batch && spec.Writes(),
		Since:     cmp.Or(assignment.OwnedSinceEpoch, start.Epoch),
		Again:     t.reusableContainer(job, assignment, start),
		Network:   t.networkFor(&spec, slot),
		KeepEmpty: t.volumes.VolumesToKeepEmpty(&spec, slot),
	}
}

// containerLabels returns the labels for the container of a starting task.
func (t *Tasks) containerLabels(start action.Start, spec *api.Job, templateHash string) runtime.Labels {
	return runtime.Labels{
		Cluster:      t.cfg.ClusterID,
		Job:          start.Key.Job,
		Incarnation:  start.Key.Incarnation,
		Slot:         start.Key.Slot,
		Epoch:        start.Epoch,
		Node:         t.cfg.ID,
		Boot:         t.cfg.Boot,
		TemplateHash: templateHash,
		LockFile:     t.cfg.Lock,
		Resources:    spec.Resources,
		Ports:        spec.Ports,
		StopTimeout:  spec.StopTimeout,
	}
}

// containerEnv returns a copy of the job's environment, plus the variables that identify the starting task.
func (t *Tasks) containerEnv(start action.Start, jobEnv map[string]string) map[string]string {
	env := map[string]string{}
	maps.Copy(env, jobEnv)

	env["ORCH_JOB"] = start.Key.Job
	env["ORCH_TASK"] = start.Key.String()
	env["ORCH_INDEX"] = strconv.Itoa(start.Key.Slot)
	env["ORCH_LIFE"] = strconv.FormatInt(start.Key.Incarnation, 10)
	env["ORCH_EPOCH"] = strconv.FormatUint(start.Epoch, 10)
	env["ORCH_NODE"] = string(t.cfg.ID)
	return env
}

// reusableContainer returns the ID of a stopped container to start again, or "" if there is none to reuse. Reuse lets a
// task keep its files when it is stopped and started again, as it would with Docker.
func (t *Tasks) reusableContainer(job *record.Job, assignment *record.Assignment, start action.Start) string {
	if assignment.Epoch() != start.Epoch {
		return ""
	}
	if assignment.ReusedContainer != "" {
		return assignment.ReusedContainer
	}
	if !mayReuseContainer(job, assignment) {
		return ""
	}
	if t.machine.containerIDFor(start.Key, start.Epoch) != "" {
		return "" // the attempt already has its own container
	}

	newest := t.machine.newestContainer(start.Key)
	if newest == nil || !isResumable(newest, job, assignment) {
		return ""
	}
	return newest.ID
}

// mayReuseContainer reports whether a task may start again in its previous container. Batch tasks, tasks that have
// failed, and tasks that read volume copies always get a new one.
func mayReuseContainer(job *record.Job, assignment *record.Assignment) bool {
	if assignment.Hash != job.Hash {
		return false // the job has changed
	}
	if assignment.OwnedSinceEpoch == 0 {
		return false // it is not known since when the slot has been on this node
	}
	if job.Lifecycle().Batch || assignment.Failures > 0 {
		return false
	}
	if assignment.StopFirst && assignment.AnonymousVolumes == "" && world.RunsAlone(&job.Spec, assignment) {
		return false // a single worker is replaced like any task without data
	}
	return len(job.Spec.CopiesRead(assignment.Key.Slot)) == 0
}

// isResumable reports whether the container has exited and can start again, because no update or restart has asked for a new one.
func isResumable(container *action.Container, job *record.Job, assignment *record.Assignment) bool {
	if container.State != runtime.Exited || container.StartedAt.IsZero() {
		return false
	}
	if container.Labels.Epoch < assignment.OwnedSinceEpoch {
		return false // the task has since run on another node
	}

	return job.KeepsContainersWith(container.Labels.TemplateHash) && container.Driver == job.Spec.Driver
}

// networkFor returns the ID of the container whose network namespace a sidecar's slot should join. It returns "" if the
// job is not a sidecar, or if that container is not running.
func (t *Tasks) networkFor(spec *api.Job, slot int) string {
	if spec.NetworkOf() == "" {
		return ""
	}
	if _, running := reconcile.NetworkOwners(spec, slot, t.index.Jobs, t.machine.byJob[spec.NetworkOf()]); len(running) > 0 {
		return running[len(running)-1].ID
	}
	return ""
}
