package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/check"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

// A dataChecker rejects a plan if a service would start without its data, or would write to the data at the same time as another program.
type dataChecker struct {
	plan   *plan
	opts   *Options
	site   *site
	notes  noteStore
	report output.Reporter

	endedCopies preview.EndedCopies // the copies that the deploy may delete
}

// checkData reports how the deploy would affect stored data. It fails if a service would start without its newest data.
func (dc *dataChecker) checkData(ctx context.Context, c console.Client) error {
	var writes []preview.Write
	for _, s := range dc.plan.Services {
		job := s.Job
		if len(s.Adopts) > 0 { // the cluster does not know yet that these volumes are on the project's host
			job.Constraints = append(slices.Clip(job.Constraints), placement.OnNode(dc.site.host.ID))
		}
		writes = append(writes, preview.Write{
			Job: job, Old: dc.plan.stored[job.Name], NamesCopies: s.NamesCopies, NamedFinds: true, Deleted: dc.plan.staleVolumes,
		})
	}

	flags := preview.Flags{DryRun: dc.opts.DryRun, Ended: &dc.endedCopies}
	if err := preview.Check(ctx, dc.report, c, flags, writes...); err != nil {
		return fmt.Errorf("cannot deploy %s: %w", dc.plan.Project, err)
	}
	if dc.opts.WithoutData {
		return nil
	}

	// The next check reads the local file system, so it works only when deploying from the project's host.
	if dc.site.remote || dc.site.host.ID != dc.site.connected.ID {
		return nil
	}
	if err := dc.checkFormerDirs(ctx, c); err != nil {
		return fmt.Errorf("cannot deploy %s: %w", dc.plan.Project, err)
	}
	return nil
}

const previousPathHint = "deploy the project from its previous path, with x-orch-copies set on the service"

// checkFormerDirs fails if a service would start using a local directory that is empty or outdated, because this host has
// a copy or a leftover of the volume and not the primary. The cluster cannot detect this if the project has been both moved
// and renamed.
func (dc *dataChecker) checkFormerDirs(ctx context.Context, c console.Client) error {
	for _, s := range dc.plan.Services {
		for _, dir := range dc.newDataDirs(s) {
			if isPlaceholder(dir) {
				text := fmt.Sprintf("%s would start with the empty directory %s: this host has a copy of the data, not the primary",
					s.Name, dir)
				return preview.OtherData(text, previousPathHint)
			}
			if err := dc.checkRenamedLeftover(ctx, c, s.Name, dir); err != nil {
				return err
			}
		}
	}
	return nil
}

// newDataDirs returns the directories that the service starts to use: the data of a new job, and adopted volumes.
func (dc *dataChecker) newDataDirs(s compose.Service) []string {
	var dirs []string
	if _, exists := dc.plan.stored[s.Job.Name]; !exists {
		dirs = s.Job.Data()
	}
	for _, volume := range s.Adopts {
		dirs = append(dirs, volume.Directory())
	}
	return dirs
}

// isPlaceholder reports whether the directory is the placeholder of a volume copy: it is empty, and the copy is stored next to it.
func isPlaceholder(dir string) bool {
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		return false
	}
	return hasSibling(dir, paths.CopyDir)
}

// When a project is removed, the cluster forgets it, but its directories remain. Before a new service starts with an empty directory, the
// deploy therefore looks for earlier data in two places: at the same path on the other nodes, and in the node directory used by the last
// deploy from this machine.

// A locationNote records the node directory of a project's last deploy. Unlike other notes, it is stored by project name, not job name.
type locationNote struct {
	NodeDir compose.NodeDir `json:"node_directory"`
}

func (locationNote) kind() string { return "placed" }

// checkDataElsewhere keeps a service from starting with an empty directory while its data is somewhere else. Given a newly mounted path
// that is empty or missing, it fails if the corresponding path has files on another node or in the project's previous node directory.
func (dc *dataChecker) checkDataElsewhere(ctx context.Context, c console.Client, mount hostPath) error {
	if dc.opts.WithoutData {
		return nil
	}
	if mount.oldPath != "" {
		return nil // the stored job has a mount at this target, which hostPath.checkContent has checked
	}

	// Only a writable path in a node directory can have earlier data.
	inNodeDir := dc.plan.hasNodeDir() && mount.localPath != ""
	if !inNodeDir || mount.readOnly {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, nodeQueryTimeout)
	defer cancel()
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot look for the data of %s: %w", mount.service, err)
	}

	subdir, _ := filepath.Rel(dc.plan.NodeDir.Dir, mount.path) // both are absolute
	other, found := dc.firstWithFiles(ctx, c, dc.otherLocations(nodes), subdir)
	if !found {
		return nil
	}

	text := fmt.Sprintf("%s would start with the empty directory %s on node %s, but %s on node %s contains files",
		mount.service, mount.path, mount.node.Name, path.Join(other.dir, subdir), other.node.Name)
	hint := fmt.Sprintf("to use those files, add --node-directory %s:%s", other.node.Name, other.dir)
	return preview.OtherData(text, hint)
}

// firstWithFiles inspects the subdirectory in all locations concurrently, and returns the first location where it has
// files. A failure is only a warning, so that one node does not block every new service.
func (dc *dataChecker) firstWithFiles(
	ctx context.Context, c console.Client, locations []projectLocation, subdir string,
) (projectLocation, bool) {
	contents := make([]api.PathContent, len(locations))
	failures := make([]error, len(locations))
	var group errgroup.Group
	group.SetLimit(maxParallelQueries)
	for i, location := range locations {
		if !check.IsAlive(location.node) {
			failures[i] = errors.New("it is unreachable")
			continue
		}
		group.Go(func() error {
			request := api.PathRequest{Node: string(location.node.ID), Path: path.Join(location.dir, subdir)}
			contents[i], failures[i] = inspectPath(ctx, c, request)
			return nil
		})
	}
	_ = group.Wait() // the goroutines return no errors

	for i, content := range contents {
		if content == api.PathDirectory { // a directory that is not empty
			return locations[i], true
		}
	}

	for i, location := range locations {
		if failures[i] != nil {
			dc.report.Warnf("node %s was not searched for earlier data in %s (%v)",
				location.node.Name, path.Join(location.dir, subdir), failures[i])
		}
	}
	return projectLocation{}, false
}

// A projectLocation is a project directory on a specific node.
type projectLocation struct {
	node api.Node
	dir  string
}

// otherLocations returns the directories in which the project may have left data, in case --node-directory has changed. The
// directory of the last deploy comes first, followed by the newly given directory on every other node. Nodes that are known
// to forbid host mounts are left out.
func (dc *dataChecker) otherLocations(nodes []api.Node) []projectLocation {
	var lastDeploy locationNote // matches no node if there is no note
	dc.notes.read(dc.plan.Project, &lastDeploy)
	hasMoved := lastDeploy.NodeDir != dc.plan.NodeDir

	var locations []projectLocation
	for _, node := range nodes {
		forbidsMounts := check.IsAlive(node) && !slices.Contains(node.Allow, api.AllowHostMounts)
		if forbidsMounts || node.Status == api.NodeLeft {
			continue
		}

		if hasMoved && isNamed(node, lastDeploy.NodeDir.Node) {
			locations = slices.Insert(locations, 0, projectLocation{node: node, dir: lastDeploy.NodeDir.Dir})
		}
		if node.ID != dc.site.host.ID {
			locations = append(locations, projectLocation{node: node, dir: dc.plan.NodeDir.Dir})
		}
	}
	return locations
}
