package deploy

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/placement"
)

// A project rollback changes code, never data. A service therefore keeps its storage, which consists of its data mounts and the related
// settings: scratch paths, constraints, the node directory and volume copies.

// withStorageOf returns an old version of a job combined with the storage of its current version, so that a rollback runs
// the old code on the newest data. Two optional arguments help to recognize data: imageData lists the image's VOLUME paths,
// and writers are the jobs that may write to what this job only reads.
func withStorageOf(current, old api.Job, imageData []string, writers []api.Job) api.Job {
	old = compose.WithLiveMounts(current, old)
	merger := mountMerger{current: current, old: old, imageData: imageData, writers: writers}
	job := withMounts(old, merger.merge(), current, old)
	keepPlacement(&job, current, old)

	// The replication settings belong to the data, so they are rolled back only if the data mounts are.
	sameData := slices.Equal(job.Data(), old.Data()) && reflect.DeepEqual(job.WrittenVolumes(), old.WrittenVolumes())
	if !sameData {
		keepReplication(&job, current)
	}
	return job
}

// A mountMerger chooses the mounts of a job that is rolled back from its current version to an old one.
type mountMerger struct {
	current   api.Job
	old       api.Job
	imageData []string  // the image's VOLUME paths at which the current version has data
	writers   []api.Job // the project's jobs, to recognize read-only mounts of data that another service writes
}

// merge returns the mounts that the job has after the rollback.
func (m *mountMerger) merge() []api.Volume {
	var mounts []api.Volume
	for _, oldMount := range m.old.Volumes {
		if mount, ok := m.choose(oldMount); ok {
			mounts = append(mounts, mount)
		}
	}

	for _, mount := range m.current.Volumes {
		addedLater := !hasMountAt(m.old, mount.Target)
		if addedLater && m.mustKeepAdded(mount) {
			mounts = append(mounts, mount)
		}
	}
	return mounts
}

// choose decides what a rolled-back job mounts at the path of oldMount: the mount of the old release, or the current one. It
// returns false if nothing may be mounted there.
func (m *mountMerger) choose(oldMount api.Volume) (api.Volume, bool) {
	currentMount := mountAt(m.current, oldMount.Target)
	if isWritable(currentMount) {
		return currentMount, true // it has the newest data
	}

	if sameSource(currentMount, oldMount) {
		// Restore the old access mode, because the old code may need to write.
		currentMount.ReadOnly = oldMount.ReadOnly
		return currentMount, true
	}

	// The source has changed. If the path is used for data, the old source would be outdated.
	usedForData := isWritable(oldMount) || m.holdsData(currentMount)
	if isStorage(currentMount) && usedForData {
		return currentMount, true
	}

	// Restore the old mount. A writable one must not interfere with the current data.
	if isWritable(oldMount) {
		return oldMount, mayRestoreMount(oldMount, m.current, m.imageData)
	}
	return oldMount, true
}

// mustKeepAdded reports whether a mount that a later release added must stay, because the service would lose data
// without it.
func (m *mountMerger) mustKeepAdded(mount api.Volume) bool {
	if isWritable(mount) {
		return true
	}

	// A read-only mount stays only if it holds data and has replaced an uploaded file.
	wasUploaded := slices.ContainsFunc(m.old.Secrets, func(file api.SecretFile) bool { return file.Path == mount.Target })
	return wasUploaded && m.holdsData(mount)
}

// holdsData reports whether a read-only mount counts as data. It does if a job writes to it, or if it is a host path and
// the node directory has changed.
func (m *mountMerger) holdsData(mount api.Volume) bool {
	if !isMounted(mount) {
		return false
	}
	if isWrittenBy(mount, m.writers) {
		return true
	}
	nodeDirChanged := m.current.Labels[labelNodeDir] != m.old.Labels[labelNodeDir]
	return nodeDirChanged && isHostPath(mount)
}

// mayRestoreMount reports whether a rollback may restore a writable mount that the current job no longer has.
func mayRestoreMount(oldMount api.Volume, current api.Job, imageData []string) bool {
	// With a bind mount, the job could not keep its volume copies.
	if oldMount.OfNode() && current.Copies > 0 {
		return false
	}

	// The mount must not hide current data, either in another mount or in one of the image's VOLUME paths.
	for _, mount := range current.Volumes {
		if isDataMount(current, mount) && isBelow(oldMount.Target, mount.Target) {
			return false
		}
	}
	for _, dir := range imageData {
		if isBelow(oldMount.Target, dir) {
			return false
		}
	}
	return true
}

