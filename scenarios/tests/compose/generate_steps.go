package compose

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

type stepKind string

const (
	up           stepKind = "up"
	upChanged    stepKind = "up with a change"
	restart      stepKind = "restart"
	stop         stepKind = "stop"
	start        stepKind = "start"
	run          stepKind = "run"
	runDetached  stepKind = "run -d"
	copyIn       stepKind = "cp into a service"
	copyOut      stepKind = "cp out of a service"
	down         stepKind = "down"
	downVolumes  stepKind = "down -v"
	downByName   stepKind = "down -v without the file"
	createVolume stepKind = "volume create"
	move         stepKind = "move"
	drain        stepKind = "drain"

	// Only [habitSteps] has these.
	recreate       stepKind = "up --force-recreate"
	renewVolumes   stepKind = "up --renew-anon-volumes"
	removeVolumes  stepKind = "rm -v"
	upAfterRemoval stepKind = "up after rm -v"
)

// A step is one command, with the edits that the user makes before it.
type step struct {
	kind    stepKind
	number  int
	args    string            // the arguments of docker or orch; "" for a move or drain, whose node is only known at run time
	project project           // the Compose file at this step
	files   map[string]string // other files to write first, by their paths in the project's directory

	task      taskID // the task that the step is about; drain and volume create take its node
	volume    string // the volume outside the Compose file that the command names
	path      string // the directory in the container that cp uses
	coversAll bool   // the command applies to the services of all profiles
}

func (s step) deletesVolumes() bool { return s.kind == downVolumes || s.kind == downByName }

// oneOffName is the name of the container or job that run -d creates.
func (s step) oneOffName() string {
	return fmt.Sprintf("%s-%s-run-%d", s.project.name, s.task.service, s.number)
}

// localName is the file or directory beside the Compose file that cp reads or creates.
func (s step) localName() string { return fmt.Sprintf("cp-%d", s.number) }

// DefaultSeeds are the seeds that make test-random plays. Together they have every kind of step and of mount.
var DefaultSeeds = []uint64{habitsSeed, 6, 7, 21}

// stepsPerSeed does not count the creation of volumes, the drain and the final down.
const stepsPerSeed = 12

// A generator draws steps. It remembers just enough to draw commands that make sense, and predicts nothing about data.
type generator struct {
	dice
	project project
	steps   []step

	deployed bool            // up has run since the last down
	hasTools bool            // the containers of the profile may exist
	running  map[string]bool // the services that are certain to run
}

// generate returns the steps of a seed.
func generate(seed uint64) []step {
	if seed == habitsSeed {
		return habitSteps()
	}

	d := dice{rand.New(rand.NewPCG(seed, 0))}
	g := &generator{dice: d, project: generateProject(d, seed), running: map[string]bool{}}
	for _, key := range g.project.sources(external) {
		g.add(step{kind: createVolume, args: "volume create " + g.project.volumeName(key)})
	}

	// Concurrent seeds wait for each other at a drain, so all have theirs near the middle.
	drained := false
	for i := range stepsPerSeed {
		g.draw(g.nextKind())
		if i >= stepsPerSeed/2-1 && !drained && len(g.running) > 0 {
			g.add(step{kind: drain, task: g.runningTask()})
			drained = true
		}
	}

	// A move of a task that is tied to a host path must be refused. It comes last, since nothing can be compared after one that is not.
	if bound := g.runningServices(g.project.isBound); len(bound) > 0 {
		g.add(step{kind: move, task: g.taskOf(bound)})
	}

	g.down(pick(d, downVolumes, downByName), true, true)
	return g.steps
}

func (g *generator) add(s step) {
	s.number = g.nextNumber()
	s.project = g.project.clone()
	g.steps = append(g.steps, s)
}

func (g *generator) nextNumber() int { return len(g.steps) + 1 }

// nextKind draws from a list in which the more useful kinds appear more often.
func (g *generator) nextKind() stepKind {
	switch {
	case len(g.steps) > 0 && g.steps[len(g.steps)-1].kind == down:
		return pick(g.dice, up, up, up, upChanged, run, downVolumes, downByName, downByName)
	case !g.deployed:
		return pick(g.dice, up, up, up, up, up, run)
	case len(g.running) == 0:
		return pick(g.dice, start, start, start, start, up, upChanged, restart, run)
	}
	return pick(g.dice, up, upChanged, upChanged, upChanged, upChanged, upChanged, restart, restart, stop, stop, run, run, run,
		runDetached, runDetached, copyIn, copyIn, copyOut, move, move, move, move, down, down, downVolumes)
}

func (g *generator) draw(kind stepKind) {
	// Before an up, run could create a shared volume on another node than an external one that a second service mounts with it.
	mixesVolumes := g.project.hasService(func(s service) bool { return s.has(external) && s.has(named) })
	if kind == run && !g.deployed && mixesVolumes {
		kind = up
	}

	switch kind {
	case up, upChanged:
		g.up(kind)
	case restart, stop, start:
		g.lifecycle(kind)
	case run, runDetached:
		g.run(kind)
	case copyIn, copyOut:
		g.copy(kind)
	case move:
		g.move()
	default:
		// A container with volumes_from that outlived its source would keep volumes that the source's next container does not get.
		borrows := g.project.hasService(func(s service) bool { return s.inProfile && s.volumesFrom != "" })
		g.down(kind, g.hasTools && borrows || g.chance(50), g.chance(60))
	}
}

