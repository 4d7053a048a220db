package compose

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// One path is one place. Its content only says whether a path can be sent as a copy, see [Project.findDistributed]. It is mounted all
// the same if a service writes there, see [writer], if the host may do so, see [part.isLive], or if the deployed job mounts it. So the
// decision does not change with what a program has written, nor with the profiles of a command.

// Deployed is what the cluster knows about the mounts and ports of a project.
type Deployed struct {
	Jobs      map[string]api.Job // the jobs of its services, by name
	Data      map[string]string  // by the path of a file on the node: the job that has kept data in it, and may be removed by now
	InNodeDir bool               // the project's directory on this machine is its node directory, although nothing names it
	OneOff    bool               // the plan is for a one-off command, and replaces no job
	Site      *Site              // nil if it is unknown; the plan then has a copy wherever [Copy.MayBeLive]

	Others   []api.Job             // the jobs outside the project, if it publishes ports
	InDocker map[string]PortPolicy // by name: its external networks that exist in Docker and restrict ports
}

// hasNodeDir reports whether the project has a node directory.
func (m *maker) hasNodeDir() bool { return m.plan.NodeDir.Node != "" || m.deployed.InNodeDir }

// A keptMount is a mount that a service gets in place of a [Copy].
type keptMount struct {
	volume  api.Volume // the named volume that stands for the directory; zero for a bind mount
	scratch bool       // tasks can write to it, but it holds no data
	byPast  bool       // only an earlier deploy makes it a mount, so the files do not show the reason
	newLive bool       // the host may change the original, and the deployed job does not mount it yet
}

// keepMounts replaces the copies in the plan that have to be mounts.
func (m *maker) keepMounts() {
	writers := m.writers()
	for i := range m.plan.Services {
		s := &m.plan.Services[i]
		p := part{m, m.Services[s.Name], s, &s.Job}

		kept := map[string]keptMount{}
		for _, c := range s.Copies {
			if k, ok := p.mountFor(c, writers); ok {
				kept[c.target] = k
			}
		}
		if len(kept) == 0 {
			continue
		}

		p.warnOfPastMounts(kept)
		p.replaceCopies(kept)
		m.plan.dropValues()
	}
}

// owner returns the service or, if that is a step of pre_start, the service to which the step belongs.
func (p part) owner() Service {
	name := cmp.Or(p.made.StepOf, p.Name)
	return p.plan.Services[slices.IndexFunc(p.plan.Services, func(s Service) bool { return s.Name == name })]
}

// storedJob returns the deployed job of [part.owner], or the zero value.
func (p part) storedJob() api.Job { return p.deployed.Jobs[p.owner().Job.Name] }

// storedMount returns the mount that the deployed job has for the original of c, also if the project's directory has moved since.
func (p part) storedMount(c Copy) (v api.Volume, found bool) {
	rel, _ := filepath.Rel(p.Project.WorkingDir, c.source) // both are absolute
	tail := "/" + strings.ReplaceAll(rel, "../", "")

	for _, v := range p.storedJob().Volumes {
		source := mountedPath(v)
		if source == c.Path || v.Target == c.target && strings.HasSuffix(source, tail) {
			return v, true
		}
	}
	return v, false
}

// mountFor returns the mount that has to replace c. Ok is false if c stays a copy.
func (p part) mountFor(c Copy, writers []writer) (k keptMount, ok bool) {
	at := p.locate(c.Path)
	w, isWritten := writerOf(writers, at, c.isDir)
	stored, isStored := p.storedMount(c)
	isLive := p.isLive(c)
	mayChange := isWritten || isLive
	switch {
	case !isStored && (!mayChange || p.staysCopy(c, w)):
		return k, false
	case !mayChange && c.ReadOnly && !stored.Named() && p.beginsToMove():
		return k, false // no task can have changed the original, and the user has asked for a service that can run elsewhere
	}

	isSamePath := isWritten && w.at.is(at)
	k.byPast = !isLive && (!isWritten || isSamePath && !c.ReadOnly)
	k.scratch = !c.ReadOnly && !p.holdsData(stored, isSamePath)

	k.volume = p.volumeFor(c, w, stored)
	switch {
	case k.volume.Named():
	case isLive && !isWritten:
		k.newLive = !isStored
		p.checkLivePin(c, isStored)
	default:
		p.checkMoves(c, w, isStored)
	}
	return k, true
}

// holdsData reports whether a writable mount in place of a copy has data. Stored is the mount of the deployed job, and may be zero.
func (p part) holdsData(stored api.Volume, hasWriter bool) bool {
	if stored.Source != "" && !stored.ReadOnly {
		return slices.Contains(p.storedJob().Data(), stored.Source)
	}
	return hasWriter
}

// staysCopy reports whether c, which the deployed job does not mount, stays a copy although it may change. If so, it warns. W is its
// writer, and may be zero.
func (p part) staysCopy(c Copy, w writer) bool {
	switch {
	case p.hasRunWith(c):
		p.warn(c.at, "%s is still copied instead of mounted, because a change would rerun this completed service; to mount it, "+
			"deploy again after running: orch rm %s", c.Name, p.job.Name)
	case w.moves && !c.isDir && w.job == p.owner().Job.Name && p.owner().Here() == "":
		p.warn(c.at, "file %s is copied instead of mounted, because its directory can move to another node; to read the live file, "+
			"use its path in the mounted directory", c.Name)
	default:
		return false
	}
	return true
}

// volumeFor returns the named volume that stands for the directory of c, or the zero value if c becomes a bind mount. W and stored may
// be zero.
func (p part) volumeFor(c Copy, w writer, stored api.Volume) api.Volume {
	switch {
	case p.job.Type == api.GlobalJob, stored.Source != "" && !stored.Named():
	case w.volume.Named() && w.at.is(p.locate(c.Path)):
		return w.volume
	case stored.Named() && p.Extensions[copiesKey] != nil:
		return api.NamedVolume(volumeOf(c.Path), c.Path)
	}
	return api.Volume{}
}

