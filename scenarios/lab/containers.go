package lab

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/client"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
)

// The labels by which a lab finds its containers. The lock file is in the data directory of the
// node that started the container, so its path identifies both the lab and the node.
const (
	labelTask  = "orch.task"
	labelEpoch = "orch.epoch"
	labelNode  = "orch.node"
	labelLock  = "orch.lock"
)

// lateContainers is how long no new container may appear before a lab's containers count as removed: an engine still executes the
// requests of a killed agent.
const lateContainers = 500 * time.Millisecond

// Container is a container of a task, as the engine has it.
type Container struct {
	ID    string
	Node  api.NodeID // the node that started it
	Task  string     // "web.3"
	Epoch uint64
	State string // the engine's word, such as "running"

	Engine *client.Client // client of the Docker engine that has the container

	lock string
}

// Runs reports whether the container has processes, including paused ones.
func (c Container) Runs() bool {
	return c.State == container.StateRunning || c.State == container.StatePaused || c.State == container.StateRestarting
}

// OpenEngine returns a client of the docker engine at DOCKER_HOST or the default socket, which
// the agents of a lab use too. It does not connect yet.
func OpenEngine() (*client.Client, error) {
	return client.NewClientWithOpts(client.WithTLSClientConfigFromEnv(), client.WithHostFromEnv(), client.WithAPIVersionNegotiation())
}

// Engine returns the client of the machine's own Docker engine, or nil if the lab's driver is not docker.
func (l *Lab) Engine() *client.Client {
	if len(l.engines) == 0 {
		return nil
	}
	return l.engines[0]
}

// openEngines opens a client of the machine's own engine, and one of the engine at each of
// hosts, which are as in DOCKER_HOST.
func openEngines(hosts map[string]string) ([]*client.Client, error) {
	own, err := OpenEngine()
	if err != nil {
		return nil, err
	}
	engines := []*client.Client{own}
	for _, host := range slices.Compact(slices.Sorted(maps.Values(hosts))) {
		other, err := client.NewClientWithOpts(client.WithHost(host), client.WithAPIVersionNegotiation())
		if err != nil {
			return nil, errors.Join(err, closeEngines(engines))
		}
		engines = append(engines, other)
	}
	return engines, nil
}

func closeEngines(engines []*client.Client) error {
	var errs []error
	for _, e := range engines {
		errs = append(errs, e.Close())
	}
	return errors.Join(errs...)
}

// Containers returns all containers of the lab, including exited ones.
func (l *Lab) Containers(ctx context.Context) ([]Container, error) {
	return containersIn(ctx, l.engines, l.dir)
}

// containersIn returns the containers of nodes whose data directory is below dir.
func containersIn(ctx context.Context, engines []*client.Client, dir string) ([]Container, error) {
	with := filters.NewArgs(filters.Arg("label", labelLock))
	var found []Container
	for _, engine := range engines {
		list, err := engine.ContainerList(ctx, container.ListOptions{All: true, Filters: with})
		if err != nil {
			return nil, fmt.Errorf("list containers: %w", err)
		}
		for _, s := range list {
			if !below(s.Labels[labelLock], dir) {
				continue
			}
			epoch, _ := strconv.ParseUint(s.Labels[labelEpoch], 10, 64) // on an error it is 0, which no epoch is
			found = append(found, Container{
				ID: s.ID, Node: api.NodeID(s.Labels[labelNode]), Task: s.Labels[labelTask], Epoch: epoch,
				State: s.State, lock: s.Labels[labelLock], Engine: engine,
			})
		}
	}
	return found, nil
}

// killContainers kills the running containers of nodes below dir, and returns when none runs.
// It removes those that were created and not started, since the engine may be starting them.
func killContainers(ctx context.Context, engines []*client.Client, dir string) error {
	quiet := 0
	for {
		list, err := containersIn(ctx, engines, dir)
		if err != nil {
			return err
		}
		quiet++
		var g errgroup.Group
		for _, c := range list {
			switch {
			case c.Runs():
				quiet = 0
				g.Go(func() error { return c.Engine.ContainerKill(ctx, c.ID, "SIGKILL") })
			case c.State == container.StateCreated:
				quiet = 0
				g.Go(func() error { return removeContainer(ctx, c.Engine, c.ID) })
			}
		}
		if err := g.Wait(); err != nil && !cerrdefs.IsNotFound(err) && !cerrdefs.IsConflict(err) {
			return fmt.Errorf("kill containers: %w", err)
		}
		if quiet == 2 {
			return nil
		}
		if err := Pause(ctx, 5*pollEvery); err != nil {
			return fmt.Errorf("kill containers: %w", err)
		}
	}
}

// sweepContainers removes all containers of nodes below dir until no more appear, and returns
// how many there were.
func sweepContainers(ctx context.Context, engines []*client.Client, dir string) (int, error) {
	seen := map[string]bool{}
	last := time.Now()
	for {
		list, err := containersIn(ctx, engines, dir)
		if err != nil {
			return len(seen), err
		}
		if len(list) > 0 {
			last = time.Now()
		} else if time.Since(last) >= lateContainers {
			return len(seen), nil
		}
		var g errgroup.Group
		g.SetLimit(8)
		for _, c := range list {
			seen[c.ID] = true
			g.Go(func() error { return removeContainer(ctx, c.Engine, c.ID) })
		}
		if err := g.Wait(); err != nil {
			return len(seen), fmt.Errorf("remove containers: %w", err)
		}
		if err := Pause(ctx, 5*pollEvery); err != nil {
			return len(seen), errors.Join(err, fmt.Errorf("%d containers are left", len(list)))
		}
	}
}

// removeContainer removes a container, running or not. It is no error if the container is
// gone or is being removed already.
func removeContainer(ctx context.Context, engine *client.Client, id string) error {
	err := engine.ContainerRemove(ctx, id, container.RemoveOptions{RemoveVolumes: true, Force: true})
	if cerrdefs.IsNotFound(err) || cerrdefs.IsConflict(err) {
		return nil
	}
	return err
}
