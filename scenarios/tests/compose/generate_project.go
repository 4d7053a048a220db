package compose

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// dice makes the random choices of one seed.
type dice struct{ *rand.Rand }

func (d dice) chance(percent int) bool { return d.IntN(100) < percent }

func pick[T any](d dice, items ...T) T { return items[d.IntN(len(items))] }

// generateProject returns a project of two or three long-running services, and sometimes a one-time service.
func generateProject(d dice, seed uint64) project {
	p := project{name: fmt.Sprintf("seed%d", seed)}
	p.services = append(p.services, generateService(d, "db"))
	if d.chance(60) {
		p.services = append(p.services, generateService(d, "web"))
	}
	if len(p.services) == 1 || d.chance(50) {
		p.services = append(p.services, generateHelper(d, pick(d, p.services...)))
	}
	p.limitSources()
	if d.chance(30) {
		p.addOneTime(d)
	}

	// Host paths tie services to one node, so many projects have none and can move.
	if d.chance(55) {
		p.nodeDir = d.chance(30)
		p.addSharedBinds(d)
		p.addFileBinds(d)
	}
	return p
}

// limitSources leaves one replica to each service that another one has in volumes_from. Of several, Docker Compose takes any.
func (p *project) limitSources() {
	for i, s := range p.services {
		if p.hasService(func(other service) bool { return other.volumesFrom == s.name }) {
			p.services[i].replicas = 1
		}
	}
}

func generateService(d dice, name string) service {
	s := service{name: name, image: pick(d, plainImage, stateImage, nestedImage), replicas: 1, release: 1}
	if d.chance(20) {
		s.replicas = 2
	}

	sometimes := func(percent int, m mount) {
		if d.chance(percent) {
			s.mounts = append(s.mounts, m)
		}
	}
	if s.image == nestedImage {
		sometimes(80, mount{kind: named, source: "data", target: dataPath})
	} else {
		sometimes(30, mount{kind: named, source: "data", target: dataPath})
	}
	if s.image == stateImage {
		sometimes(40, mount{kind: anonymous, target: statePath})
	}
	sometimes(20, mount{kind: named, source: name + "-a", target: filesPath})
	sometimes(15, mount{kind: external, source: "outside", target: "/w/outside"})
	sometimes(45, mount{kind: anonymous, target: cachePath})
	sometimes(25, mount{kind: tmpfs, target: tmpfsPath})
	return s
}

const helperName = "backup"

// generateHelper returns a service that works on the data of owner, as a backup does.
func generateHelper(d dice, owner service) service {
	s := service{name: helperName, image: plainImage, inProfile: d.chance(70), replicas: 1, release: 1}

	_, hasData := owner.mountAt(dataPath)
	if hasData && d.chance(30) {
		s.mounts = []mount{{kind: named, source: "data", target: "/w/source", readOnly: d.chance(50)}}
		return s
	}

	s.volumesFrom = owner.name
	if d.chance(30) {
		s.image = owner.image
	}
	return s
}

// addOneTime adds a service that writes to a volume of db and exits. Sometimes db waits for it.
func (p *project) addOneTime(d dice) {
	data := mount{kind: named, source: "data", target: dataPath}
	db := &p.services[0]
	if _, ok := db.mountAt(dataPath); !ok {
		db.mounts = append(db.mounts, data)
	}
	if d.chance(60) {
		db.waitsFor = "import"
	}

	oneTime := service{name: "import", image: plainImage, mounts: []mount{data}, oneTime: true, replicas: 1, release: 1}
	p.services = append(p.services, oneTime)
}

