package deploy

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// A hostPath is a path on a node that a service will mount.
type hostPath struct {
	service   string
	node      api.Node
	path      string
	found     api.PathContent // what the node found at the path; empty if unknown
	readOnly  bool
	mayCreate bool   // the directory may be created if it is missing
	original  string // the corresponding path on this machine, or ""
	before    string // the stored job already mounts this path on this node
	same      bool   // that is this very path, on this node
}

// moves reports whether this path replaces a different one in the stored job, or the same path on a different node.
func (p hostPath) moves() bool { return p.before != "" && !p.same }

// isAt reports whether p and o are the same path of the same node.
func (p hostPath) isAt(o hostPath) bool { return p.path == o.path && p.node.ID == o.node.ID }

// checkPaths inspects the host paths of services that use, or previously used, a node directory (--node-directory). It fails if a service
// would silently lose its data, and records the directories to create in plan.newDirs.
func (dc *dataChecker) checkPaths(ctx context.Context, c console.Client) error {
	var checked []hostPath
	nodeDirOmitted := dc.plan.purpose == toDeploy && !dc.plan.hasNodeDir() && !dc.opts.WithoutData
	for _, s := range dc.plan.Services {
		old := dc.plan.stored[s.Job.Name]
		if !dc.plan.hasNodeDir() && old.Labels[labelNodeDir] == "" && s.Job.Labels[labelNodeDir] == "" {
			continue
		}

		dc.noteNewCopies(s)
		paths, err := dc.pathsOf(ctx, c, s)
		if err != nil {
			return fmt.Errorf("cannot locate the data of %s: %w", s.Name, err)
		}

		for _, p := range paths {
			isInUse := p.same && old.Status != nil && old.Status.Running > 0
			isShared := slices.ContainsFunc(checked, p.isAt) // for example, by a service and its pre_start step
			checked = append(checked, p)

			// Skip a new mount of a path that was already checked, and a path that a running task uses, which must have its data.
			if isShared && p.before == "" || isInUse {
				continue
			}

			// A forgotten --node-directory must not swap the data of the service for the files of this machine.
			if p.moves() && nodeDirOmitted {
				return p.missingNodeDirError(old.Labels[labelNodeDir], dc.plan.dir)
			}

			if err := dc.checkPath(ctx, c, p); err != nil {
				return fmt.Errorf("cannot %s %s: %w", dc.plan.purpose, dc.plan.Project, err)
			}
		}
	}
	return nil
}

// noteNewCopies warns if the deploy replaces one of the service's bind mounts with an uploaded copy of local files.
func (dc *dataChecker) noteNewCopies(s compose.Service) {
	for _, file := range s.Copies {
		if oldPath := pathAt(dc.plan.stored[s.Job.Name], file.Target()); oldPath != "" {
			dc.report.Warnf("%s will use a copy of the local %s instead of %s on its node; to keep the mount, "+
				"use its absolute path in the Compose file", s.Name, file.Name, oldPath)
		}
	}
}

// pathsOf returns the host paths that the service will mount, or nil if the service is not tied to a known node. It omits the directories
// of volumes that the cluster already manages.
func (dc *dataChecker) pathsOf(ctx context.Context, c console.Client, s compose.Service) (paths []hostPath, err error) {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	plannedNode := placement.NodeOf(s.Job.Constraints)
	if len(s.Adopts) > 0 {
		plannedNode = dc.site.host.ID
	}

	// The node that holds the service's data takes precedence over the planned node.
	dataNode, _, err := dc.plan.dataNode(ctx, c, &s)
	if err != nil || cmp.Or(dataNode, plannedNode) == "" {
		return nil, err
	}

	node, err := c.Node(ctx, string(cmp.Or(dataNode, plannedNode)))
	if api.CodeOf(err) == api.NodeNotFound { // the task will stay pending and report the reason
		return nil, nil
	}

	old := dc.plan.stored[s.Job.Name]
	for _, v := range hostPaths(s.Job) {
		adopted := slices.ContainsFunc(s.Adopts, func(a api.Volume) bool { return a.Source == v.Source })
		if v.Named() && !adopted {
			continue
		}

		p := hostPath{service: s.Name, node: node, path: pathOf(v), readOnly: v.ReadOnly, before: pathAt(old, v.Target)}
		p.mayCreate = adopted || slices.Contains(s.Dirs, p.path)
		p.same = p.before == p.path && cmp.Or(dataNode, placement.NodeOf(old.Constraints), node.ID) == node.ID
		if i := slices.IndexFunc(s.Originals, func(o compose.Original) bool { return o.There == p.path }); i >= 0 {
			p.original = s.Originals[i].Here
		}
		paths = append(paths, p)
	}
	return paths, err
}

