package deploy

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
)

// A project rollback changes code, never data. A service therefore keeps its storage, which consists of its data mounts and the related
// settings: scratch paths, constraints, the node directory and volume copies.

// withStorageOf returns an old version of a job combined with the storage of its current version, so that a rollback runs the old code on
// the newest data.
//
// The imageData argument lists the image's VOLUME paths at which the current version has data. The writers are the project's jobs, and are
// used to recognize read-only mounts of data that another service writes.
func withStorageOf(current, old api.Job, imageData []string, writers []api.Job) api.Job {
	movedDir := current.Labels[labelNodeDir] != old.Labels[labelNodeDir]
	holdsData := func(v api.Volume) bool { return isWrittenBy(v, writers) || movedDir && isHostPath(v) }

	// For each mount of the old version, choose between it and the current mount at the same path. An empty Target means no mount.
	var mounts []api.Volume
	for _, oldMount := range old.Volumes {
		currentMount := mountAt(current, oldMount.Target)
		switch {
		case isWritable(currentMount):
			// The current mount has the newest data.
			mounts = append(mounts, currentMount)
		case sameSource(currentMount, oldMount):
			// The source is unchanged. Restore the old access mode, because the old code may need to write.
			currentMount.ReadOnly = oldMount.ReadOnly
			mounts = append(mounts, currentMount)
		case currentMount.Target != "" && !currentMount.OfImage() && (isWritable(oldMount) || holdsData(currentMount)):
			// The source has changed, and the old source would have outdated data.
			mounts = append(mounts, currentMount)
		case !isWritable(oldMount) || mayRestoreMount(oldMount, current, imageData):
			mounts = append(mounts, oldMount)
		}
	}

	for _, currentMount := range current.Volumes {
		wasFile := slices.ContainsFunc(old.Secrets, func(f api.SecretFile) bool { return f.Path == currentMount.Target })
		// A mount that a later release has added stays, or the service would lose what it has written there.
		if mountAt(old, currentMount.Target).Target == "" && (isWritable(currentMount) || wasFile && holdsData(currentMount)) {
			mounts = append(mounts, currentMount)
		}
	}

	job := withMounts(old, mounts, current, old)
	keepPlacement(&job, current, old)
	if !slices.Equal(job.Data(), old.Data()) || !reflect.DeepEqual(job.WrittenVolumes(), old.WrittenVolumes()) {
		keepReplication(&job, current)
	}
	return job
}

// mayRestoreMount reports whether a rollback may restore a writable mount that the current job no longer has. It must not if the mount
// would hide current data, either in another mount or in one of the image's VOLUME paths (imageData). A bind mount is also not restored if
// the job has volume copies, because the job could not keep them.
func mayRestoreMount(oldMount api.Volume, current api.Job, imageData []string) bool {
	hidesMount := slices.ContainsFunc(current.Volumes, func(v api.Volume) bool {
		return isWritable(v) && !isScratch(current, v) && isBelow(oldMount.Target, v.Target)
	})
	hidesVolume := slices.ContainsFunc(imageData, func(dir string) bool { return isBelow(oldMount.Target, dir) })
	preventsCopies := oldMount.OfNode() && current.Copies > 0
	return !hidesMount && !hidesVolume && !preventsCopies
}

// keepPlacement keeps a rolled-back job on the node with its data. If the job retains mounts that tie it to a node, it gets the current
// version's constraints and, for host paths, the current node directory. The old version's constraints could move the data or mount another
// node's directories.
func keepPlacement(job *api.Job, current, old api.Job) {
	paths := hostPaths(*job)
	isKept := func(v api.Volume) bool { return sameSource(v, mountAt(current, v.Target)) }
	keepsPath := slices.ContainsFunc(paths, isKept)
	if keepsPath {
		setNodeDir(job, current)
	}
	if !keepsPath && len(current.BindingVolumes(0)) == 0 {
		return
	}

	job.Constraints = current.Constraints

	// A restored bind mount refers to the old version's node, so restore that pin unless the job already has one.
	restoresPath := slices.ContainsFunc(paths, func(v api.Volume) bool { return v.OfNode() && !isKept(v) })
	if node := placement.NodeOf(old.Constraints); restoresPath && node != "" && placement.NodeOf(job.Constraints) == "" {
		job.Constraints = append(slices.Clip(job.Constraints), placement.OnNode(node))
	}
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
	job.Copies, job.CopyEvery, job.MaxPause = source.Copies, source.CopyEvery, source.MaxPause
	job.FailoverAfter, job.OnPartition = source.FailoverAfter, source.OnPartition
}

