package peertest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime"
)

// VolumeEngine is the container engine of a machine. Its containers run nothing, and its volumes are directories, which it treats as
// package runtime/docker does.
type VolumeEngine struct {
	*handle
	root string // the root directory of the machine

	// Started, if not nil, is called for each container that has started.
	Started func(id string, spec runtime.Spec, mounts []Mount)

	Outsiders sync.Map // by volume, the name of a container that writes to it and is no task

	TimesOut atomic.Bool  // calls about volumes wait, and then fail
	Frozen   atomic.Int32 // calls of Freeze that have not been resumed
	Lags     atomic.Int64 // for how many ns Freeze waits before it begins, which slows each update of a copy

	mu      *sync.Mutex // guards the fields below; see ShareEngine
	volumes map[string]runtime.Volume
	mounts  map[string][]api.Volume // by container
	leases  map[string]*time.Timer  // by container

	taskVolumes map[string]runtime.TaskVolume // by name; entries outlast their volumes, which SetKnown can bring back
	foreign     map[string]ForeignContainer   // by name
	listings    []listing                     // in the order of the starts
	allow       []string                      // the --allow of the last agent
}

var (
	_ runtime.FilesDriver = (*VolumeEngine)(nil)
	_ runtime.MountDriver = (*VolumeEngine)(nil)
	_ runtime.Freezer     = (*VolumeEngine)(nil)
	_ runtime.Leaser      = (*VolumeEngine)(nil)
)

var (
	errDeaf      = errors.New("the engine does not answer")
	errForbidden = errors.New("a volume with this name exists on this node but was not created by orch: " +
		"to let tasks use it, add " + api.AllowHostMounts + " to the node's --allow or ORCH_ALLOW")
)

func newVolumeEngine(root string, h *handle) *VolumeEngine {
	return &VolumeEngine{
		handle: h, root: root, mu: new(sync.Mutex),
		volumes: map[string]runtime.Volume{}, mounts: map[string][]api.Volume{}, leases: map[string]*time.Timer{},
		taskVolumes: map[string]runtime.TaskVolume{}, foreign: map[string]ForeignContainer{}, allow: api.Allowances(),
	}
}

// ShareEngine gives nodes that have never started the same engine ID and volumes. Each still sees only its own containers.
func (c *Cluster) ShareEngine(nodes ...*Node) {
	first := nodes[0].Volumes
	for _, n := range nodes {
		e := n.Volumes
		e.root, e.mu, e.volumes, e.taskVolumes = first.root, first.mu, first.volumes, first.taskVolumes

		dir, err := identity.Open(n.DataDir)
		testkit.Must(c.T, err)
		testkit.Must(c.T, errors.Join(dir.SetEngine("sharedEngine"), dir.Close()))
	}
}

// OwnDir returns the directory that the engine has for a volume.
func (e *VolumeEngine) OwnDir(name string) string { return filepath.Join(e.root, "volumes", name) }

// DirOf returns the directory with the data of a volume, or "" if there is no such volume. The directory may be missing.
func (e *VolumeEngine) DirOf(name string) string {
	v, ok := e.volume(name)
	if !ok {
		return ""
	}
	return e.dataOf(name, v)
}

func (e *VolumeEngine) dataOf(name string, v runtime.Volume) string {
	if dir := (runtime.VolumeFiles{Volume: v}).BoundDir(); dir != "" {
		return filepath.Join(e.root, dir) // all machines have the same paths, each below its own root
	}
	return filepath.Join(e.OwnDir(name), "_data")
}

func (e *VolumeEngine) volume(name string) (runtime.Volume, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	v, ok := e.volumes[name]
	return v, ok
}

// VolumeFiles says where the files of a volume are, and who writes to them.
func (e *VolumeEngine) VolumeFiles(ctx context.Context, name string) (runtime.VolumeFiles, error) {
	if err := e.answers(ctx, "VolumeFiles"); err != nil {
		return runtime.VolumeFiles{}, err
	}
	return e.filesOfVolume(name)
}

// filesOfVolume is VolumeFiles without the faults of the engine.
func (e *VolumeEngine) filesOfVolume(name string) (runtime.VolumeFiles, error) {
	v, ok := e.volume(name)
	dir := e.dataOf(name, v)
	if !ok {
		return runtime.VolumeFiles{}, runtime.ErrNoVolume
	}
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return runtime.VolumeFiles{}, runtime.ErrNoDirectory
	}

	files := runtime.VolumeFiles{Volume: v, Dir: dir, Writers: e.Writers(name), WriterIDs: map[string]string{}}
	for _, writer := range files.Writers {
		files.WriterIDs[writer] = writer // these containers are named by their IDs
	}

	files.UserIDs = maps.Clone(files.WriterIDs)
	for _, user := range e.foreignWith(func(v api.Volume) bool { return v.Source == name }) {
		files.UserIDs[user] = user
	}
	for _, user := range e.Users(name, false) {
		if user.State == runtime.Running {
			files.UserIDs[user.ID] = user.ID
		}
	}
	return files, nil
}

