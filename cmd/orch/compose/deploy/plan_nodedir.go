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
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// All bind mounts of a project refer to one node, the project's host. That is either this machine or the node named by a [compose.NodeDir]
// (a "node directory"). In the second case the deploy cannot access the paths directly, so it asks the node to inspect them and to create
// missing directories.

// labelNodeDir records the [compose.NodeDir] that a job was deployed with. It is set on jobs that mount host paths.
const labelNodeDir = "orch.node-directory"

// hasNodeDir reports whether the project has a node directory (NODE:DIR), in which its relative bind mounts are resolved.
func (p *plan) hasNodeDir() bool { return p.NodeDir.Node != "" }

// isNamed reports whether name is the name, the id or the short id of node.
func isNamed(node api.Node, name string) bool {
	return slices.Contains([]string{node.Name, string(node.ID), node.ID.Short()}, name)
}

// inheritNodeDir reuses the --node-directory (NODE:DIR) of an earlier deploy if the user now deploys without the flag, from
// DIR on NODE itself. All paths are the same in both cases, so deploying alternately from the node and from a laptop changes
// no job.
func (p *plan) inheritNodeDir() {
	if p.site.remote {
		return
	}

	for _, job := range p.storedJobs() {
		if p.hasNodeDir() {
			return
		}
		previous, _ := compose.ParseNodeDir(job.Labels[labelNodeDir]) // an invalid label matches no directory
		if previous.Dir == p.dir && isNamed(p.site.connected, previous.Node) {
			p.NodeDir = previous
		}
	}
}

// usesNodeDir reports whether the job is labeled with a node directory.
func usesNodeDir(job api.Job) bool { return job.Labels[labelNodeDir] != "" }

// hostName returns the name of the project's host for use in messages.
func (p *plan) hostName() string {
	if p.hasNodeDir() {
		return p.site.host.Name
	}
	return "this host"
}

// findHost sets site.host to the node whose paths the project mounts. The default is the connected node.
func (pc *placer) findHost(ctx context.Context, c console.Client) error {
	pc.site.host = pc.site.connected
	if !pc.plan.hasNodeDir() {
		return nil
	}

	host, err := c.Node(ctx, pc.plan.NodeDir.Node)
	if api.CodeOf(err) == api.NodeNotFound && !pc.plan.anyServiceNeedsHost() {
		return nil // volumes with copies can outlive the node
	}
	if err != nil {
		return fmt.Errorf("cannot deploy %s to the directory %s: %w", pc.plan.Project, pc.plan.NodeDir, err)
	}

	pc.site.host = host
	return nil
}

// anyServiceNeedsHost reports whether any service needs the project's host, including services outside this deploy.
func (p *plan) anyServiceNeedsHost() bool {
	return slices.ContainsFunc(p.Services, needsHost) || slices.ContainsFunc(p.allServices, mountsHostPath)
}

// needsHost reports whether the service must run, or at least start, on the project's host because of a path or volume there.
func needsHost(s compose.Service) bool { return mountsHostPath(s) || len(s.Adopts) > 0 }

// mountsHostPath reports whether the service mounts a path that only the project's host has.
func mountsHostPath(s compose.Service) bool { return s.Here() != "" }

// labelNodeDir labels the service's job with the project's node directory if the job mounts host paths.
func (pc *placer) labelNodeDir(s *compose.Service) {
	if pc.plan.hasNodeDir() && len(hostPaths(s.Job)) > 0 {
		s.Job.Labels[labelNodeDir] = pc.plan.NodeDir.String()
	}
}

// wrongHostError returns the error for a service that needs a path or volume on this machine while the connected node is a different host.
func (pc *placer) wrongHostError(ctx context.Context, c console.Client, s *compose.Service) error {
	need := "run on this host, because " + s.Here()
	if len(s.Adopts) > 0 {
		need = fmt.Sprintf("start on this host, which has directory %s of its volume %s", s.Adopts[0].Directory(), s.Adopts[0].Source)
	}

	toUpload := "for code or configuration, add :ro to all mounts of the directory to upload its files to the nodes"
	if len(s.NewLive) > 0 {
		toUpload = compose.HintCopy
	}
	return api.Errorf(api.Invalid, "%s must %s, but the connected node, %s, is a different host%s",
		s.Name, need, pc.site.connected.Name, whyLive(*s)).
		WithHint(toUpload+". For data, "+
			"use a named volume, or a directory on a node (initially empty): add %s: %s at the top of the Compose file, "+
			"or use --node-directory %[2]s. Alternatively, deploy from a node",
			compose.NodeDirKey, pc.likelyNodeDir(ctx, c, s))
}

// likelyNodeDir suggests a NODE:DIR value for --node-directory in an error hint. It infers the value from the stored jobs if possible, and
// otherwise proposes a directory under /srv.
func (pc *placer) likelyNodeDir(ctx context.Context, c console.Client, s *compose.Service) string {
	old := pc.plan.stored[s.Job.Name]
	node := pc.site.pinnedNodeOrSelf(ctx, c, old)
	if usesNodeDir(old) {
		return old.Labels[labelNodeDir]
	}

	// If the service was deployed from the node itself, its stored mounts start with the project directory.
	for _, mount := range hostPaths(s.Job) {
		relativePath, _ := filepath.Rel(pc.plan.dir, pathOf(mount)) // both are absolute
		storedPath := pathAt(old, mount.Target)
		if projectDir, ok := strings.CutSuffix(storedPath, "/"+relativePath); ok {
			return node.Name + ":" + projectDir
		}
	}

	for _, job := range pc.plan.storedJobs() {
		if usesNodeDir(job) {
			return job.Labels[labelNodeDir]
		}
	}
	return node.Name + ":/srv/" + pc.plan.Project
}

// pinnedNodeOrSelf returns the node that the job is pinned to, or the connected node if there is no such node.
func (st *site) pinnedNodeOrSelf(ctx context.Context, c console.Client, job api.Job) api.Node {
	id := placement.NodeOf(job.Constraints)
	if id == "" {
		return st.connected
	}
	node, err := c.Node(ctx, string(id))
	if err != nil {
		return st.connected
	}
	return node
}

// hostPaths returns the job's mounts that are backed by a path on the node. See [isHostPath].
func hostPaths(job api.Job) []api.Volume { return filter(job.Volumes, isHostPath) }

// isHostPath reports whether the mount is a bind mount or a volume with a directory. System paths that exist on every
// machine do not count.
func isHostPath(mount api.Volume) bool {
	hasPath := mount.OfNode() || mount.Directory() != ""
	return hasPath && !compose.IsSystemPath(pathOf(mount))
}

// pathOf returns the host path behind a mount. For a named volume without a directory, it returns the volume name.
func pathOf(v api.Volume) string { return cmp.Or(v.Directory(), v.Source) }

// pathAt returns the host path that the job mounts at the target path, or "" if there is none.
func pathAt(job api.Job, target string) string {
	for _, mount := range hostPaths(job) {
		if mount.Target == target {
			return pathOf(mount)
		}
	}
	return ""
}
