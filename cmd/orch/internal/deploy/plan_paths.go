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
	service  string
	node     api.Node
	path     string
	found    api.PathContent // empty if the node cannot say
	readOnly bool
	mayMake  bool   // a missing directory is made
	original string // what the path stands for on this machine, or ""
	before   string // the path that the stored job mounts in its place, or ""
	same     bool   // that is this very path, on this node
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
			return fmt.Errorf("cannot find out where the data of %s are: %w", s.Name, err)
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
				return p.forgotten(old.Labels[labelNodeDir], dc.plan.dir)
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
			dc.report.Warnf("%s gets a copy of %s from this machine, in place of %s of its node. "+
				"To keep that, write its absolute path in the file", s.Name, c.Name, was)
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

	home, _, err := dc.plan.dataHome(ctx, c, &s)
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
		p.mayMake = adopted || slices.Contains(s.Dirs, p.path)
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
		return fmt.Errorf("cannot look at %s on %s: %w", p.path, p.node.Name, err)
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
		dc.report.Warnf("%s starts only if %s exists on %s, since an earlier release of orch cannot make it: mkdir -p %[2]s there does",
			p.service, p.path, p.node.Name)
	case p.found == api.PathEmpty && !p.same:
		dc.report.Notef("%s is empty on %s%s", p.path, p.node.Name, p.notSent())
	case p.found == api.PathMissing && p.mayMake && dc.plan.hasNodeDir() && !slices.ContainsFunc(dc.plan.newDirs, p.isAt):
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
			WithHint("copy %s there: orch sends no file that a task may keep data in", p.original)
	case withoutData:
		return nil
	case p.moves() && (missing || p.found == api.PathEmpty): // its data would stay behind at the old path
		return preview.OtherData(fmt.Sprintf("%s would start with an empty %s, in place of the %s that it has", p.service, place, p.before),
			"give --node-directory what the project has had, or stop the service and copy the files")
	case p.moves() && p.found == "": // a path that cannot be checked may be empty
		return preview.OtherData(fmt.Sprintf("%s would get %s in place of the %s that it has, and an earlier release of orch cannot say whether that is empty",
			p.service, place, p.before), "give --node-directory what the project has had")
	case p.same && missing: // a new directory would hide the loss, such as a disk that is not mounted
		return preview.OtherData(fmt.Sprintf("%s would start without its data, since %s is gone", p.service, place),
			"bring the files back there, or give --node-directory their new place")
	case missing && p.readOnly && hasFiles(p.original): // the service cannot fill a read-only directory itself
		return preview.OtherData(fmt.Sprintf("%s would read an empty %s: what %s has here is not sent, since it is private, too large, or written by a service",
			p.service, place, p.original), "copy it there")
	}
	return nil
}

// forgotten returns the error for a deploy from dir that names no node directory, and would leave the one, was, that the service has.
// What p has does not matter: the directory of a developer has data too.
func (p hostPath) forgotten(was, dir string) error {
	return api.Errorf(api.VolumeDiffers, "%s would get %s on %s, in place of the %s that it has. Nothing was changed",
		p.service, p.path, p.node.Name, p.before).
		WithHint("it was deployed with --node-directory %s: give that again, or write %s: %[1]s at the top of the file. "+
			"If its data are here now: --node-directory %[3]s:%s", was, compose.NodeDirKey, p.node.Name, dir)
}

// notSent returns the end of a sentence that says that the files which this machine has for p stay here, or "" if it has none.
func (p hostPath) notSent() string {
	if !hasFiles(p.original) {
		return ""
	}
	return fmt.Sprintf(". The files in %s of this machine are not sent, unless you mount it with :ro", p.original)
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
		err = api.Errorf(api.NotSupported, "the node that answers runs an earlier release of orch")
	}
	return answer.Found, err
}