// keepPlacement keeps a rolled-back job on the node with its data. The constraints and --node-directory of the old version
// could move the data or mount another node's directories, so the job gets those of the current version.
func keepPlacement(job *api.Job, current, old api.Job) {
	keepsHostPath := slices.ContainsFunc(hostPaths(*job), func(mount api.Volume) bool { return hasMount(current, mount) })
	if keepsHostPath {
		setNodeDir(job, current)
	}

	const firstTaskIndex = 0
	tiedToNode := keepsHostPath || len(current.BindingVolumes(firstTaskIndex)) > 0
	if !tiedToNode {
		return
	}
	job.Constraints = current.Constraints

	// A restored bind mount refers to the old version's node, so constrain the job to it, unless it names a node already.
	oldNode := placement.NodeOf(old.Constraints)
	lostNodeConstraint := oldNode != "" && placement.NodeOf(job.Constraints) == ""
	if lostNodeConstraint && restoresBindMount(*job, current) {
		job.Constraints = append(slices.Clip(job.Constraints), placement.OnNode(oldNode))
	}
}

// restoresBindMount reports whether the job has a bind mount that its current version lacks.
func restoresBindMount(job, current api.Job) bool {
	for _, mount := range hostPaths(job) {
		if mount.OfNode() && !hasMount(current, mount) {
			return true
		}
	}
	return false
}

// setNodeDir copies the node directory label from the source to the job, or removes the label if the source has none.
func setNodeDir(job *api.Job, source api.Job) {
	job.Labels = maps.Clone(job.Labels)
	delete(job.Labels, labelNodeDir)
	if dir := source.Labels[labelNodeDir]; dir != "" {
		job.Labels[labelNodeDir] = dir
	}
}

// keepReplication copies the volume replication and failover settings from the source to the job.
func keepReplication(job *api.Job, source api.Job) {
	job.Copies = source.Copies
	job.CopyEvery = source.CopyEvery
	job.MaxPause = source.MaxPause
	job.FailoverAfter = source.FailoverAfter
	job.OnPartition = source.OnPartition
}

// revertFailedStorage undoes the storage changes that a failed release made to the job. Constraints and mounts that still match the failed
// release are reset to the last good version. Anything that a user has changed since is kept.
func revertFailedStorage(failed api.ReleasedService, job, lastGood api.Job) api.Job {
	if setsField(failed, "constraints") && slices.Equal(job.Constraints, failed.Spec.Constraints) {
		job.Constraints = lastGood.Constraints
	}

	changedMounts := setsField(failed, "volumes") || setsField(failed, "scratch")
	if !changedMounts {
		return job
	}

	mounts := revertedMounts(job, *failed.Spec, lastGood)
	// Each mount comes from either lastGood or job, which know whether it is disposable.
	restored := withMounts(job, mounts, lastGood, job)

	// If any mount was reset, also reset --node-directory and the replication settings.
	if !reflect.DeepEqual(restored.Volumes, job.Volumes) {
		setNodeDir(&restored, lastGood)
		keepReplication(&restored, lastGood)
	}
	return restored
}

// setsField reports whether the release added the service, or changed the named field of its job.
func setsField(s api.ReleasedService, field string) bool {
	return s.Added || slices.Contains(s.Changed, field)
}

// revertedMounts returns the job's mounts with the storage changes of a failed deploy undone. A mount is reset to its
// lastGood version, unless a user has changed it since the failure.
func revertedMounts(job, failed, lastGood api.Job) []api.Volume {
	var mounts []api.Volume
	for _, path := range mountPaths(job, lastGood) {
		mount := mountAt(job, path)
		goodMount := mountAt(lastGood, path)

		affectsStorage := isStorage(mount) || isStorage(goodMount)
		matchesFailed := reflect.DeepEqual(mount, mountAt(failed, path))
		if affectsStorage && matchesFailed {
			mount = goodMount
		}
		if isMounted(mount) {
			mounts = append(mounts, mount)
		}
	}
	return mounts
}

// withMounts returns the job with its mounts replaced. The mounts are taken from the given versions of the job. Those
// versions determine the order of the mounts, and which paths are disposable (Scratch). The first version takes precedence.
func withMounts(job api.Job, mounts []api.Volume, versions ...api.Job) api.Job {
	job.Volumes = inOriginalOrder(mounts, versions)
	job.Scratch = scratchPaths(mounts, versions)

	// Docker refuses two mounts at one path, so drop the secrets and tmpfs mounts that would collide.
	job.Secrets = slices.DeleteFunc(slices.Clone(job.Secrets), func(file api.SecretFile) bool {
		return hasMountAt(job, file.Path)
	})
	job.Tmpfs = slices.DeleteFunc(slices.Clone(job.Tmpfs), func(tmpfs string) bool {
		path, _, _ := strings.Cut(tmpfs, ":")
		return hasMountAt(job, path)
	})
	return job.Spec() // fills in defaults, and drops the fields that the cluster sets
}