// withoutStorageOf undoes the storage changes that a failed release made to the job. Constraints and mounts that still match the failed
// release are reset to the last good version. Anything that a user has changed since is kept.
func withoutStorageOf(failed api.ReleasedService, job, lastGood api.Job) api.Job {
	releaseChanged := func(field string) bool { return failed.Added || slices.Contains(failed.Changed, field) }
	if releaseChanged("constraints") && slices.Equal(job.Constraints, failed.Spec.Constraints) {
		job.Constraints = lastGood.Constraints
	}
	if !releaseChanged("volumes") && !releaseChanged("scratch") {
		return job
	}

	var mounts []api.Volume
	for _, path := range mountPaths(job, lastGood) {
		mount, goodMount := mountAt(job, path), mountAt(lastGood, path)

		// Image mounts contain code, not data, so they are left alone. An empty Target means that there is no mount at the path.
		isCode := (mount.OfImage() || mount.Target == "") && (goodMount.OfImage() || goodMount.Target == "")
		if !isCode && reflect.DeepEqual(mount, mountAt(*failed.Spec, path)) {
			mount = goodMount
		}
		if mount.Target != "" {
			mounts = append(mounts, mount)
		}
	}

	restored := withMounts(job, mounts, lastGood, job)
	if !reflect.DeepEqual(restored.Volumes, job.Volumes) {
		setNodeDir(&restored, lastGood)
		keepReplication(&restored, lastGood)
	}
	return restored
}

// withMounts returns the job with its mounts replaced. It rebuilds the list of scratch (disposable) paths, and drops secrets and tmpfs
// mounts that would collide with the new mounts.
//
// Every mount must come from one of the given job versions. The first version that contains a mount determines whether it is scratch.
func withMounts(job api.Job, mounts []api.Volume, versions ...api.Job) api.Job {
	job.Volumes, job.Scratch = mounts, nil
	staysScratch := func(v api.Volume) bool {
		i := slices.IndexFunc(versions, func(j api.Job) bool { return sameSource(v, mountAt(j, v.Target)) })
		return v.ReadOnly && !v.Named() || isScratch(versions[i], v)
	}

	for _, version := range slices.Backward(versions) {
		// If a version has exactly these mounts, reuse its order.
		isMissing := func(v api.Volume) bool { return !reflect.DeepEqual(v, mountAt(version, v.Target)) }
		if len(mounts) == len(version.Volumes) && !slices.ContainsFunc(mounts, isMissing) {
			job.Volumes = version.Volumes // a different order would replace the tasks
		}

		// Keep a scratch path only if it still covers a mount, and none of the covered mounts holds data.
		for _, dir := range version.Scratch {
			covered := slices.DeleteFunc(slices.Clone(mounts), func(v api.Volume) bool { return !isBelow(v.Target, dir) })
			coversData := slices.ContainsFunc(covered, func(v api.Volume) bool { return !staysScratch(v) })
			if len(covered) > 0 && !coversData && !slices.Contains(job.Scratch, dir) {
				job.Scratch = append(job.Scratch, dir)
			}
		}
	}

	// The engine refuses two mounts at one path.
	isTaken := func(path string) bool { return mountAt(job, path).Target != "" }
	job.Secrets = slices.DeleteFunc(slices.Clone(job.Secrets), func(f api.SecretFile) bool { return isTaken(f.Path) })
	job.Tmpfs = slices.DeleteFunc(slices.Clone(job.Tmpfs), func(tmpfs string) bool {
		path, _, _ := strings.Cut(tmpfs, ":")
		return isTaken(path)
	})
	return job.Spec()
}

