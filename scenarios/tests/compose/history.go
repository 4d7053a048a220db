package compose

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	enginemount "github.com/docker/docker/api/types/mount"
)

// A place is where Docker has stored a line. Only the places that matter for the allowed differences are told apart.
type place struct {
	kind placeKind
	id   string // the ID of the container, the name of the volume, or the file's path in the project
}

type placeKind int

const (
	elsewhere   placeKind = iota // a named volume or a mounted directory
	inContainer                  // the container's own file system, or a tmpfs
	inAnonymous                  // an anonymous volume, or a VOLUME of the image
	inHostFile                   // a writable file that is mounted on its own
)

// anonymousName matches the names that Docker gives to anonymous volumes.
var anonymousName = regexp.MustCompile(`^[0-9a-f]{64}$`)

// placeOf returns where a container of Docker Compose stores a file.
func (i instance) placeOf(file string) place {
	var innermost container.MountPoint
	for _, m := range i.Mounts {
		if strings.HasPrefix(file+"/", m.Destination+"/") && len(m.Destination) > len(innermost.Destination) {
			innermost = m
		}
	}

	switch {
	case innermost.Destination == "" || innermost.Type == enginemount.TypeTmpfs:
		return place{inContainer, i.ID}
	case anonymousName.MatchString(innermost.Name):
		return place{inAnonymous, innermost.Name}
	}
	return place{}
}

// A history is what the earlier steps of a seed have shown. Except for containers and settled, it only describes Docker's side.
type history struct {
	previous   observation
	places     map[string][]place  // by line; cp can put one line into several containers
	shipped    map[string]bool     // the writable files that have had text while no service mounted them
	declared   map[string]bool     // the volumes that a Compose file or a command has named
	anonymous  map[string]bool     // the anonymous volumes that the project's containers have had
	containers map[string]bool     // the IDs of all containers so far
	settled    map[difference]bool // lines that orch has lost, and reported differences: later steps would only repeat them
}

func newHistory(p project) *history {
	h := &history{
		places: map[string][]place{}, shipped: map[string]bool{}, anonymous: map[string]bool{}, settled: map[difference]bool{},
		declared: map[string]bool{}, containers: map[string]bool{},
	}
	for _, file := range p.sources(configFile) {
		h.shipped[file] = true
	}
	return h
}

// learn records the volumes of a step, and where Docker has stored each line.
func (h *history) learn(st step, docker observation) {
	for _, key := range st.project.sources(named, external) {
		h.declared[st.project.volumeName(key)] = true
	}
	if st.volume != "" {
		h.declared[st.volume] = true
	}
	for _, i := range docker.instances {
		for _, m := range i.Mounts {
			if anonymousName.MatchString(m.Name) {
				h.anonymous[m.Name] = true
			}
		}
	}

	// After a complete down -v, no earlier line may come back as data that orch has kept.
	if deletedEverything(st, docker) {
		for line, places := range h.places {
			h.places[line] = slices.DeleteFunc(places, func(at place) bool { return at.kind != inHostFile })
		}
	}

	running := docker.running()
	files := st.project.sources(configFile, stateFile)
	for f := range docker.seen {
		var at place
		if i, ok := running[f.viewer]; ok {
			at = i.placeOf(f.file)
		} else if slices.Contains(files, f.file) {
			at = place{inHostFile, f.file}
		}
		if at.kind != elsewhere && !slices.Contains(h.places[f.line], at) {
			h.places[f.line] = append(h.places[f.line], at)
		}
	}
}

// advance ends a step.
func (h *history) advance(st step, docker, orch observation) {
	h.previous = docker
	for _, i := range slices.Concat(docker.instances, orch.instances) {
		h.containers[i.ID] = true
	}

	for _, file := range st.project.sources(stateFile) {
		source := path.Join(st.project.dir(), file)
		isMounted := docker.servicesMount(func(m container.MountPoint) bool { return m.Source == source })
		for f := range docker.seen {
			if f.file == file && !isMounted {
				h.shipped[file] = true
			}
		}
	}
}

// deletedEverything reports whether a step was a down -v that has left no container of the project.
func deletedEverything(st step, docker observation) bool {
	return st.deletesVolumes() && st.coversAll && len(docker.instances) == 0
}

// servicesMount reports whether a running or stopped container of a service has a mount that matches. One-off commands do not count.
func (o observation) servicesMount(match func(container.MountPoint) bool) bool {
	return slices.ContainsFunc(o.instances, func(i instance) bool { return i.task.number > 0 && slices.ContainsFunc(i.Mounts, match) })
}
