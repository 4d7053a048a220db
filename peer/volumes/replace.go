package volumes

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/volumes/trash"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file gives a volume new data, for imports and for restores in place. The data is staged in the trash, see [trash.Bin.Stage].

// newData is a request to give a volume new data.
type newData struct {
	Volume  string
	Replace bool  // the volume may exist
	Size    int64 // the disk space that the data needs, or 0 if it is unknown

	// Fill writes the data to an empty directory. It must call reserve before each write, and give up if that fails.
	Fill func(root *os.Root, reserve func(bytes int64) error) error
}

func volumeExistsError(name string) error {
	return api.Errorf(api.VolumeExists, "volume %s already exists", name).
		WithHint("to replace its data, use --yes (in the API: replace)")
}

// nodeForNewData returns the node that has to run [Manager.installData] for a volume.
func (m *Manager) nodeForNewData(ctx context.Context, name string, replace bool) (api.NodeID, error) {
	if err := m.state.Ready(); err != nil {
		return "", err
	}
	m.awaitDeletions(ctx, findDeletionWait, func(volume *record.Volume) bool { return volume.Key.Name == name })

	w := m.state.View()
	records := w.Index.Volumes[name]
	primary := w.PrimaryOf(name)
	switch {
	case len(records) == 0 || primary.AwaitsRestore() || policy.Recovery(w).IsGone(name):
		return m.nodeForUnrecorded(ctx, name, replace)
	case records[0].OnNetworkStorage:
		return "", api.Errorf(api.NotSupported, "volume %s is on network storage, whose data orch cannot replace", name).
			WithHint("restore the data with the tools of that storage")
	case primary == nil || w.LacksPrimary(name):
		return "", api.Errorf(api.VolumeDiffers, "volume %s has only copies or old data left", name).
			WithHint("use another name, or first remove the volume: orch volume rm %s", name)
	case !replace:
		return "", volumeExistsError(name)
	case !w.IsReachable(primary):
		return "", api.Errorf(api.NodeUnreachable, "node %s, which has volume %s, is unreachable", primary.NodeName, name).
			WithHint("try again when the node is back or the volume has failed over. If the node is gone for good, run: orch node rm %s",
				primary.NodeName)
	}
	return w.NodeOfVolume(primary), nil
}

// nodeForUnrecorded is nodeForNewData for a name that no member is known to have. An engine may have it nevertheless, as an anonymous
// volume or as one that no task has used yet.
func (m *Manager) nodeForUnrecorded(ctx context.Context, name string, replace bool) (api.NodeID, error) {
	if anonymous, _ := m.taskVolumes(ctx, name, 0); len(anonymous) > 0 {
		return nodeIfReplacing(anonymous[0].Node, name, replace)
	}

	// Like a deploy, an import does not wait for nodes that are down.
	req := rpc.VolumesRequest{Volumes: []string{name}}
	for _, id := range slices.Concat([]string{string(m.state.ID)}, m.state.Alive()) {
		if found, _ := rpc.FindVolumes.Call(ctx, m.state.RPC, api.NodeID(id), req); len(found.Volumes) > 0 {
			return nodeIfReplacing(api.NodeID(id), name, replace)
		}
	}

	withSiblings := m.state.Get(func(c *core.Core) api.NodeID { return c.Volumes.NodeOfSiblings(name, time.Now()) })
	return cmp.Or(withSiblings, m.state.ID), nil
}

func nodeIfReplacing(node api.NodeID, name string, replace bool) (api.NodeID, error) {
	if !replace {
		return "", volumeExistsError(name)
	}
	return node, nil
}

// installData gives a volume of this node new data, and creates it if it is missing. It makes its refusals before it calls data.Fill. Once
// that has succeeded, it finishes even if ctx ends.
func (m *Manager) installData(ctx context.Context, data newData) error {
	if _, isBusy := m.installing.LoadOrStore(data.Volume, true); isBusy {
		return api.Errorf(api.VolumeInUse, "another import or restore is writing to volume %s", data.Volume).
			WithHint("try again when it has finished")
	}
	defer m.installing.Delete(data.Volume)

	var fillErr error
	fill := data.Fill
	data.Fill = func(root *os.Root, reserve func(int64) error) error {
		fillErr = fill(root, reserve)
		return fillErr
	}

	err := m.createOrReplace(ctx, data)
	switch {
	case err == nil || errors.As(err, new(*api.Error)):
		return err
	case errors.Is(err, trash.ErrNoSpace) || disk.IsFull(err):
		return m.noSpaceError(data.Volume, err)
	case isHidden(err) || errors.Is(err, errNoVolumes):
		return api.Errorf(api.NotSupported, "node %s cannot write the files of volume %s: %v", m.cfg.Name, data.Volume, err)
	case fillErr != nil:
		return err
	}
	return api.Errorf(api.Invalid, "node %s cannot give volume %s new data: %v", m.cfg.Name, data.Volume, err)
}

func (m *Manager) noSpaceError(name string, cause error) error {
	return api.Errorf(api.NoSpace, "the new data of volume %s does not fit on node %s: %v", name, m.cfg.Name, cause).
		WithHint("nothing has changed. Free some space on that node; to list the deleted data that it keeps, run: orch volume ls --deleted")
}