// compose returns the start of a command line.
func (g *generator) compose(withProfile bool) string {
	if withProfile && g.hasProfile() {
		return "compose --profile tools "
	}
	return "compose "
}

func (g *generator) hasProfile() bool {
	return g.project.hasService(func(s service) bool { return s.inProfile })
}

func (g *generator) up(kind stepKind) {
	// A change reaches all containers at once, so that no later command finds some of them outdated.
	withProfile := g.chance(40) || kind == upChanged && g.hasTools
	s := step{kind: kind, args: g.compose(withProfile) + "up -d"}
	if kind == upChanged {
		s.files = g.project.change(g.dice, withProfile)
	}
	g.add(s)

	g.deployed = true
	g.hasTools = g.hasTools || withProfile
	for _, s := range g.project.where(func(s service) bool { return !s.oneTime && (withProfile || !s.inProfile) }) {
		g.running[s.name] = true
	}
}

// lifecycle adds restart, stop or start, for one service or for all.
func (g *generator) lifecycle(kind stepKind) {
	services := g.project.where(func(s service) bool { return !s.oneTime && !s.inProfile })
	args := g.compose(g.hasTools && g.chance(70)) + string(kind)
	if g.chance(35) {
		services = []service{pick(g.dice, services...)}
		args += " " + services[0].name
	} else if kind == stop {
		clear(g.running)
	}
	g.add(step{kind: kind, args: args})

	for _, s := range services {
		if kind == stop {
			delete(g.running, s.name)
		} else {
			g.running[s.name] = true
		}
	}
}

// run adds a one-off command that writes and reads like the containers of its service. With -v it also mounts a volume that is not in
// the Compose file.
func (g *generator) run(kind stepKind) {
	candidates := g.project.where(func(s service) bool { return !s.oneTime })
	candidates = append(candidates, g.project.where(func(s service) bool { return s.inProfile })...)
	service := pick(g.dice, candidates...)
	paths := g.project.paths(service)

	var volume, volumeFlag string
	if g.chance(30) || kind == runDetached && g.chance(60) {
		volume = g.project.volumeName(fmt.Sprint("backups", g.nextNumber()))
		volumeFlag = "-v " + volume + ":/w/backups "
		paths = append(paths, "/w/backups")

		// A task cannot mount volumes of two nodes, so the volume is new each time, and is created where the service has its data.
		if owner := cmp.Or(service.volumesFrom, service.name); g.running[owner] && g.chance(70) {
			g.add(step{kind: createVolume, args: "volume create " + volume, task: taskID{owner, 1}, volume: volume})
		}
	}

	s := step{kind: kind, number: g.nextNumber(), project: g.project, task: taskID{service: service.name}, volume: volume}
	mode := "--rm"
	if kind == runDetached {
		mode = "-d --name " + s.oneOffName()
	}
	command := fmt.Sprintf("visit %s %s", markOf(s.number, s.task), strings.Join(paths, " "))
	s.args = fmt.Sprintf("compose run -T %s %s%s %s", mode, volumeFlag, service.name, command)
	g.add(s)
}

// copy adds cp of a file into a directory of a service, or of such a directory out of it.
func (g *generator) copy(kind stepKind) {
	s := step{kind: kind, number: g.nextNumber(), task: g.runningTask()}
	service := g.project.service(s.task.service)
	isFile := func(path string) bool { return strings.Contains(path, ".") }
	s.path = pick(g.dice, slices.DeleteFunc(g.project.paths(service), isFile)...)
	if service.has(tmpfs) && g.chance(30) {
		s.path = tmpfsPath
	}

	if kind == copyIn {
		s.files = map[string]string{s.localName(): fmt.Sprintf("copied in step %d\n", s.number)}
		s.args = fmt.Sprintf("compose cp %s %s:%s", s.localName(), service.name, s.path)
	} else {
		s.args = fmt.Sprintf("compose cp --index %d %s:%s %s", s.task.number, service.name, s.path, s.localName())
	}
	g.add(s)
}

func (g *generator) down(kind stepKind, withProfile, removeOrphans bool) {
	s := step{kind: kind, args: g.compose(withProfile) + "down", coversAll: withProfile || !g.hasProfile()}
	if kind == downByName {
		s.args = "compose -p " + g.project.name + " down"
		s.coversAll = true
	}
	if kind != down {
		s.args += " -v"
	}
	if removeOrphans {
		s.args += " --remove-orphans"
	}
	g.add(s)

	g.deployed = false
	g.hasTools = g.hasTools && !s.coversAll
	clear(g.running)
}

// move adds a move of a task that is not tied to a host path. Without such a task, it adds a change.
func (g *generator) move() {
	free := g.runningServices(func(s service) bool { return !g.project.isBound(s) })
	if len(free) == 0 {
		g.up(upChanged)
		return
	}
	g.add(step{kind: move, task: g.taskOf(free)})
}

func (g *generator) runningServices(match func(service) bool) []service {
	return g.project.where(func(s service) bool { return g.running[s.name] && match(s) })
}

func (g *generator) runningTask() taskID {
	return g.taskOf(g.runningServices(func(service) bool { return true }))
}

// taskOf returns a random task of one of these services.
func (g *generator) taskOf(services []service) taskID {
	s := pick(g.dice, services...)
	return taskID{service: s.name, number: 1 + g.IntN(s.replicas)}
}
