package deploy

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/check"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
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
}

// checkData reports how the deploy would affect stored data. It fails if a service would start without its newest data.
func (dc *dataChecker) checkData(ctx context.Context, c console.Client) error {
	var writes []preview.Write
	for _, s := range dc.plan.Services {
		if len(s.Adopts) > 0 { // the cluster does not know yet that these volumes are on the project's host
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), placement.OnNode(dc.site.host.ID))
		}
		writes = append(writes, preview.Write{Job: s.Job, Old: dc.plan.stored[s.Job.Name], NamesCopies: s.NamesCopies})
	}
	err := preview.Check(ctx, dc.report, c, preview.Flags{DryRun: dc.opts.DryRun, WithoutData: dc.opts.WithoutData}, writes...)

	// The next check reads the local file system, so it works only when deploying from the project's host.
	isOnHost := !dc.site.remote && dc.site.host.ID == dc.site.self.ID
	if err == nil && !dc.opts.WithoutData && isOnHost {
		err = dc.checkPlaceholders()
	}
	if err != nil {
		return fmt.Errorf("cannot deploy %s: %w", dc.plan.Project, err)
	}
	return nil
}

// checkPlaceholders fails if a service would start using a local directory that is only an empty placeholder, because this host has a copy
// of the volume and not the primary. The cluster cannot detect this if the project has been both moved and renamed.
func (dc *dataChecker) checkPlaceholders() error {
	for _, s := range dc.plan.Services {
		var dirs []string
		if _, exists := dc.plan.stored[s.Job.Name]; !exists {
			dirs = s.Job.Data()
		}
		for _, v := range s.Adopts {
			dirs = append(dirs, v.Directory())
		}
		if i := slices.IndexFunc(dirs, isPlaceholder); i >= 0 {
			return preview.OtherData(fmt.Sprintf("%s would start with an empty %s: this host has a copy of the data, not the primary",
				s.Name, dirs[i]),
				"deploy the project from its previous path, with x-orch-copies set on the service")
		}
	}
	return nil
}

// isPlaceholder reports whether the directory is the placeholder of a volume copy: it is empty, and the copy is stored next to it.
func isPlaceholder(dir string) bool {
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		return false
	}
	parent := paths.Parent{Data: filepath.Base(dir)}
	_, err := os.Lstat(filepath.Join(filepath.Dir(dir), parent.Sibling(paths.ReplicaDir)))
	return err == nil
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
	// Only a writable path in a node directory can have earlier data. If the stored job already has a mount at this target,
	// hostPath.refusal has checked it.
	if !dc.plan.hasNodeDir() || dc.opts.WithoutData || mount.before != "" || mount.readOnly || mount.original == "" {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, composeTimeout)
	defer cancel()
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot look for the data of %s: %w", mount.service, err)
	}

	rel, _ := filepath.Rel(dc.plan.NodeDir.Dir, mount.path) // both are absolute
	places := dc.otherLocations(nodes)
	found := make([]api.PathContent, len(places))
	var group errgroup.Group
	group.SetLimit(maxParallelQueries)
	for i, place := range places {
		group.Go(func() error {
			candidate := hostPath{node: place.node, path: path.Join(place.dir, rel)}
			found[i], _ = inspectPath(ctx, c, candidate, false) // ignore errors, so that one failing node does not block every new service
			return nil
		})
	}

	_ = group.Wait() // the goroutines return no errors

	// PathDirectory means a directory that is not empty.
	i := slices.Index(found, api.PathDirectory)
	if i < 0 {
		return nil
	}

	name, dir := places[i].node.Name, places[i].dir
	return preview.OtherData(
		fmt.Sprintf("%s would start with an empty %s on %s, while %s on %s has files",
			mount.service, mount.path, mount.node.Name, path.Join(dir, rel), name),
		fmt.Sprintf("to use those files, add --node-directory %s:%s", name, dir))
}

// A projectLocation is a project directory on a specific node.
type projectLocation struct {
	node api.Node
	dir  string
}

// otherLocations returns the locations where the project may have left data. The node directory of the last deploy comes first, followed by
// the current directory on every other node. Only live nodes that allow host mounts are considered.
func (dc *dataChecker) otherLocations(nodes []api.Node) (places []projectLocation) {
	var last locationNote
	dc.notes.read(dc.plan.Project, &last)
	for _, n := range nodes {
		if !check.IsAlive(n) || !slices.Contains(n.Allow, api.AllowHostMounts) {
			continue
		}
		if isNamed(n, last.NodeDir.Node) && last.NodeDir != dc.plan.NodeDir {
			places = slices.Insert(places, 0, projectLocation{n, last.NodeDir.Dir})
		}
		if n.ID != dc.site.host.ID {
			places = append(places, projectLocation{n, dc.plan.NodeDir.Dir})
		}
	}
	return places
}