// createOrReplace implements installData.
func (m *Manager) createOrReplace(ctx context.Context, data newData) error {
	if !m.canCopy {
		return errNoVolumes
	}
	if m.isRemoved(data.Volume) {
		return api.Errorf(api.VolumeInUse, "node %s has not deleted the former volume %s yet", m.cfg.Name, data.Volume)
	}
	if err := m.prepareTrash(ctx); err != nil {
		return err
	}

	files, err := m.volumeFiles(ctx, data.Volume)
	switch {
	case errors.Is(err, runtime.ErrNoDirectory):
		return err
	case errors.Is(err, runtime.ErrNoVolume):
		return m.createWithData(ctx, data)
	case err != nil:
		return err
	case !data.Replace:
		return volumeExistsError(data.Volume)
	}
	return m.replaceData(ctx, data, files)
}

// volumeFiles asks the engine where the files of a volume are, and who uses them.
func (m *Manager) volumeFiles(ctx context.Context, name string) (runtime.VolumeFiles, error) {
	ctx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()
	return m.engine.VolumeFiles(ctx, name)
}

// stage fills a new entry of the trash with the data, on the disk of the given files, and then calls install.
func (m *Manager) stage(data newData, files runtime.VolumeFiles, install func(*trash.Entry) error) error {
	budget := m.trash.BudgetFor(files)
	reserve := func(bytes int64) error {
		err := budget.Reserve(bytes)
		if errors.Is(err, trash.ErrNoSpace) {
			return m.noSpaceError(data.Volume, err)
		}
		return err
	}
	if err := reserve(data.Size); err != nil {
		return err
	}

	entry := trash.Entry{Name: trash.Name(data.Volume, rand.Text(), time.Now()), Volume: data.Volume, Kind: api.DeletedKindVolume}
	if volume := m.localRecord(data.Volume); volume.Exists() {
		entry.Project = volume.Project
	}
	return m.trash.Stage(entry, files, func(root *os.Root) error { return data.Fill(root, reserve) }, install)
}

// createWithData creates a volume that this node's engine does not have. The complete data is restored like a deleted volume, so a
// failure leaves no volume behind.
func (m *Manager) createWithData(ctx context.Context, data newData) error {
	name := data.Volume
	volume := api.NamedVolume(name, "")
	if err := m.checkCreatable(ctx, volume); err != nil {
		return err
	}
	engineFiles, err := m.volumeFiles(ctx, runtime.EngineVolume)
	if err != nil {
		return err
	}

	return m.stage(data, engineFiles, func(entry *trash.Entry) error {
		ctx := m.state.Ctx
		if err := m.checkCreatable(ctx, volume); err != nil {
			return err
		}

		// A volume that the engine has lost keeps its record.
		w := m.state.View()
		entry.RestoringAs = name
		entry.Incarnation = w.Index.NextVolumeIncarnation(record.VolumeKey{Name: name, Engine: w.Engine}, time.Now())
		if lost := m.localRecord(name); lost.Exists() {
			entry.Incarnation = cmp.Or(lost.Incarnation, entry.Incarnation)
		}
		if err := m.trash.Save(entry); err != nil {
			return err
		}

		err := m.fillFromTrash(ctx, entry, volume, time.Time{})
		if err == nil {
			_, err = m.serveCreateVolume(ctx, rpc.CreateVolumeRequest{Volume: &volume})
		}
		if ctx.Err() == nil { // otherwise finishImports takes over
			entry.RestoringAs = ""
		}
		return err
	})
}

// checkCreatable returns an error unless this node may create a plain volume with data that comes from a user.
func (m *Manager) checkCreatable(ctx context.Context, volume api.Volume) error {
	name := volume.Source
	if err := m.checkSafeToWrite(ctx, volume); err != nil {
		return api.Errorf(api.VolumeInUse, "%v", err)
	}

	w := m.state.View()
	primary := w.PrimaryOf(name)
	if primary == nil {
		return nil
	}
	isMissing := primary.AwaitsRestore() || policy.Recovery(w).IsGone(name)
	if !isMissing && primary.Key.Engine != w.Engine {
		return api.Errorf(api.VolumeDiffers, "volume %s is now on node %s", name, primary.NodeName).WithHint("try again")
	}
	if len(primary.Options) > 0 {
		return api.Errorf(api.VolumeDiffers, "volume %s is missing, and had driver options", name).
			WithHint("stop its jobs and create it first: orch volume create %s --node NODE", name)
	}
	return m.state.Get(func(c *core.Core) error { return c.Volumes.CheckRecreate(name, time.Now()) })
}

// finishImports completes the volumes that an import was creating when the agent stopped. Their data had arrived in full.
func (m *Manager) finishImports(ctx context.Context) {
	for _, entry := range m.trash.List() {
		if entry.Staged == "" || entry.RestoringAs != entry.Volume {
			continue
		}
		for m.state.Ready() != nil {
			if !timing.Sleep(ctx, 100*time.Millisecond) {
				return
			}
		}

		if _, err := m.serveRestoreDeleted(ctx, rpc.RestoreDeletedRequest{Name: entry.Name, As: entry.Volume}); err != nil {
			m.log.WithError(err).WithField("volume", entry.Volume).Warn("failed to finish an interrupted import")
		}
	}
}