// hasRunWith reports whether the deployed job of the service has run to its end with the copy c, and is not due to run again.
func (p part) hasRunWith(c Copy) bool {
	job := p.deployed.Jobs[p.job.Name]
	isComplete := job.Status != nil && job.Status.State == api.JobComplete && job.Schedule == ""
	hasChanged := slices.ContainsFunc(p.made.Trees, func(t Tree) bool { return !slices.Contains(job.Images(), t.Image) })
	return isComplete && !hasChanged && !p.deployed.OneOff && c.IsIn(job)
}

// beginsToMove reports whether the files newly ask for copies of the service's data, and nothing else ties it to one node.
func (p part) beginsToMove() bool {
	owner := p.owner()
	return owner.NamesCopies && owner.Here() == "" && p.storedJob().Copies == 0
}

// checkMoves refuses the bind mount that replaces c if x-orch-copies lets the service move, or the directory of w, which may be zero.
func (p part) checkMoves(c Copy, w writer, isStored bool) {
	const leftBehind = "%s overlaps with %s, which moves between nodes with job %s because of " + copiesKey + ". Mount that whole directory or volume instead"
	wantsToMove := p.Extensions[copiesKey] != nil && (!isStored || p.beginsToMove())
	switch {
	case w.moves && (isStored || p.made.Here() != ""): // it works until the directory moves
		p.warn(c.at, leftBehind, c.Name, w.at.path, w.job)
	case w.moves:
		p.refuse(c.at, leftBehind, c.Name, w.at.path, w.job)
	case wantsToMove && w.job != "":
		p.refuse(c.at, "%s must be a bind mount, because job %s writes to %s. The mount pins the service to one node; use another path, or remove %s",
			c.Name, w.job, w.at.path, copiesKey)
	case wantsToMove:
		p.refuse(c.at, "cannot replace the bind mount of %s with a copy: changes made by tasks would be lost. "+
			"With %s, add :ro if tasks only read the path, or else mount its parent directory", c.Name, copiesKey)
	}
}

// warnOfPastMounts explains the mounts that only an earlier deploy accounts for, if they have an effect that the user may not expect:
// a local change does not reach the node, or nothing else keeps the service there.
func (p part) warnOfPastMounts(kept map[string]keptMount) {
	network := func(s Service) string { return cmp.Or(s.Job.NetworkOf(), s.Job.Name) }
	isTied := slices.ContainsFunc(p.plan.Services, func(s Service) bool { return network(s) == network(*p.made) && s.Here() != "" })
	for _, c := range p.made.Copies {
		k, ok := kept[c.target]
		holdsData := !c.ReadOnly && !k.scratch
		isTied = isTied || ok && (!k.byPast || holdsData)
	}
	if isTied && p.plan.NodeDir.Node == "" {
		return
	}

	for _, c := range p.made.Copies {
		if k := kept[c.target]; k.byPast && !k.volume.Named() {
			p.warn(c.at, "%s stays mounted, as in the last deploy, and is not uploaded; to upload a copy, "+
				"mount it with :ro and deploy again after running: orch rm %s", c.Name, p.owner().Job.Name)
		}
	}
}

// replaceCopies gives the service the mounts in kept, by their targets. If that ties it to this machine, it mounts the originals of its
// other copies too, as [Plan.MountLive] would, so that their order does not depend on which of them are kept.
func (p part) replaceCopies(kept map[string]keptMount) {
	mountsAll := false
	for _, k := range kept {
		mountsAll = mountsAll || !k.volume.Named() && !p.hasNodeDir() && p.job.Type != api.GlobalJob
	}

	for _, c := range slices.Clone(p.made.Copies) {
		k, ok := kept[c.target]
		switch {
		case ok:
			p.mountKept(c, k)
		case mountsAll:
			p.made.mountLive(c)
		}
	}
}

// mountKept replaces c with k.
func (p part) mountKept(c Copy, k keptMount) {
	source := p.pathOnNode(c.at, c.source)
	v := k.volume
	if !v.Named() {
		v = api.Volume{Type: "bind", Source: source}
	}
	v.Target, v.ReadOnly = c.target, c.ReadOnly
	p.made.replaceCopy(c, v, k.scratch)
	p.noteLive(c, k.newLive)

	if v.Named() {
		p.made.Adopts = append(p.made.Adopts, v)
	} else {
		p.bind(c.at, types.ServiceVolumeConfig{Source: source})
	}
}

// KeepMountOrder lists the mounts of each service in the order of its deployed job, since another order would replace the tasks. The
// order depends on which paths could have been copied, and on the release that has deployed the job.
func (p *Plan) KeepMountOrder(deployed map[string]api.Job) {
	for _, s := range p.Services {
		owner := JobName(p.Project, cmp.Or(s.StepOf, s.Name)) // the stored job of a step may be that of another step
		keepOrder(s.Job.Volumes, deployed[owner].Volumes)
	}
}

// keepOrder sorts those of volumes whose targets stored has as they are there.
func keepOrder(volumes, stored []api.Volume) {
	rank := func(v api.Volume) int {
		return slices.IndexFunc(stored, func(o api.Volume) bool { return o.Target == v.Target })
	}
	known := slices.DeleteFunc(slices.Clone(volumes), func(v api.Volume) bool { return rank(v) < 0 })
	slices.SortStableFunc(known, func(a, b api.Volume) int { return rank(a) - rank(b) })

	for i, v := range volumes {
		if rank(v) >= 0 {
			volumes[i], known = known[0], known[1:]
		}
	}
}