// noteStorage tells the user where the service's mounts and constraints after the rollback will differ from the target release or from the
// stored job.
func (rp *rollbackPlanner) noteStorage(s *rollbackService, stored api.Job) {
	job := s.result()
	for _, path := range mountPaths(job, s.target, stored) {
		// Compare the three mounts at this path. An empty Target means that there is no mount.
		planned, target, existing := mountAt(job, path), mountAt(s.target, path), mountAt(stored, path)
		matchesTarget := sameSource(planned, target) && planned.ReadOnly == target.ReadOnly
		switch {
		case isWritable(existing) && !sameSource(planned, existing):
			rp.report.Warnf("%s no longer mounts %s at %s, because only an unsuccessful release added that mount; the data is kept",
				s.name, pathOf(existing), path)
		case isWritable(planned) && mountAt(s.current, path).Target == "":
			rp.report.Notef("%s mounts %s at %s again; a later release had removed that mount", s.name, pathOf(planned), path)
		case planned.Target == "" && isWritable(target) && !s.stays:
			rp.report.Notef("%s does not mount %s at %s again, because a rollback does not change its data", s.name, pathOf(target), path)
		case planned.Target != "" && !matchesTarget && (isWritable(planned) || !s.stays):
			rp.report.Notef("%s keeps %s at %s, because a rollback does not change its data", s.name, pathOf(planned), path)
		}
	}

	if !s.stays && !slices.Equal(job.Constraints, s.target.Constraints) {
		rp.report.Notef("%s keeps its constraints, because a rollback does not move its data", s.name)
	}
}

// warnOfLeftVolumes warns that a service that was removed and is now restored will not reuse its previous anonymous volumes.
func (rp *rollbackPlanner) warnOfLeftVolumes(s *rollbackService) {
	for _, v := range s.left {
		rp.report.Warnf("%s starts with a new volume at %s. Its previous data is in volume %s on %s",
			s.name, v.Path, v.Name, v.NodeName)
	}
}

// mountAt returns the job's mount at the given container path, or the zero value if there is none.
func mountAt(job api.Job, path string) api.Volume {
	if i := slices.IndexFunc(job.Volumes, func(v api.Volume) bool { return v.Target == path }); i >= 0 {
		return job.Volumes[i]
	}
	return api.Volume{}
}

// mountPaths returns the paths at which the jobs mount something, each once, in the order of the jobs.
func mountPaths(jobs ...api.Job) (paths []string) {
	for _, job := range jobs {
		for _, v := range job.Volumes {
			if !slices.Contains(paths, v.Target) {
				paths = append(paths, v.Target)
			}
		}
	}
	return paths
}

// isWritable reports whether tasks can store files in the mount, including scratch files. It is false for a socket, a device or the zero
// value.
func isWritable(v api.Volume) bool {
	return v.Target != "" && api.Job{Volumes: []api.Volume{v}}.Writes()
}

// isWrittenBy reports whether any of the jobs writes to the data behind the mount. A mount of a volume's copy counts as the volume itself.
func isWrittenBy(v api.Volume, jobs []api.Job) bool {
	// BothWrite compares only writable mounts, so treat this one as a writable mount of the original data.
	v.ReadOnly = false
	if v.OfCopy() {
		v.Type = "volume"
	}
	return slices.ContainsFunc(jobs, func(j api.Job) bool { return j.BothWrite(api.Job{Volumes: []api.Volume{v}}) != "" })
}

func isHostPath(v api.Volume) bool { return len(hostPaths(api.Job{Volumes: []api.Volume{v}})) > 0 }

// isScratch reports whether the mount is at or below one of the job's scratch paths, whose contents are disposable.
func isScratch(job api.Job, v api.Volume) bool {
	return slices.ContainsFunc(job.Scratch, func(dir string) bool { return isBelow(v.Target, dir) })
}

func sameSource(a, b api.Volume) bool { return a.Type == b.Type && a.Source == b.Source }

// isBelow reports whether path is dir, or is inside it.
func isBelow(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }
