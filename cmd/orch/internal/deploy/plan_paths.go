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

// A hostPath is a path of a node that a service is to mount.
type hostPath struct {
	service   string
	node      api.Node
	path      string
	found     api.PathContent // empty if the node cannot say
	readOnly  bool
	mayCreate bool   // a missing directory is made
	original  string // what the path stands for on this machine, or ""
	before    string // the path that the stored job mounts in its place, or ""
	same      bool   // that is this very path, on this node
}

// moves reports whether the service gets p in place of another path, or of that of another node.
func (p hostPath) moves() bool { return p.before != "" && !p.same }

// isAt reports whether p and o are the same path of the same node.
func (p hostPath) isAt(o hostPath) bool { return p.path == o.path && p.node.ID == o.node.ID }

// checkPaths asks the nodes what they have at the paths of the services that have a node directory, or have had one. It fails if a service
// would lose its data without a word, and notes in plan.newDirs the directories to make.
func (dc *dataChecker) checkPaths(ctx context.Context, c console.Client) error {
	var checked []hostPath
	namesNoPlace := dc.plan.purpose == toDeploy && !dc.plan.hasNodeDir() && !dc.opts.WithoutData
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
			isShared := slices.ContainsFunc(checked, p.isAt) // as with a step of pre_start
			checked = append(checked, p)

			// A path that a running task has mounted is known to have its data.
			if isShared && p.before == "" || isInUse {
				continue
			}

			// A forgotten --node-directory must not swap the data of the service for the files of this machine.
			if p.moves() && namesNoPlace {
				return p.missingNodeDirError(old.Labels[labelNodeDir], dc.plan.dir)
			}

			if err := dc.checkPath(ctx, c, p); err != nil {
				return fmt.Errorf("cannot %s %s: %w", dc.plan.purpose, dc.plan.Project, err)
			}
		}
	}
	return nil
}

// noteNewCopies warns if s gets files of this machine where its stored job mounts those of its node.
func (dc *dataChecker) noteNewCopies(s compose.Service) {
	for _, c := range s.Copies {
		if was := pathAt(dc.plan.stored[s.Job.Name], c.Target()); was != "" {
			dc.report.Warnf("%s will use a copy of the local %s instead of %s on its node; to keep the mount, "+
				"use its absolute path in the Compose file", s.Name, c.Name, was)
		}
	}
}

// pathsOf returns the paths of a node that s is to mount. It leaves out the directories of volumes that the cluster knows, since
// it looks after these itself.
func (dc *dataChecker) pathsOf(ctx context.Context, c console.Client, s compose.Service) (paths []hostPath, err error) {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	id := placement.NodeOf(s.Job.Constraints)
	if len(s.Adopts) > 0 {
		id = dc.site.host.ID
	}

	home, _, err := dc.plan.dataNode(ctx, c, &s)
	if err != nil || cmp.Or(home, id) == "" {
		return nil, err
	}

	node, err := c.Node(ctx, string(cmp.Or(home, id)))
	if api.CodeOf(err) == api.NodeNotFound { // the task waits, and says why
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
		p.same = p.before == p.path && cmp.Or(home, placement.NodeOf(old.Constraints), node.ID) == node.ID
		if i := slices.IndexFunc(s.Originals, func(o compose.Original) bool { return o.There == p.path }); i >= 0 {
			p.original = s.Originals[i].Here
		}
		paths = append(paths, p)
	}
	return paths, err
}

// checkPath asks the node of p what it has there, and says or refuses what the user may not expect.
func (dc *dataChecker) checkPath(ctx context.Context, c console.Client, p hostPath) (err error) {
	p.found, err = askPath(ctx, c, p, false)
	switch code := api.CodeOf(err); {
	case code == api.NodeUnreachable && p.same:
		return nil
	case err != nil && code != api.NotSupported:
		return fmt.Errorf("cannot inspect %s on %s: %w", p.path, p.node.Name, err)
	}

	if err := p.refusal(dc.opts.WithoutData); err != nil {
		return err
	}

	// An empty directory may mean that the project has left its data in another place.
	if p.found == api.PathEmpty || p.found == api.PathMissing {
		if err := dc.checkElsewhere(ctx, c, p); err != nil {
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

// refusal returns an error if the service would not find at p what it has had there, or what this machine has for it. The user accepts an
// empty directory with withoutData.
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

// missingNodeDirError returns the error for a deploy from dir that omits was, the service's current node directory.
// What p has does not matter: the directory of a developer has data too.
func (p hostPath) missingNodeDirError(was, dir string) error {
	return api.Errorf(api.VolumeDiffers, "%s would mount %s on %s instead of its current %s. Nothing was changed",
		p.service, p.path, p.node.Name, p.before).
		WithHint("use --node-directory %s as in the last deploy, or add %s: %[1]s at the top of the Compose file. "+
			"If the data has moved here, use --node-directory %[3]s:%s", was, compose.NodeDirKey, p.node.Name, dir)
}

// notUploadedNote returns the end of a sentence that says that the files which this machine has for p stay here, or "" if it has none.
func (p hostPath) notUploadedNote() string {
	if !hasFiles(p.original) {
		return ""
	}
	return fmt.Sprintf(". The local files in %s are uploaded only if you mount the directory with :ro", p.original)
}

func hasFiles(dir string) bool {
	entries, _ := os.ReadDir(dir) // one that cannot be read has none to miss
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return !strings.HasPrefix(e.Name(), ".git") })
}

// askPath returns what the node of p has had at its path, and with create has it make a missing directory.
func askPath(ctx context.Context, c console.Client, p hostPath, create bool) (api.PathContent, error) {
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
