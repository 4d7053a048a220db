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

// maxParallelQueries is how many nodes are asked at the same time for their containers of docker compose.
const maxParallelQueries = 8

// checkWriters fails if a new or stopped service would write to the same data as an orphan (a job that the Compose files do not have
// any more) or as a container of docker compose: two databases on the same files destroy them. With --prune, it records the orphan
// in plan.stopBefore instead of failing. Services that run already are never refused.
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

// checkOtherProjects looks for a job of another project that writes to the data of a new or stopped service, and has its name or its image:
// that is the same project under another name. It fails if one of them has a node directory, and else warns.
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
			alike := sameImage || other.Name == compose.JobName(other.Project(), s.Name)

			// Different programs may share data on purpose, as a backup does with a database.
			if data == "" || !alike || onOtherNode(s.Job, other) {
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

	var mu sync.Mutex // guards found and silent
	var found error
	var silent []string
	var group errgroup.Group
	group.SetLimit(maxParallelQueries)
	for _, n := range nodes {
		here := slices.DeleteFunc(slices.Clone(starting), func(s compose.Service) bool {
			return s.Job.Misfit(n.Traits()) != ""
		})
		if len(here) == 0 || !check.IsAlive(n) || !slices.Contains(n.Drivers, "docker") {
			continue
		}

		group.Go(func() error {
			all, err := c.NodeCompose(ctx, string(n.ID))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent = append(silent, n.Name)
			}
			for _, container := range all {
				found = cmp.Or(found, dc.clash(here, container, n))
			}
			return nil
		})
	}

	_ = group.Wait() // the goroutines return no errors
	if found == nil && len(silent) > 0 {
		slices.Sort(silent)
		dc.report.Warnf("cannot check whether docker compose is still running this project on %s; if so, "+
			"two programs may write to the same data. To stop it, run there: docker compose down",
			strings.Join(silent, ", "))
	}
	return found
}

// clash returns an error if the container of docker compose writes to the same data as a starting service, and belongs to the same
// project or runs the same image. Other programs of other projects may share the data.
func (dc *dataChecker) clash(starting []compose.Service, with api.ComposeContainer, on api.Node) error {
	for _, s := range starting {
		data := s.Job.BothWrite(api.Job{Volumes: with.Volumes})
		own := with.Project == dc.plan.Project || with.Dir == dc.plan.dir || compose.Repository(with.Image) == compose.Repository(s.Job.Image)
		if data == "" || !own {
			continue
		}

		state := "is still running"
		if !with.Running {
			state = "would restart with the Docker engine"
		}
		return api.Errorf(api.Invalid,
			"%s cannot be deployed: %s would write to %s at the same time as the docker compose container %s, which %s on %s",
			dc.plan.Project, s.Name, data, with.Name, state, on.Name).
			WithHint("to remove the container and keep its data, run on %s: %s", on.Name, dc.downCommand(with))
	}
	return nil
}

// downCommand returns the command that removes a container of docker compose.
func (dc *dataChecker) downCommand(c api.ComposeContainer) string {
	words := "docker compose down"
	if c.Project != loader.NormalizeProjectName(filepath.Base(c.Dir)) && (c.Project != dc.plan.Project || c.Dir != dc.plan.dir) {
		words = "docker compose -p " + c.Project + " down"
	}
	if !slices.ContainsFunc(dc.plan.Services, func(s compose.Service) bool { return s.Name == c.Service }) {
		words += " --remove-orphans" // the file has another name for it by now
	}
	if c.Dir != "" {
		words = "cd '" + strings.ReplaceAll(c.Dir, "'", `'\''`) + "' && " + words
	}
	return words
}