// connect prepares the engine for a new agent with that --allow.
func (e *VolumeEngine) connect(allow []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.allow = allow
	e.lost.Store(false)
}

// permit fails if the node does not allow the access.
func (e *VolumeEngine) permit(a api.Access) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if lacks := api.Lacks(a.Needs(), e.allow); lacks != "" {
		return errors.New("this node " + lacks)
	}
	return nil
}

// mayUse reports whether tasks may mount a volume. One without orch's labels needs host-mounts.
func (e *VolumeEngine) mayUse(name string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	_, ofTask := e.taskVolumes[name]
	return e.volumes[name].Made != 0 || ofTask || slices.Contains(e.allow, api.AllowHostMounts)
}

// isLost reports whether a volume or its directory is missing, or tasks must not use it.
func (e *VolumeEngine) isLost(name string) bool {
	_, err := e.filesOfVolume(name)
	return err != nil || !e.mayUse(name)
}

// MakeVolume creates a volume and its directory, unless they exist. It fails if tasks must not use
// the volume.
func (e *VolumeEngine) MakeVolume(ctx context.Context, v api.Volume, made int64) (runtime.Volume, error) {
	if err := e.answers(ctx, "MakeVolume"); err != nil {
		return runtime.Volume{}, err
	}
	if err := e.permit(api.Access{Volumes: []api.Volume{v}}); err != nil {
		return runtime.Volume{}, err
	}

	e.mu.Lock()
	has, ok := e.volumes[v.Source]
	if !ok {
		has = runtime.Volume{Made: made, Shared: v.Anywhere(), Driver: v.Driver, Options: v.Options}
		e.volumes[v.Source] = has
	}
	e.mu.Unlock()

	if !e.mayUse(v.Source) {
		return has, errForbidden
	}
	return has, os.MkdirAll(e.dataOf(v.Source, has), 0o755)
}

// LostVolumes returns those of names that are no volumes, or that tasks must not use.
func (e *VolumeEngine) LostVolumes(ctx context.Context, names []string) (lost []string, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	if err := e.answers(ctx, "LostVolumes"); err != nil {
		return nil, err
	}

	for _, name := range names {
		if e.isLost(name) {
			lost = append(lost, name)
		}
	}
	return lost, nil
}

// RemoveVolume deletes a volume if it is the one that was made at that time.
func (e *VolumeEngine) RemoveVolume(ctx context.Context, name string, made int64) error {
	if err := e.answers(ctx, "RemoveVolume"); err != nil {
		return err
	}
	if v, ok := e.volume(name); !ok || v.Made != made || made == 0 {
		return nil
	}
	return e.Prune(name)
}

// Prune deletes a volume with the containers that have ended and still have it. A directory of the node keeps its data.
func (e *VolumeEngine) Prune(name string) error {
	if foreign := e.foreignWith(func(v api.Volume) bool { return v.Source == name }); len(foreign) > 0 {
		return fmt.Errorf("%w: %s mounts %s", runtime.ErrVolumeInUse, foreign[0], name)
	}

	users := e.Users(name, false)
	for _, c := range users {
		if c.State != runtime.Exited {
			return fmt.Errorf("%w: %s mounts %s", runtime.ErrVolumeInUse, c.ID, name)
		}
	}
	for _, c := range users {
		e.Vanish(c.ID)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.volumes, name)
	return os.RemoveAll(e.OwnDir(name))
}

// answers applies the faults of the engine to a call of a method. It returns why the call has no
// effect, or nil.
func (e *VolumeEngine) answers(ctx context.Context, method string) error {
	if err := e.faults.disturb(ctx, method); err != nil {
		return err
	}
	return e.reachable(ctx)
}

// reachable fails if calls time out, or the agent is dead.
func (e *VolumeEngine) reachable(ctx context.Context) error {
	if e.TimesOut.Load() {
		select {
		case <-ctx.Done():
		case <-time.After(30 * time.Second):
		}
	}
	if e.lost.Load() || e.TimesOut.Load() {
		return errDeaf
	}
	return ctx.Err()
}

// Known returns the volumes that the engine has, for SetKnown.
func (e *VolumeEngine) Known() map[string]runtime.Volume {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.volumes)
}

// SetKnown replaces the volumes that the engine has, and touches no directory.
func (e *VolumeEngine) SetKnown(volumes map[string]runtime.Volume) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.volumes = maps.Clone(volumes)
}
