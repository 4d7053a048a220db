package docker

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/mount"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

var _ runtime.ComposeDriver = (*Driver)(nil)

// Labels that docker compose gives its containers.
const (
	composeProject = "com.docker.compose.project"
	composeService = "com.docker.compose.service"
	composeDir     = "com.docker.compose.project.working_dir"
	composeNumber  = "com.docker.compose.container-number"
	composeOneOff  = "com.docker.compose.oneoff"
)

// composeTime is how long the engine may take to list the containers of docker compose. It is short because a user waits for the answer.
const composeTime = 3 * time.Second

// ComposeContainers lists the containers of docker compose that run, or that the engine would start again
// when it restarts, by name.
func (d *Driver) ComposeContainers(ctx context.Context) ([]api.ComposeContainer, error) {
	var out []api.ComposeContainer
	err := d.engine.Do(ctx, composeTime, func(ctx context.Context, conn *engine.Conn) error {
		all, err := conn.ContainerList(ctx,
			container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("label", composeProject))})
		if err != nil {
			return err
		}
		for _, s := range all {
			running := stateOf(s.State) == runtime.Running
			if s.Labels[labelCluster] == "" && (running || s.State == container.StateExited && startsAgain(ctx, conn, s.ID)) {
				out = append(out, composeContainer(s, running))
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list docker compose containers: %w", err)
	}
	slices.SortFunc(out, func(a, b api.ComposeContainer) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// startsAgain reports whether the engine starts an exited container when the engine restarts. One with the
// policy unless-stopped would run already if nobody had stopped it. If the engine does not tell the policy in
// time, startsAgain returns true.
func startsAgain(ctx context.Context, conn *engine.Conn, id string) bool {
	in, err := conn.ContainerInspect(ctx, id)
	if err != nil || in.ContainerJSONBase == nil || in.HostConfig == nil || in.State == nil {
		return !cerrdefs.IsNotFound(err)
	}
	return restartsWithEngine(in)
}

// restartsWithEngine is [startsAgain] for a container that has been inspected.
func restartsWithEngine(in container.InspectResponse) bool {
	policy := in.HostConfig.RestartPolicy
	return policy.IsAlways() || policy.IsOnFailure() && in.State.ExitCode != 0
}

func composeContainer(s container.Summary, running bool) api.ComposeContainer {
	return api.ComposeContainer{
		Name: strings.TrimPrefix(ownName(s.Names), "/"), Project: s.Labels[composeProject], Service: s.Labels[composeService],
		Dir: s.Labels[composeDir], Image: s.Image, Running: running, Volumes: listedMounts(s),
	}
}

// listedMounts returns the volumes and bind mounts of a container. The result is never nil.
func listedMounts(s container.Summary) []api.Volume {
	mounts := []api.Volume{}
	for _, m := range s.Mounts {
		v := api.Volume{Type: string(m.Type), Source: m.Source, Target: m.Destination, ReadOnly: !m.RW}
		switch m.Type {
		case mount.TypeVolume:
			v.Source = m.Name
		case mount.TypeBind:
			v.Source = resolveLinks(path.Clean(m.Source))
		default:
			continue
		}
		mounts = append(mounts, v)
	}
	return mounts
}

// composeLabels returns the labels of docker compose for a task of a project, so that other tools that ask the engine show the project's
// containers together. The project name gets the suffix "-orch", since docker compose down removes everything with its own project's
// label.
func composeLabels(spec runtime.Spec) map[string]string {
	if spec.Project == "" {
		return nil
	}
	return map[string]string{
		composeProject: spec.Project + "-orch", composeService: strings.TrimPrefix(spec.Labels.Job, spec.Project+"-"),
		composeNumber: strconv.Itoa(spec.Labels.Slot + 1), composeOneOff: "False",
	}
}
