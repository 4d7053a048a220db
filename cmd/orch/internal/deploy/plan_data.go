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

// A dataChecker refuses a plan with which a service would start without its data, or write to it together with another program.
type dataChecker struct {
	plan   *plan
	opts   *Options
	site   *site
	notes  noteStore
	report output.Reporter
}

// checkData says what the deployment would do to data, and fails if a service would start on other data than its newest.
func (dc *dataChecker) checkData(ctx context.Context, c console.Client) error {
	var writes []preview.Write
	for _, s := range dc.plan.Services {
		if len(s.Adopts) > 0 { // the cluster does not know yet that these volumes will be here
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), placement.OnNode(dc.site.host.ID))
		}
		writes = append(writes, preview.Write{Job: s.Job, Old: dc.plan.stored[s.Job.Name], NamesCopies: s.NamesCopies})
	}
	err := preview.Check(ctx, dc.report, c, preview.Flags{DryRun: dc.opts.DryRun, WithoutData: dc.opts.WithoutData}, writes...)

	// Only on the host itself can the directories beside a mount be seen.
	isOnHost := !dc.site.remote && dc.site.host.ID == dc.site.self.ID
	if err == nil && !dc.opts.WithoutData && isOnHost {
		err = dc.checkStandIns()
	}
	if err != nil {
		return fmt.Errorf("cannot deploy %s: %w", dc.plan.Project, err)
	}
	return nil
}

// checkStandIns fails if a service would begin to use a directory of this machine that only stands in for a replica. The cluster
// cannot know that if the project has got another path and another name.
func (dc *dataChecker) checkStandIns() error {
	for _, s := range dc.plan.Services {
		var dirs []string
		if _, exists := dc.plan.stored[s.Job.Name]; !exists {
			dirs = s.Job.Data()
		}
		for _, v := range s.Adopts {
			dirs = append(dirs, v.Directory())
		}
		if i := slices.IndexFunc(dirs, isStandIn); i >= 0 {
			return preview.OtherData(fmt.Sprintf("%s would start with an empty %s: this host has a copy of the data, not the primary",
				s.Name, dirs[i]),
				"deploy the project from its previous path, with x-orch-copies set on the service")
		}
	}
	return nil
}

// isStandIn reports whether dir is empty, and a replica lies beside it.
func isStandIn(dir string) bool {
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		return false
	}
	parent := paths.Parent{Data: filepath.Base(dir)}
	_, err := os.Lstat(filepath.Join(filepath.Dir(dir), parent.Sibling(paths.ReplicaDir)))
	return err == nil
}

// The cluster forgets a project that is removed, while its directories stay. So before a new service starts with an empty directory,
// deploy looks for its data: at the same path of the other nodes, and in the node directory that the project last had from this machine.

// A placeNote says which node directory a project has had. Unlike other notes, it has the name of the project.
type placeNote struct {
	NodeDir compose.NodeDir `json:"node_directory"`
}

func (placeNote) kind() string { return "placed" }

// checkElsewhere fails if p, which is empty or missing and new to its service, has files in another place of the project.
func (dc *dataChecker) checkElsewhere(ctx context.Context, c console.Client, p hostPath) error {
	// Data can be left behind only at a writable path of a node directory. If the job is stored, hostPath.refusal has decided.
	if !dc.plan.hasNodeDir() || dc.opts.WithoutData || p.before != "" || p.readOnly || p.original == "" {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, composeTimeout)
	defer cancel()
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot look for the data of %s: %w", p.service, err)
	}

	rel, _ := filepath.Rel(dc.plan.NodeDir.Dir, p.path) // both are absolute
	places := dc.otherPlaces(nodes)
	found := make([]api.PathContent, len(places))
	var group errgroup.Group
	group.SetLimit(maxParallelQueries)
	for i, place := range places {
		group.Go(func() error {
			there := hostPath{node: place.node, path: path.Join(place.dir, rel)}
			found[i], _ = askPath(ctx, c, there, false) // a node that cannot say must not hold up each new service
			return nil
		})
	}

	_ = group.Wait() // the goroutines return no errors
	i := slices.Index(found, api.PathDirectory)
	if i < 0 {
		return nil
	}

	name, dir := places[i].node.Name, places[i].dir
	return preview.OtherData(
		fmt.Sprintf("%s would start with an empty %s on %s, while %s on %s has files",
			p.service, p.path, p.node.Name, path.Join(dir, rel), name),
		fmt.Sprintf("to use those files, add --node-directory %s:%s", name, dir))
}

// A place is a node directory, with its node.
type place struct {
	node api.Node
	dir  string
}

// otherPlaces returns where on nodes the project may have been before, the likeliest place first.
func (dc *dataChecker) otherPlaces(nodes []api.Node) (places []place) {
	var last placeNote
	dc.notes.read(dc.plan.Project, &last)
	for _, n := range nodes {
		if !check.IsAlive(n) || !slices.Contains(n.Allow, api.AllowHostMounts) {
			continue
		}
		if isNamed(n, last.NodeDir.Node) && last.NodeDir != dc.plan.NodeDir {
			places = slices.Insert(places, 0, place{n, last.NodeDir.Dir})
		}
		if n.ID != dc.site.host.ID {
			places = append(places, place{n, dc.plan.NodeDir.Dir})
		}
	}
	return places
}