// addSharedBinds lets one service write a directory, and the others mount that directory or a part of it.
func (p *project) addSharedBinds(d dice) {
	if d.chance(25) {
		return
	}

	// orch ships a directory that only a disabled service writes, unless the project has a node directory.
	writer := pick(d, p.where(func(s service) bool { return !s.oneTime && (!s.inProfile || p.nodeDir) })...)
	whole := mount{kind: sharedBind, source: sharedDir, target: "/w/shared"}
	views := []mount{{kind: sharedBind, source: sharedDir, target: "/w/view", readOnly: true}}
	if !writer.inProfile {
		views = append(views,
			mount{kind: sharedBind, source: sharedDir + "/log", target: "/w/view.log", readOnly: true},
			mount{kind: sharedBind, source: sharedDir + "/sub", target: "/w/view", readOnly: d.chance(50)})
	}

	for i := range p.services {
		s := &p.services[i]
		switch {
		case s.name == writer.name && d.chance(40):
			s.mounts = append(s.mounts, whole, mount{kind: anonymous, target: whole.target + "/modules"})
		case s.name == writer.name:
			s.mounts = append(s.mounts, whole)
		case !s.oneTime && d.chance(80):
			s.mounts = append(s.mounts, pick(d, views...))
		}
	}
}

// addFileBinds gives services single files, and a directory that they only read.
func (p *project) addFileBinds(d dice) {
	for i := range p.services {
		s := &p.services[i]
		if s.oneTime {
			continue
		}

		config := mount{kind: configFile, source: configOf(s.name), target: "/w/app.conf"}
		choices := []mount{
			{kind: readOnlyBind, source: siteDir, target: "/w/site", readOnly: true},
			{kind: readOnlyBind, source: config.source, target: config.target, readOnly: true},
		}

		// A writable file has one user. If a second one changed the original, each deploy would ship a new copy to the first.
		if !p.hasService(func(other service) bool { return other.volumesFrom == s.name }) {
			state := mount{kind: stateFile, source: stateOf(s.name), target: "/w/app.state"}
			choices = append(choices, config, state, state)
		}
		if d.chance(70) {
			s.mounts = append(s.mounts, pick(d, choices...))
		}
	}
}

// change makes one random change to the services that up will start. It returns the other files that the user has edited for it.
func (p *project) change(d dice, withProfile bool) (files map[string]string) {
	name := pick(d, p.where(func(s service) bool { return withProfile || !s.inProfile })...).name
	s := &p.services[slices.IndexFunc(p.services, func(s service) bool { return s.name == name })]

	// When Docker Compose recreates a container with volumes_from, what it had at a VOLUME of its own image hides the new mounts.
	hidesChange := func(other service) bool { return other.volumesFrom == name && other.image != plainImage }
	mayRemount := !s.oneTime && s.volumesFrom == "" && !p.hasService(hidesChange)

	switch roll := d.IntN(100); {
	case roll < 30 && mayRemount:
		s.changeMount(d)
	case roll < 40 && mayRemount:
		others := slices.DeleteFunc([]string{plainImage, stateImage, nestedImage}, func(image string) bool { return image == s.image })
		s.image = pick(d, others...)
	case roll < 50 && mayRemount:
		s.replicas = 3 - s.replicas
		p.limitSources()
	case roll < 75:
		s.release++
	default:
		// Only a new release makes Docker Compose replace the containers, as orch does to ship the edited directory.
		for i := range p.services {
			p.services[i].release++
		}
		return map[string]string{siteDir + "/log": fmt.Sprintf("edited for release %d\n", s.release)}
	}
	return nil
}

// changeMount adds, removes or replaces a volume.
func (s *service) changeMount(d dice) {
	target := pick(d, cachePath, filesPath, statePath)
	old, mounted := s.mountAt(target)
	s.mounts = slices.DeleteFunc(s.mounts, func(m mount) bool { return m.target == target })
	add := func(kind mountKind, source string) {
		s.mounts = append(s.mounts, mount{kind: kind, source: source, target: target})
	}

	switch {
	case target == filesPath && mounted:
		add(named, old.source+"a") // always a new volume, since an earlier one may have stayed on another node
	case target == filesPath:
		add(named, s.name+"-a")
	case target == statePath && (old.source != "" || d.chance(40)):
		// A named volume is never removed from this path: Docker Compose would keep mounting it if the image has a VOLUME there.
		add(named, s.name+"-state")
		s.release++
	case !mounted:
		add(anonymous, "")
	}
}