// replaceData replaces the data of a volume that this node's engine has.
func (m *Manager) replaceData(ctx context.Context, data newData, files runtime.VolumeFiles) error {
	name := data.Volume
	if err := m.checkDataReplaceable(ctx, name, files); err != nil {
		return err
	}

	fill := data.Fill
	data.Fill = func(root *os.Root, reserve func(int64) error) error {
		if err := trash.CopyOwnerAndMode(root, files); err != nil {
			return err
		}
		return fill(root, reserve)
	}

	var replaced bool
	swapErr := m.stage(data, files, func(entry *trash.Entry) (err error) {
		replaced, err = m.stopAndSwap(m.state.Ctx, entry, files)
		return err
	})
	if replaced {
		m.announce(name, api.EventVolumeReplaced, "its data was replaced; to find the former data, run: orch volume ls --deleted")
	}

	releaseErr := m.runFlow(func(c *core.Core, done func(error)) *flow.Flow { return c.Volumes.Release(name, replaced, done) })
	if err := cmp.Or(swapErr, releaseErr); err != nil {
		return err
	}
	return m.recordIfUnknown(m.state.Ctx, name)
}

// checkDataReplaceable returns an error if the data of a volume with the given files cannot be replaced now.
func (m *Manager) checkDataReplaceable(ctx context.Context, name string, files runtime.VolumeFiles) error {
	if err := trash.CheckReplaceable(files); err != nil {
		return api.Errorf(api.NotSupported, "node %s cannot replace the data of volume %s: %v", m.cfg.Name, name, err)
	}
	if lost, err := m.engine.LostVolumes(ctx, []string{name}); err != nil || len(lost) > 0 {
		return cmp.Or[error](err, api.Errorf(api.VolumeDiffers, "volume %s was not created by orch, and the --allow of node %s lacks %s",
			name, m.cfg.Name, api.AllowHostMounts))
	}
	if err := m.checkSafeToWrite(ctx, api.NamedVolume(name, files.BoundDir())); err != nil {
		return api.Errorf(api.VolumeInUse, "%v", err)
	}

	return m.state.AskLoop(ctx, func(loop state.Executor) error {
		loop.ListContainers(ctx)
		return m.state.Get(func(c *core.Core) error { return c.Volumes.CheckHold(name, files.UserIDs, time.Now()) })
	})
}

// stopAndSwap stops the tasks of a volume, and swaps its data with the staged data of an entry. The files are those from before the
// staging. The caller must release the volume.
func (m *Manager) stopAndSwap(ctx context.Context, entry *trash.Entry, before runtime.VolumeFiles) (replaced bool, err error) {
	name := entry.Volume
	files, err := m.volumeFiles(ctx, name)
	if err != nil {
		return false, err
	}
	if err := m.runFlow(func(c *core.Core, done func(error)) *flow.Flow { return c.Volumes.Hold(name, files.UserIDs, done) }); err != nil {
		return false, err
	}

	_, unlock := m.locks.Acquire(ctx, name)
	defer unlock()

	files, err = m.volumeFiles(ctx, name)
	if err != nil {
		return false, err
	}
	if files.Made != before.Made || files.Dir != before.Dir || m.isRemoved(name) {
		return false, api.Errorf(api.VolumeDiffers, "volume %s was removed in the meantime", name).WithHint("try again")
	}
	if users := slices.Sorted(maps.Keys(files.UserIDs)); len(users) > 0 {
		return false, api.Errorf(api.VolumeInUse, "container %s has started to use volume %s", users[0], name).WithHint("try again")
	}
	if err := trash.CheckReplaceable(files); err != nil {
		return false, err
	}
	return m.trash.Replace(entry, files)
}

// recordIfUnknown tells the cluster of a named volume that only the engine has known.
func (m *Manager) recordIfUnknown(ctx context.Context, name string) error {
	if m.localRecord(name).Exists() {
		return nil
	}
	anonymous, err := m.engine.TaskVolumes(ctx)
	if err != nil || slices.ContainsFunc(anonymous, func(volume runtime.TaskVolume) bool { return volume.Name == name }) {
		return err
	}

	volume := api.NamedVolume(name, "")
	_, err = m.serveCreateVolume(ctx, rpc.CreateVolumeRequest{Volume: &volume})
	return err
}

// runFlow runs a flow of the core to its end, and returns what it passes to done.
func (m *Manager) runFlow(start func(c *core.Core, done func(error)) *flow.Flow) error {
	ctx := m.state.Ctx
	return m.state.AskLoop(ctx, func(loop state.Executor) error {
		result := state.ErrStopping // a node that stops abandons its flows
		loop.RunFlow(ctx, func(c *core.Core) *flow.Flow { return start(c, func(err error) { result = err }) })
		return result
	})
}
