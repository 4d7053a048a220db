package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/volume"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A taskID names one replica of a service, counted from 1. Number 0 is a one-off command of the service.
type taskID struct {
	service string
	number  int
}

// host is the viewer of the files in the project's directory.
var host = taskID{service: "the host"}

// String returns the name of the task in marks and reports.
func (id taskID) String() string {
	switch {
	case id == host:
		return id.service
	case id.number == 0:
		return id.service + "-run"
	}
	return fmt.Sprintf("%s-%d", id.service, id.number)
}

// markOf returns the start of the lines that a task writes in a step.
func markOf(stepNumber int, writer taskID) string { return fmt.Sprintf("%s@%d", writer, stepNumber) }

// An instance is a container of the project.
type instance struct {
	container.Summary
	task    taskID
	machine Machine
}

func (i instance) isRunning() bool { return i.State == container.StateRunning }

// A fact says that a viewer finds a line in a file.
type fact struct {
	viewer     taskID
	file, line string
}

type facts map[fact]bool

// add adds the output of visitScript. Repeated lines are numbered, so that it shows how often a one-time service has run.
func (all facts) add(viewer taskID, output string) {
	counts := map[string]int{}
	for text := range strings.Lines(output) {
		file, line, ok := strings.Cut(strings.TrimSpace(text), ":")
		if !ok || !strings.HasPrefix(file, "/") && !strings.HasPrefix(file, "./") {
			continue // a message of docker or orch
		}

		counts[text]++
		if counts[text] > 1 {
			line += fmt.Sprintf(" (time %d)", counts[text])
		}
		all[fact{viewer, file, line}] = true
	}
}

// An observation is the state of a project on one side after a step.
type observation struct {
	result    result
	instances []instance // also those that have exited
	volumes   []string   // of all projects, on any machine
	seen      facts      // by the running containers, a one-off command and the host
	copied    facts      // what cp has copied out of a container
}

// running returns the running containers of the services.
func (o observation) running() map[taskID]instance {
	running := map[taskID]instance{}
	for _, i := range o.instances {
		if i.isRunning() {
			running[i.task] = i
		}
	}
	return running
}

// runningTasks returns the tasks of all running containers in a fixed order. A task appears twice while it is being replaced.
func (o observation) runningTasks() []taskID {
	var tasks []taskID
	for _, i := range o.instances {
		if i.isRunning() {
			tasks = append(tasks, i.task)
		}
	}
	slices.SortFunc(tasks, func(a, b taskID) int { return cmp.Or(cmp.Compare(a.service, b.service), a.number-b.number) })
	return tasks
}

// settleTime is how long containers may take to start or exit after a command has returned, and nodes to delete volumes.
const settleTime = 20 * time.Second

// observe waits until settled accepts the containers and volumes, or until settleTime has passed. Then each running container writes
// and reads its files. They do so one after the other, so that the result does not depend on timing.
func (s side) observe(ctx context.Context, st step, r result, settled func(observation) bool) (observation, error) {
	o := observation{result: r, seen: facts{}, copied: facts{}}
	p := st.project

	for deadline := time.Now().Add(settleTime); ; {
		var instancesErr, volumesErr error
		o.instances, instancesErr = s.instances(ctx, p)
		o.volumes, volumesErr = s.volumes(ctx)
		if err := errors.Join(instancesErr, volumesErr); err != nil {
			return o, err
		}
		if settled(o) || time.Now().After(deadline) || !timing.Sleep(ctx, 500*time.Millisecond) {
			break
		}
	}

	running := o.running()
	for _, task := range o.runningTasks() {
		command := append([]string{"visit", markOf(st.number, task)}, p.paths(p.service(task.service))...)
		output, err := running[task].machine.exec(ctx, running[task].ID, command...)
		if err != nil {
			return o, fmt.Errorf("look into %s of %s: %w", task, s.program, err)
		}
		o.seen.add(task, output)
	}
	if st.kind == run || st.kind == runDetached {
		o.seen.add(st.task, r.output)
	}

	return o, s.readHostFiles(st, o)
}

// readHostFiles adds to o the files of the user's machine that containers or cp may have written.
func (s side) readHostFiles(st step, o observation) error {
	p := st.project
	for _, source := range append(p.sources(configFile, stateFile), sharedDir) {
		output, err := s.machines[0].readFiles(path.Join(s.mountedDir(p), source), source)
		if err != nil {
			return err
		}
		o.seen.add(host, output)
	}

	if st.kind != copyOut {
		return nil
	}
	output, err := s.client.readFiles(path.Join(p.dir(), st.localName()), st.path)
	o.copied.add(st.task, output)
	return err
}

// instances lists the project's containers on all machines. orch gives its containers the labels of Compose, with a suffix after the
// name of the project.
func (s side) instances(ctx context.Context, p project) ([]instance, error) {
	label := "com.docker.compose.project=" + p.name
	if s.isOrch() {
		label += "-orch"
	}

	var instances []instance
	for _, m := range s.machines {
		list, err := m.Engine.ContainerList(ctx, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("label", label))})
		if err != nil {
			return nil, fmt.Errorf("list the containers of %s: %w", m.Name, err)
		}
		for _, c := range list {
			instances = append(instances, instance{Summary: c, task: taskOf(c.Labels), machine: m})
		}
	}
	return instances, nil
}

// awaitUnused waits until no container mounts the volume. orch removes the exited containers shortly after down has returned.
func (m Machine) awaitUnused(ctx context.Context, name string) error {
	deadline := time.Now().Add(settleTime)
	for {
		users, err := m.Engine.ContainerList(ctx, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("volume", name))})
		if err != nil || len(users) == 0 {
			return err
		}
		if time.Now().After(deadline) || !timing.Sleep(ctx, 100*time.Millisecond) {
			return fmt.Errorf("got %d containers with the volume %s on %s, want none", len(users), name, m.Name)
		}
	}
}

// taskOf returns the task of a container. Docker marks a one-off command with a label, and orch with a suffix after the service.
func taskOf(labels map[string]string) taskID {
	service, _, hasSuffix := strings.Cut(labels["com.docker.compose.service"], "-run-")
	if hasSuffix || labels["com.docker.compose.oneoff"] == "True" {
		return taskID{service: service}
	}
	number, _ := strconv.Atoi(labels["com.docker.compose.container-number"]) // without the label, the task shows up as a difference
	return taskID{service, number}
}

// volumes returns the sorted names of the volumes that exist on any machine.
func (s side) volumes(ctx context.Context) ([]string, error) {
	names := map[string]bool{}
	for _, m := range s.machines {
		list, err := m.Engine.VolumeList(ctx, volume.ListOptions{})
		if err != nil {
			return nil, fmt.Errorf("list the volumes of %s: %w", m.Name, err)
		}
		for _, v := range list.Volumes {
			names[v.Name] = true
		}
	}
	return slices.Sorted(maps.Keys(names)), nil
}
