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

// All bind mounts of a project refer to one node, the project's host. That is either this machine or the node named by a [compose.NodeDir]
// (a "node directory"). In the second case the deploy cannot access the paths directly, so it asks the node to inspect them and to create
// missing directories.

// labelNodeDir records the [compose.NodeDir] that a job was deployed with. It is set on jobs that mount host paths.
const labelNodeDir = "orch.node-directory"

// hasNodeDir reports whether the project has a node directory (NODE:DIR), in which its relative bind mounts are resolved.
func (p *plan) hasNodeDir() bool { return p.NodeDir.Node != "" }

// isHost reports whether the given node, which must be the connected node, is the one whose paths the project mounts.
func (pc *placer) isHost(node api.Node) bool {
	return !pc.plan.hasNodeDir() || isNamed(node, pc.plan.NodeDir.Node)
}

// isNamed reports whether name is the name, the id or the short id of node.
func isNamed(node api.Node, name string) bool {
	return slices.Contains([]string{node.Name, string(node.ID), node.ID.Short()}, name)
}

// keepNodeDir inherits the node directory (NODE:DIR) of the stored jobs if the plan has none and the deploy is running in that same
// directory on that node. All paths are then identical, so alternating between deploys from the node and from a laptop changes no job.
func (p *plan) keepNodeDir() {
	for _, job := range p.storedJobs() {
		previous, _ := compose.ParseNodeDir(job.Labels[labelNodeDir]) // an invalid label matches no directory
		if !p.hasNodeDir() && !p.site.remote && previous.Dir == p.dir && isNamed(p.site.self, previous.Node) {
			p.NodeDir = previous
		}
	}
}

// hostName returns the name of the project's host for use in messages.
func (p *plan) hostName() string {
	if p.hasNodeDir() {
		return p.site.host.Name
	}
	return "this host"
}

// findHost sets site.host to the node whose paths the project mounts. If the node directory names an unknown node, that is an error only if
// a service needs the node, because volumes with copies can outlive it.
func (pc *placer) findHost(ctx context.Context, c console.Client) error {
	pc.site.host = pc.site.self
	if !pc.plan.hasNodeDir() {
		return nil
	}

	host, err := c.Node(ctx, pc.plan.NodeDir.Node)
	mountsHostPath := func(s compose.Service) bool { return s.Here() != "" }
	isNeeded := slices.ContainsFunc(pc.plan.Services, needsHost) || slices.ContainsFunc(pc.plan.allServices, mountsHostPath)
	switch {
	case err == nil:
		pc.site.host = host
	case api.CodeOf(err) != api.NodeNotFound, isNeeded:
		return fmt.Errorf("cannot deploy %s to the directory %s: %w", pc.plan.Project, pc.plan.NodeDir, err)
	}
	return nil
}

// needsHost reports whether the service must run, or at least start, on the project's host because of a path or volume there.
func needsHost(s compose.Service) bool { return s.Here() != "" || len(s.Adopts) > 0 }

// labelNodeDir labels the service's job with the project's node directory if the job mounts host paths. An existing batch job keeps its
// current label, because any change would run it again.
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

// wrongHostError returns the error for a service that needs a path or volume on this machine while the connected node is a different host.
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

// likelyNodeDir suggests a NODE:DIR value for --node-directory in an error hint. It infers the value from the stored jobs if possible, and
// otherwise proposes a directory under /srv.
func (pc *placer) likelyNodeDir(ctx context.Context, c console.Client, s *compose.Service) string {
	old := pc.plan.stored[s.Job.Name]
	node := pc.site.self
	if id := placement.NodeOf(old.Constraints); id != "" {
		if stored, err := c.Node(ctx, string(id)); err == nil {
			node = stored
		}
	}

	// If the service was deployed from the node itself, its stored mounts reveal the project directory.
	for _, v := range hostPaths(s.Job) {
		rel, _ := filepath.Rel(pc.plan.dir, pathOf(v)) // both are absolute
		if dir, ok := strings.CutSuffix(pathAt(old, v.Target), "/"+rel); ok && old.Labels[labelNodeDir] == "" {
			return node.Name + ":" + dir // the stored path without its project-relative part
		}
	}

	known := output.Texts(pc.plan.storedJobs(), func(j api.Job) string { return j.Labels[labelNodeDir] })
	return cmp.Or(old.Labels[labelNodeDir], cmp.Or(known...), node.Name+":/srv/"+pc.plan.Project)
}

// hostPaths returns the job's mounts that are backed by a path on the node, either as a bind mount or as a volume with a directory. System
// paths that exist on every machine are omitted.
func hostPaths(job api.Job) []api.Volume {
	return slices.DeleteFunc(slices.Clone(job.Volumes), func(v api.Volume) bool {
		return !v.OfNode() && v.Directory() == "" || compose.IsSystemPath(pathOf(v))
	})
}

// pathOf returns the host path behind a mount. For a named volume without a directory, it returns the volume name.
func pathOf(v api.Volume) string { return cmp.Or(v.Directory(), v.Source) }

// pathAt returns the host path that the job mounts at the target path, or "" if there is none.
func pathAt(job api.Job, target string) string {
	all := hostPaths(job)
	if i := slices.IndexFunc(all, func(v api.Volume) bool { return v.Target == target }); i >= 0 {
		return pathOf(all[i])
	}
	return ""
}
