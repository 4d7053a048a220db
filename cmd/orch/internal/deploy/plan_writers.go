package deploy

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/compose-spec/compose-go/v2/loader"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/check"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
)

// composeTimeout is how long all nodes together may take to list the containers that docker compose runs on them.
const composeTimeout = 6 * time.Second

// maxParallelQueries limits how many nodes are queried concurrently.
const maxParallelQueries = 8

// checkWriters prevents two programs from writing to the same data, which would corrupt a database. It fails if a new or stopped service
// shares writable data with a docker compose container, or with an orphan (a job that is no longer in the Compose files). With --prune, the
// orphan is recorded in plan.stopBefore instead. Services that are already running are never rejected.
func (dc *dataChecker) checkWriters(ctx context.Context, c console.Client) error {
	starting := dc.startingWriters()
	for i := range starting {
		starting[i].Job.Volumes = followLinks(starting[i].Job.Volumes)
	}

	if len(starting) == 0 {
		return nil
	}

	dc.plan.stopBefore = map[string][]string{}
	for _, s := range starting {
		for _, name := range dc.plan.orphans() {
			orphan := dc.plan.stored[name]
			orphan.Volumes = followLinks(orphan.Volumes)
			data := s.Job.BothWrite(orphan)

			// A stopped orphan still counts, since somebody may start it again. One that is complete has finished writing.
			if data == "" || orphan.Status != nil && orphan.Status.State == api.JobComplete || onOtherNode(s.Job, orphan) {
				continue
			}

			// Only --prune permits stopping the orphan, which has to happen before the service starts.
			if !dc.opts.Prune {
				return api.Errorf(api.Invalid,
					"%s cannot be deployed: %s would write to %s at the same time as %s, which is no longer in the Compose file",
					dc.plan.Project, s.Name, data, name).
					WithHint("to stop %s first and then remove it, use --prune; its data is kept", name)
			}
			dc.plan.stopBefore[s.Job.Name] = append(dc.plan.stopBefore[s.Job.Name], name)
		}
	}
	return dc.checkComposeWriters(ctx, c, starting)
}

// checkOtherProjects detects a project that is being deployed a second time under a different name. It looks for an active job of another
// project that writes to the same data as a starting service, and has the same service name or image repository.
//
// A match is an error if either project uses a node directory and the other job mounts host paths. Otherwise it is a warning.
func (dc *dataChecker) checkOtherProjects(ctx context.Context, c console.Client) error {
	starting := dc.startingWriters()
	if len(starting) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	all, err := c.Jobs(ctx)
	if err != nil {
		return fmt.Errorf("cannot deploy %s: %w", dc.plan.Project, err)
	}

	others := slices.DeleteFunc(slices.Clone(all), func(j api.Job) bool {
		return j.Project() == "" || j.Project() == dc.plan.Project || isStopped(j) || isOver(j)
	})
	for _, s := range starting {
		for _, other := range others {
			data := s.Job.BothWrite(other)
			sameImage := compose.Repository(other.Image) == compose.Repository(s.Job.Image)
			sameProgram := sameImage || other.Name == compose.JobName(other.Project(), s.Name)

			// Different programs may share data on purpose, as a backup does with a database.
			if data == "" || !sameProgram || onOtherNode(s.Job, other) {
				continue
			}

			text := fmt.Sprintf("%s would write to %s at the same time as %s", s.Name, data, other.Name)
			// A node directory stays the same when a project is renamed, so there the clash is unlikely to be intended.
			if !dc.plan.hasNodeDir() && other.Labels[labelNodeDir] == "" || len(hostPaths(other)) == 0 {
				dc.report.Warnf("%s (project %s)", text, other.Project())
				continue
			}

			return api.Errorf(api.Invalid, "%s cannot be deployed: %s", dc.plan.Project, text).
				WithHint("to update that project, use -p %s; to use a separate directory, set --node-directory. To rename the project, "+
					"first run: orch stop -p %[1]s", other.Project())
		}
	}
	return nil
}

// startingWriters returns the services that write data, and are new or stopped.
func (dc *dataChecker) startingWriters() []compose.Service {
	return slices.DeleteFunc(slices.Clone(dc.plan.Services), func(s compose.Service) bool {
		old := dc.plan.storedService(s)
		return !s.Job.Writes() || old.Name != "" && !isStopped(old)
	})
}

