package deploy

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// The paths that services mount are those of one node, the host of the project: this machine, or the node of a [compose.NodeDir]. In the
// second case deploy cannot see them. So it asks that node what they have, and has it make the missing directories.

// labelNodeDir has the [compose.NodeDir] with which a job was deployed that mounts paths of its node.
const labelNodeDir = "orch.node-directory"

// hasNodeDir reports whether a flag or the files name the host of the project.
func (p *plan) hasNodeDir() bool { return p.NodeDir.Node != "" }

// isHost reports whether the project has its paths on node, if that is the one that answers.
func (pc *placer) isHost(node api.Node) bool {
	return !pc.plan.hasNodeDir() || isNamed(node, pc.plan.NodeDir.Node)
}

// isNamed reports whether name is the name, the id or the short id of node.
func isNamed(node api.Node, name string) bool {
	return slices.Contains([]string{node.Name, string(node.ID), node.ID.Short()}, name)
}

// keepNodeDir gives the plan the node directory of the stored jobs, if it has none and deploy runs in that very directory. All paths mean
// the same then, so deploying there and from a laptop in turn changes nothing.
func (p *plan) keepNodeDir() {
	for _, job := range p.storedJobs() {
		was, _ := compose.ParseNodeDir(job.Labels[labelNodeDir]) // a faulty one names no directory
		if !p.hasNodeDir() && !p.site.remote && was.Dir == p.dir && isNamed(p.site.self, was.Node) {
			p.NodeDir = was
		}
	}
}

// hostName returns what messages call the host of the project.
func (p *plan) hostName() string {
	if p.hasNodeDir() {
		return p.site.host.Name
	}
	return "this host"
}

// findHost sets site.host. A node that the cluster does not have is an error only if a service needs it: volumes with copies outlast it.
func (pc *placer) findHost(ctx context.Context, c console.Client) error {
	pc.site.host = pc.site.self
	if !pc.plan.hasNodeDir() {
		return nil
	}

	host, err := c.Node(ctx, pc.plan.NodeDir.Node)
	mounts := func(s compose.Service) bool { return s.Here() != "" }
	isNeeded := slices.ContainsFunc(pc.plan.Services, needsHost) || slices.ContainsFunc(pc.plan.allServices, mounts)
	switch {
	case err == nil:
		pc.site.host = host
	case api.CodeOf(err) != api.NodeNotFound, isNeeded:
		return fmt.Errorf("cannot deploy %s to the directory %s: %w", pc.plan.Project, pc.plan.NodeDir, err)
	}
	return nil
}

// needsHost reports whether s has to run, or to start, on the host of the project.
func needsHost(s compose.Service) bool { return s.Here() != "" || len(s.Adopts) > 0 }

// labelNodeDir marks s if it mounts paths of a node that is named. A batch job keeps what it has, since a change would run it again.
func (pc *placer) labelNodeDir(s *compose.Service) {
	value := ""
	if pc.plan.hasNodeDir() && len(hostPaths(s.Job)) > 0 {
		value = pc.plan.NodeDir.String()
	}
	if old, exists := pc.plan.stored[s.Job.Name]; exists && s.Job.Type == api.BatchJob {
		value = old.Labels[labelNodeDir]
	}
	if value != "" {
		s.Job.Labels[labelNodeDir] = value
	}
}

// wrongHostError returns the error for s, which needs a path or a volume of this machine, while the node that answers is another one.
func (pc *placer) wrongHostError(ctx context.Context, c console.Client, s *compose.Service) error {
	need := "run on this host, because " + s.Here()
	if len(s.Adopts) > 0 {
		need = fmt.Sprintf("start on this host, which has directory %s of its volume %s", s.Adopts[0].Directory(), s.Adopts[0].Source)
	}
	return api.Errorf(api.Invalid, "%s must %s, but the connected node, %s, is a different host", s.Name, need, pc.site.self.Name).
		WithHint("for code or configuration, add :ro to all mounts of the directory to upload its files to the nodes. For data, "+
			"use a named volume, or a directory on a node (initially empty): add %s: %s at the top of the Compose file, "+
			"or use --node-directory %[2]s. Alternatively, deploy from a node",
			compose.NodeDirKey, pc.likelyNodeDir(ctx, c, s))
}

// likelyNodeDir returns where the project is on a node, as far as its stored jobs tell, or else a place that it could have.
func (pc *placer) likelyNodeDir(ctx context.Context, c console.Client, s *compose.Service) string {
	old := pc.plan.stored[s.Job.Name]
	node := pc.site.self
	if id := placement.NodeOf(old.Constraints); id != "" {
		if stored, err := c.Node(ctx, string(id)); err == nil {
			node = stored
		}
	}

	for _, v := range hostPaths(s.Job) {
		rel, _ := filepath.Rel(pc.plan.dir, pathOf(v)) // both are absolute
		if dir, ok := strings.CutSuffix(pathAt(old, v.Target), "/"+rel); ok && old.Labels[labelNodeDir] == "" {
			return node.Name + ":" + dir // it was deployed on that node
		}
	}

	known := output.Texts(pc.plan.storedJobs(), func(j api.Job) string { return j.Labels[labelNodeDir] })
	return cmp.Or(old.Labels[labelNodeDir], cmp.Or(known...), node.Name+":/srv/"+pc.plan.Project)
}

// hostPaths returns the mounts of job that show a path of its node, directly or as a volume, except for paths that all machines have.
func hostPaths(job api.Job) []api.Volume {
	return slices.DeleteFunc(slices.Clone(job.Volumes), func(v api.Volume) bool {
		return !v.OfNode() && v.Directory() == "" || compose.IsSystemPath(pathOf(v))
	})
}

// pathOf returns the path of the node that one of [hostPaths] shows.
func pathOf(v api.Volume) string { return cmp.Or(v.Directory(), v.Source) }

// pathAt returns the path of its node that job mounts at target, or "".
func pathAt(job api.Job, target string) string {
	all := hostPaths(job)
	if i := slices.IndexFunc(all, func(v api.Volume) bool { return v.Target == target }); i >= 0 {
		return pathOf(all[i])
	}
	return ""
}