// inOriginalOrder returns the mounts in the order of the first version that has exactly these mounts, if there is one.
// A different order would replace the tasks.
func inOriginalOrder(mounts []api.Volume, versions []api.Job) []api.Volume {
	for _, version := range versions {
		if hasExactMounts(version, mounts) {
			return version.Volumes
		}
	}
	return mounts
}

// hasExactMounts reports whether the job has these mounts and no others, in any order.
func hasExactMounts(job api.Job, mounts []api.Volume) bool {
	for _, mount := range mounts {
		if !reflect.DeepEqual(mount, mountAt(job, mount.Target)) {
			return false
		}
	}
	return len(mounts) == len(job.Volumes)
}

// scratchPaths returns the scratch paths of the job versions that remain valid with the given mounts.
func scratchPaths(mounts []api.Volume, versions []api.Job) []string {
	var paths []string
	for _, version := range slices.Backward(versions) {
		for _, dir := range version.Scratch {
			if coversOnlyDisposable(dir, mounts, versions) && !slices.Contains(paths, dir) {
				paths = append(paths, dir)
			}
		}
	}
	return paths
}

// coversOnlyDisposable reports whether the directory contains at least one of the mounts, and none that holds data.
func coversOnlyDisposable(dir string, mounts []api.Volume, versions []api.Job) bool {
	covered := filter(mounts, func(mount api.Volume) bool { return isBelow(mount.Target, dir) })
	for _, mount := range covered {
		if !isDisposable(mount, versions) {
			return false
		}
	}
	return len(covered) > 0
}

// isDisposable reports whether the mount may be under a scratch path. The first job version that has the mount decides.
func isDisposable(mount api.Volume, versions []api.Job) bool {
	if mount.ReadOnly && !mount.Named() {
		return true
	}
	origin := slices.IndexFunc(versions, func(version api.Job) bool { return hasMount(version, mount) })
	return isScratch(versions[origin], mount)
}

// reportStorage tells the user about mounts and constraints that the rollback treats specially to protect the service's
// data. The stored job is the one that is deployed now.
func (rp *rollbackPlanner) reportStorage(s *rollbackService, stored api.Job) {
	job := s.result()
	for _, path := range mountPaths(job, s.target, stored) {
		rp.reportMount(s, stored, path)
	}

	if s.keepsImage {
		return
	}
	if !slices.Equal(job.Constraints, s.target.Constraints) {
		rp.report.Notef("%s keeps its constraints, because a rollback does not move its data", s.name)
	}
}

// reportMount tells the user if the rollback removes, restores or retains the service's mount at the path.
func (rp *rollbackPlanner) reportMount(s *rollbackService, stored api.Job, path string) {
	planned := mountAt(s.result(), path)
	existing := mountAt(stored, path)
	if isWritable(existing) && !sameSource(planned, existing) {
		rp.report.Warnf("%s no longer mounts %s at %s, because only an unsuccessful release added that mount; the data is kept",
			s.name, pathOf(existing), path)
		return
	}

	if isWritable(planned) && !hasMountAt(s.current, path) {
		rp.report.Notef("%s mounts %s at %s again; a later release had removed that mount", s.name, pathOf(planned), path)
		return
	}

	// For a service that is not rolled back, only its writable mounts are compared with the target release.
	if s.keepsImage && !isWritable(planned) {
		return
	}
	rp.reportMountNotRolledBack(s, planned, path)
}

// reportMountNotRolledBack tells the user if the mount at a container path will differ from the release being restored. The
// planned mount is the zero value if nothing will be mounted there.
func (rp *rollbackPlanner) reportMountNotRolledBack(s *rollbackService, planned api.Volume, path string) {
	target := mountAt(s.target, path)
	if !isMounted(planned) {
		if isWritable(target) {
			rp.report.Notef("%s will not remount %s at %s, because a rollback keeps the current data",
				s.name, pathOf(target), path)
		}
		return
	}

	matchesTarget := sameSource(planned, target) && planned.ReadOnly == target.ReadOnly
	if !matchesTarget {
		rp.report.Notef("%s keeps %s mounted at %s, because a rollback does not change its data", s.name, pathOf(planned), path)
	}

	if isDataMount(s.target, target) && pathOf(target) != pathOf(planned) {
		rp.report.Notef("Release %d kept that data in %s. To use it again, mount it at %s in the Compose file and deploy",
			rp.plan.target.Number, pathOf(target), path)
	}
}

// warnOfLeftVolumes warns that a service that was removed and is now restored will not reuse its previous anonymous volumes.
func (rp *rollbackPlanner) warnOfLeftVolumes(s *rollbackService) {
	for _, v := range s.leftoverVolumes {
		rp.report.Warnf("%s starts with a new volume at %s. Its previous data is in volume %s on %s. "+hintMountByName+
			". Then run orch deploy with --without-data, which leaves the new volume behind",
			s.name, v.Path, v.Name, v.NodeName, v.Path, v.Name)
	}
}