// followLinks returns a copy of volumes in which the symbolic links in host paths are resolved, so that two paths to one directory
// compare equal.
func followLinks(volumes []api.Volume) []api.Volume {
	volumes = slices.Clone(volumes)
	for i, v := range volumes {
		if to, err := filepath.EvalSymlinks(v.Source); err == nil && v.OfNode() {
			volumes[i].Source = to
		}
	}
	return volumes
}

// onOtherNode reports whether constraints tie the two jobs to different nodes, so that the same host path means different
// directories.
func onOtherNode(a, b api.Job) bool {
	nodeA := placement.NodeOf(a.Constraints)
	nodeB := placement.NodeOf(b.Constraints)
	return nodeA != "" && nodeB != "" && nodeA != nodeB
}

// checkComposeWriters fails if docker compose has a container that writes to the data of a starting service, on any node that could
// run the service. It warns of nodes that do not answer.
func (dc *dataChecker) checkComposeWriters(ctx context.Context, c console.Client, starting []compose.Service) error {
	ctx, cancel := context.WithTimeout(ctx, composeTimeout)
	defer cancel()
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot deploy %s: %w", dc.plan.Project, err)
	}

	var mu sync.Mutex // guards conflict and unreachable
	var conflict error
	var unreachable []string
	var group errgroup.Group
	group.SetLimit(maxParallelQueries)
	for _, n := range nodes {
		eligible := slices.DeleteFunc(slices.Clone(starting), func(s compose.Service) bool {
			return s.Job.Misfit(n.Traits()) != ""
		})
		if len(eligible) == 0 || !check.IsAlive(n) || !slices.Contains(n.Drivers, "docker") {
			continue
		}

		group.Go(func() error {
			containers, err := c.NodeCompose(ctx, string(n.ID))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				unreachable = append(unreachable, n.Name)
			}
			for _, container := range containers {
				conflict = cmp.Or(conflict, dc.writerConflict(eligible, container, n))
			}
			return nil
		})
	}

	_ = group.Wait() // the goroutines return no errors
	if conflict == nil && len(unreachable) > 0 {
		slices.Sort(unreachable)
		dc.report.Warnf("cannot check whether docker compose is still running this project on %s; if so, "+
			"two programs may write to the same data. To stop it, run there: docker compose down",
			strings.Join(unreachable, ", "))
	}
	return conflict
}

// writerConflict returns an error if a docker compose container writes to the same data as a starting service, and belongs to the same
// project or runs the same image. Unrelated programs are allowed to share the data.
func (dc *dataChecker) writerConflict(starting []compose.Service, other api.ComposeContainer, node api.Node) error {
	for _, s := range starting {
		data := s.Job.BothWrite(api.Job{Volumes: other.Volumes})
		related := other.Project == dc.plan.Project || other.Dir == dc.plan.dir ||
			compose.Repository(other.Image) == compose.Repository(s.Job.Image)
		if data == "" || !related {
			continue
		}

		state := "is still running"
		if !other.Running {
			state = "would restart with the Docker engine"
		}
		return api.Errorf(api.Invalid,
			"%s cannot be deployed: %s would write to %s at the same time as the docker compose container %s, which %s on %s",
			dc.plan.Project, s.Name, data, other.Name, state, node.Name).
			WithHint("to remove the container and keep its data, run on %s: %s", node.Name, dc.downCommand(other))
	}
	return nil
}

// downCommand returns the shell command that the user can run to remove a docker compose container.
func (dc *dataChecker) downCommand(c api.ComposeContainer) string {
	command := "docker compose down"

	// Add -p unless docker compose would derive the project name from the directory or the Compose file.
	if c.Project != loader.NormalizeProjectName(filepath.Base(c.Dir)) && (c.Project != dc.plan.Project || c.Dir != dc.plan.dir) {
		command = "docker compose -p " + c.Project + " down"
	}
	if !slices.ContainsFunc(dc.plan.Services, func(s compose.Service) bool { return s.Name == c.Service }) {
		command += " --remove-orphans" // the plan has no service with that name
	}
	if c.Dir != "" {
		command = "cd '" + strings.ReplaceAll(c.Dir, "'", `'\''`) + "' && " + command
	}
	return command
}
