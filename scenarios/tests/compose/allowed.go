package compose

import (
	"regexp"
	"slices"

	"github.com/docker/docker/api/types/container"
)

// An allowance is a way in which orch may differ from Docker Compose.
type allowance struct {
	text   string // as the manual has it
	covers func(c comparison, d difference) bool
}

// allowances is the complete list. Any other difference is a bug.
var allowances = []allowance{
	{"Moves, drains and `stop` may lose files outside volumes.", lostOutsideVolumes},
	{"A mounted text file of the project may be copied into the container. That copy is read-only.", refusedInCopy},
	{"A service whose copied files you have edited gets new containers from `restart`, and loses files outside volumes.", replacedForEdits},
	{"orch may keep data that Docker drops, such as an anonymous volume after `down` and `up`. `up -V`, `rm -v` and `down -v` delete it.", keptLonger},
	{"Old data that a move has set aside stays, even after `down -v`.", setAside},
	{"`cp` may fail on a tmpfs, where Docker silently copies nothing.", refusedTmpfs},
}

func (c comparison) allows(d difference) bool {
	return slices.ContainsFunc(allowances, func(a allowance) bool { return a.covers(c, d) })
}

// mayLoseFiles reports whether orch may have given a task a new container in this step, although Docker has kept its own.
func (c comparison) mayLoseFiles(task taskID) bool {
	_, wasRunning := c.previous.running()[task]
	return !wasRunning || c.step.kind == drain || c.step.kind == move && c.orch.result.succeeded()
}

func lostOutsideVolumes(c comparison, d difference) bool {
	viewer, isService := c.docker.running()[d.fact.viewer]
	isLost := d.kind == missingLine && viewer.placeOf(d.fact.file).kind == inContainer
	return isService && (isLost || d.kind == newContainer) && c.mayLoseFiles(viewer.task)
}

func replacedForEdits(c comparison, d difference) bool {
	isLost := d.kind == missingLine && c.docker.running()[d.fact.viewer].placeOf(d.fact.file).kind == inContainer
	return (isLost || d.kind == newContainer) && c.getsEditedFiles(d.fact.viewer)
}

// refusedInCopy covers a write to a shipped file.
func refusedInCopy(c comparison, d difference) bool {
	isCopy := func(at place) bool { return at.kind == inHostFile && c.shipped[at.id] }
	return d.kind == missingLine && slices.ContainsFunc(c.places[d.fact.line], isCopy)
}

// keptLonger covers a line in a container that Docker has replaced, or in an anonymous volume that Docker has abandoned but not deleted.
// It does not apply to a command whose purpose is to drop them.
func keptLonger(c comparison, d difference) bool {
	if c.step.startsAfresh() {
		return false
	}
	return d.kind == extraLine && slices.ContainsFunc(c.places[d.fact.line], func(at place) bool {
		switch at.kind {
		case inContainer:
			return !slices.ContainsFunc(c.docker.instances, func(i instance) bool { return i.ID == at.id })
		case inAnonymous:
			isMounted := c.docker.servicesMount(func(m container.MountPoint) bool { return m.Name == at.id })
			return !isMounted && slices.Contains(c.docker.volumes, at.id)
		}
		return false
	})
}

// setAsideName matches the name of a volume with data that was set aside: it ends in a node and a time.
var setAsideName = regexp.MustCompile(`\.\w+-\d{8}-\d{6}`)

func setAside(_ comparison, d difference) bool {
	return d.kind == extraVolume && setAsideName.MatchString(d.volume)
}

func refusedTmpfs(c comparison, d difference) bool {
	return d.kind == onlyOrchFails && c.step.path == tmpfsPath
}
