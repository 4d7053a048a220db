package deploy

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
)

// A rollback of a project changes code, never data. So a service keeps its storage: the mounts that show data, and the settings that
// belong to them, which are scratch paths, constraints, the node directory and copies.

// withStorageOf returns the version old with the storage of current. ImageData has the VOLUME paths at which current has data, and
// writers are the services of the project.
func withStorageOf(current, old api.Job, imageData []string, writers []api.Job) api.Job {
	movedDir := current.Labels[labelNodeDir] != old.Labels[labelNodeDir]
	showsData := func(v api.Volume) bool { return isWrittenBy(v, writers) || movedDir && isHostPath(v) }

	var mounts []api.Volume
	for _, was := range old.Volumes {
		has := mountAt(current, was.Target)
		switch {
		case isWritable(has): // it has the newest data
			mounts = append(mounts, has)
		case sameSource(has, was): // it was made read-only, and the old code may need to write
			has.ReadOnly = was.ReadOnly
			mounts = append(mounts, has)
		case has.Target != "" && !has.OfImage() && (isWritable(was) || showsData(has)): // the old source would show outdated data
			mounts = append(mounts, has)
		case !isWritable(was) || mayReturn(was, current, imageData):
			mounts = append(mounts, was)
		}
	}

	for _, has := range current.Volumes {
		wasFile := slices.ContainsFunc(old.Secrets, func(f api.SecretFile) bool { return f.Path == has.Target })
		// A mount that a later release has added stays, or the service would lose what it has written there.
		if mountAt(old, has.Target).Target == "" && (isWritable(has) || wasFile && showsData(has)) {
			mounts = append(mounts, has)
		}
	}

	job := withMounts(old, mounts, current, old)
	keepPlacement(&job, current, old)
	if !slices.Equal(job.Data(), old.Data()) || !reflect.DeepEqual(job.WrittenVolumes(), old.WrittenVolumes()) {
		keepReplication(&job, current)
	}
	return job
}

// mayReturn reports whether a writable mount that current no longer has may come back. It may unless it would hide data of current, or
// is a directory, with which current could not keep its copies.
func mayReturn(was api.Volume, current api.Job, imageData []string) bool {
	hidesMount := slices.ContainsFunc(current.Volumes, func(v api.Volume) bool {
		return isWritable(v) && !isScratch(current, v) && isBelow(was.Target, v.Target)
	})
	hidesVolume := slices.ContainsFunc(imageData, func(dir string) bool { return isBelow(was.Target, dir) })
	endsCopies := was.OfNode() && current.Copies > 0
	return !hidesMount && !hidesVolume && !endsCopies
}

// keepPlacement gives job the constraints and the node directory of current if it keeps mounts that tie it to a node. The constraints
// of old would move the data, or show the directories of another node.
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
	pathReturns := slices.ContainsFunc(paths, func(v api.Volume) bool { return v.OfNode() && !isKept(v) })
	if node := placement.NodeOf(old.Constraints); pathReturns && node != "" && placement.NodeOf(job.Constraints) == "" {
		job.Constraints = append(slices.Clip(job.Constraints), placement.OnNode(node))
	}
}

// setNodeDir gives job the label of the node directory that from has.
func setNodeDir(job *api.Job, from api.Job) {
	job.Labels = maps.Clone(job.Labels)
	delete(job.Labels, labelNodeDir)
	if dir := from.Labels[labelNodeDir]; dir != "" {
		job.Labels[labelNodeDir] = dir
	}
}

// keepReplication gives job the settings with which from guards its data.
func keepReplication(job *api.Job, from api.Job) {
	job.Copies, job.CopyEvery, job.MaxPause = from.Copies, from.CopyEvery, from.MaxPause
	job.FailoverAfter, job.OnPartition = from.FailoverAfter, from.OnPartition
}

// withoutStorageOf returns job with the storage of the version good wherever it still has what a failed release gave it. What a user
// has changed since stays.
func withoutStorageOf(failed api.ReleasedService, job, good api.Job) api.Job {
	changed := func(field string) bool { return failed.Added || slices.Contains(failed.Changed, field) }
	if changed("constraints") && slices.Equal(job.Constraints, failed.Spec.Constraints) {
		job.Constraints = good.Constraints
	}
	if !changed("volumes") && !changed("scratch") {
		return job
	}

	var mounts []api.Volume
	for _, path := range mountPaths(job, good) {
		has, was := mountAt(job, path), mountAt(good, path)
		isCode := (has.OfImage() || has.Target == "") && (was.OfImage() || was.Target == "")
		if !isCode && reflect.DeepEqual(has, mountAt(*failed.Spec, path)) {
			has = was
		}
		if has.Target != "" {
			mounts = append(mounts, has)
		}
	}

	back := withMounts(job, mounts, good, job)
	if !reflect.DeepEqual(back.Volumes, job.Volumes) {
		setNodeDir(&back, good)
		keepReplication(&back, good)
	}
	return back
}