// checkPath asks a node to inspect a path that a service will mount. It fails if the service would start without its data or files, and
// tells the user if a new path is empty or cannot be checked. A missing directory that may be created is added to plan.newDirs.
func (dc *dataChecker) checkPath(ctx context.Context, c console.Client, p hostPath) (err error) {
	p.found, err = inspectPath(ctx, c, p, false)
	switch code := api.CodeOf(err); {
	case code == api.NodeUnreachable && p.same:
		// The mount is unchanged, so an unreachable node need not block the deploy.
		return nil
	case err != nil && code != api.NotSupported:
		return fmt.Errorf("cannot inspect %s on %s: %w", p.path, p.node.Name, err)
	}

	if err := p.refusal(dc.opts.WithoutData); err != nil {
		return err
	}

	// An empty directory may mean that the project has left its data in another place.
	if p.found == api.PathEmpty || p.found == api.PathMissing {
		if err := dc.checkDataElsewhere(ctx, c, p); err != nil {
			return err
		}
	}

	switch {
	case p.found == "" && !p.same:
		dc.report.Warnf("%s requires %s on %s, and an older version of orch cannot create it; if it is missing, run on that node: "+
			"mkdir -p %[2]s",
			p.service, p.path, p.node.Name)
	case p.found == api.PathEmpty && !p.same:
		dc.report.Notef("%s is empty on %s%s", p.path, p.node.Name, p.notUploadedNote())
	case p.found == api.PathMissing && p.mayCreate && dc.plan.hasNodeDir() && !slices.ContainsFunc(dc.plan.newDirs, p.isAt):
		dc.plan.newDirs = append(dc.plan.newDirs, p)
	}
	return nil
}

// refusal returns an error if mounting the path would leave the service without its existing data, or without files that exist only on this
// machine. If withoutData is set, the user has accepted an empty directory, and only a missing file is an error.
func (p hostPath) refusal(withoutData bool) error {
	place := p.path + " on " + p.node.Name
	missing := p.found == api.PathMissing
	info, err := os.Stat(p.original)
	switch {
	case missing && err == nil && !info.IsDir(): // the service would get a directory in place of its file
		return api.Errorf(api.Invalid, "%s mounts the file %s, which does not exist. Nothing was changed", p.service, place).
			WithHint("copy %s to the node; files that may hold a task's data are not uploaded", p.original)
	case withoutData:
		return nil
	case p.moves() && (missing || p.found == api.PathEmpty): // its data would stay behind at the old path
		return preview.OtherData(fmt.Sprintf("%s would start with an empty %s instead of its current %s", p.service, place, p.before),
			"set --node-directory to its previous value, or stop the service and copy the files")
	case p.moves() && p.found == "": // a path that cannot be checked may be empty
		return preview.OtherData(fmt.Sprintf("%s would mount %s instead of its current %s, "+
			"and an older version of orch cannot check whether the new path is empty",
			p.service, place, p.before), "set --node-directory to its previous value")
	case p.same && missing: // a new directory would hide the loss, such as a disk that is not mounted
		return preview.OtherData(fmt.Sprintf("%s would start without its data, because %s no longer exists", p.service, place),
			"restore the files, or set --node-directory to their new location")
	case missing && p.readOnly && hasFiles(p.original): // the service cannot fill a read-only directory itself
		return preview.OtherData(fmt.Sprintf("%s would read an empty %s: the local %s is not uploaded, because it is private, "+
			"too large, or written to by a service",
			p.service, place, p.original), "copy the directory to the node")
	}
	return nil
}

// missingNodeDirError returns the error for a deploy that omits the node directory that the service currently uses. The error applies even
// if the new path has files, because a developer's local directory may contain data too.
func (p hostPath) missingNodeDirError(nodeDir, projectDir string) error {
	return api.Errorf(api.VolumeDiffers, "%s would mount %s on %s instead of its current %s. Nothing was changed",
		p.service, p.path, p.node.Name, p.before).
		WithHint("use --node-directory %s as in the last deploy, or add %s: %[1]s at the top of the Compose file. "+
			"If the data has moved here, use --node-directory %[3]s:%s", nodeDir, compose.NodeDirKey, p.node.Name, projectDir)
}

// notUploadedNote returns a sentence to append to a message, explaining that the local files for this path are not uploaded. It returns ""
// if there are no local files.
func (p hostPath) notUploadedNote() string {
	if !hasFiles(p.original) {
		return ""
	}
	return fmt.Sprintf(". The local files in %s are uploaded only if you mount the directory with :ro", p.original)
}

// hasFiles reports whether the directory contains anything other than git files such as .gitkeep.
func hasFiles(dir string) bool {
	entries, _ := os.ReadDir(dir) // an unreadable directory counts as empty
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return !strings.HasPrefix(e.Name(), ".git") })
}

// inspectPath asks a node what exists at a host path. If create is set, the node also creates a missing directory, and the result describes
// the path before that.
func inspectPath(ctx context.Context, c console.Client, p hostPath, create bool) (api.PathContent, error) {
	preparer, err := console.As[api.PathPreparer](c)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	answer, err := preparer.PreparePath(ctx, api.PathRequest{Node: string(p.node.ID), Path: p.path, Create: create})
	if api.CodeOf(err) == api.NotFound {
		err = api.Errorf(api.NotSupported, "the connected node runs an older version of orch")
	}
	return answer.Found, err
}
