package requests

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// noData are the names that a new file system or a git checkout has in a directory that is meant to be empty.
var noData = []string{"lost+found", ".gitignore", ".gitkeep", ".keep"}

// PreparePath says what a node has at a path, and may make a directory there, see api.Service.
func (rq *Requests) PreparePath(ctx context.Context, r api.PathRequest) (api.NodePath, error) {
	if err := r.Validate(); err != nil {
		return api.NodePath{}, err
	}
	if who := api.CallerOf(ctx); who.MayUse(mounting(r.Path)) != nil {
		return api.NodePath{}, who.Refuse("inspecting " + r.Path + " on a node")
	}
	n, err := status.FindNode(rq.state.View(), cmp.Or(r.Node, "self"))
	if err != nil {
		return api.NodePath{}, err
	}
	return rpc.PreparePath.Call(ctx, rq.state.RPC, n.ID, rpc.PathRequest{Path: r.Path, Create: r.Create})
}

// mounting returns a job that needs of its node what a mount of path does.
func mounting(path string) api.Job {
	return api.Job{Volumes: []api.Volume{{Type: "bind", Source: path}}}
}

// servePath looks at a path of this machine, if its owner lets tasks mount it.
func (rq *Requests) servePath(_ context.Context, r rpc.PathRequest) (api.NodePath, error) {
	if lacks := api.Lacks(mounting(r.Path).Access().Needs(), rq.cfg.Allow); lacks != "" {
		return api.NodePath{}, api.Errorf(api.Forbidden, "node %s %s", rq.cfg.Name, lacks)
	}
	found := contentOf(r.Path)
	if found == api.PathMissing && r.Create {
		if err := rq.state.CheckDisk(r.Path); err != nil {
			return api.NodePath{}, api.Errorf(api.Invalid, "%v", err)
		}
		if err := os.MkdirAll(r.Path, 0o755); err != nil {
			return api.NodePath{}, api.Errorf(api.Invalid, "node %s: %v", rq.cfg.Name, err).
				WithHint("create the directory %s on node %s manually, and try again", r.Path, rq.cfg.Name)
		}
	}
	return api.NodePath{Found: found, MissingDisk: rq.state.MissingDisk(r.Path)}, nil
}

// contentOf returns what this machine has at path.
func contentOf(path string) api.PathContent {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return api.PathMissing
	case err != nil:
		return api.PathUnknown
	case !info.IsDir():
		return api.PathFile
	}
	dir, err := os.Open(path)
	if err != nil {
		return api.PathDirectory
	}
	defer dir.Close()
	names, err := dir.Readdirnames(len(noData) + 1)
	isData := func(name string) bool { return !slices.Contains(noData, name) }
	if err != nil && !errors.Is(err, io.EOF) || slices.ContainsFunc(names, isData) {
		return api.PathDirectory
	}
	return api.PathEmpty
}