// withMounts returns job with these mounts, each of which one of the versions has. The first version that has a mount says whether it
// is scratch.
func withMounts(job api.Job, mounts []api.Volume, versions ...api.Job) api.Job {
	job.Volumes, job.Scratch = mounts, nil
	staysScratch := func(v api.Volume) bool {
		i := slices.IndexFunc(versions, func(j api.Job) bool { return sameSource(v, mountAt(j, v.Target)) })
		return v.ReadOnly && !v.Named() || isScratch(versions[i], v)
	}

	for _, version := range slices.Backward(versions) {
		lacks := func(v api.Volume) bool { return !reflect.DeepEqual(v, mountAt(version, v.Target)) }
		if len(mounts) == len(version.Volumes) && !slices.ContainsFunc(mounts, lacks) {
			job.Volumes = version.Volumes // another order would replace the tasks
		}

		for _, dir := range version.Scratch {
			below := slices.DeleteFunc(slices.Clone(mounts), func(v api.Volume) bool { return !isBelow(v.Target, dir) })
			coversData := slices.ContainsFunc(below, func(v api.Volume) bool { return !staysScratch(v) })
			if len(below) > 0 && !coversData && !slices.Contains(job.Scratch, dir) {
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

// noteStorage says where the storage of s differs after the rollback from that of the target release, or of its stored job now.
func (rp *rollbackPlanner) noteStorage(s *rollbackService, now api.Job) {
	job := s.result()
	for _, path := range mountPaths(job, s.target, now) {
		gets, target, has := mountAt(job, path), mountAt(s.target, path), mountAt(now, path)
		asTarget := sameSource(gets, target) && gets.ReadOnly == target.ReadOnly
		switch {
		case isWritable(has) && !sameSource(gets, has):
			rp.report.Warnf("%s no longer mounts %s at %s, because only an unsuccessful release added that mount; the data is kept",
				s.name, pathOf(has), path)
		case isWritable(gets) && mountAt(s.current, path).Target == "":
			rp.report.Notef("%s mounts %s at %s again; a later release had removed that mount", s.name, pathOf(gets), path)
		case gets.Target == "" && isWritable(target) && !s.stays:
			rp.report.Notef("%s does not mount %s at %s again, because a rollback does not change its data", s.name, pathOf(target), path)
		case gets.Target != "" && !asTarget && (isWritable(gets) || !s.stays):
			rp.report.Notef("%s keeps %s at %s, because a rollback does not change its data", s.name, pathOf(gets), path)
		}
	}

	if !s.stays && !slices.Equal(job.Constraints, s.target.Constraints) {
		rp.report.Notef("%s keeps its constraints, because a rollback does not move its data", s.name)
	}
}

// warnOfLeftVolumes warns of the anonymous volumes that s had before it was removed.
func (rp *rollbackPlanner) warnOfLeftVolumes(s *rollbackService) {
	for _, v := range s.left {
		rp.report.Warnf("%s starts with a new volume at %s. Its previous data is in volume %s on %s",
			s.name, v.Path, v.Name, v.NodeName)
	}
}

// mountAt returns the mount of job at that path in the task, or the zero value.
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

// isWritable reports whether tasks can keep files in v, also as scratch. That is not so for a socket, a device or the zero value.
func isWritable(v api.Volume) bool {
	return v.Target != "" && api.Job{Volumes: []api.Volume{v}}.Writes()
}

// isWrittenBy reports whether one of the jobs writes data that the mount v shows, directly or as a copy.
func isWrittenBy(v api.Volume, jobs []api.Job) bool {
	v.ReadOnly = false
	if v.OfCopy() {
		v.Type = "volume"
	}
	return slices.ContainsFunc(jobs, func(j api.Job) bool { return j.BothWrite(api.Job{Volumes: []api.Volume{v}}) != "" })
}

func isHostPath(v api.Volume) bool { return len(hostPaths(api.Job{Volumes: []api.Volume{v}})) > 0 }

func isScratch(job api.Job, v api.Volume) bool {
	return slices.ContainsFunc(job.Scratch, func(dir string) bool { return isBelow(v.Target, dir) })
}

func sameSource(a, b api.Volume) bool { return a.Type == b.Type && a.Source == b.Source }

// isBelow reports whether path is dir, or is inside it.
func isBelow(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }
