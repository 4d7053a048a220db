package volumes

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/trash"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// This file exports and imports volumes as tar archives.

// ExportVolume implements [api.Service].
func (m *Manager) ExportVolume(ctx context.Context, export api.VolumeExport, archive io.Writer) error {
	source := api.VolumeCreation{From: export.Name, At: record.TimeOrNil(export.At)}
	node, req, err := m.locateExport(ctx, source, source.At != nil)
	if err != nil {
		return err
	}
	return m.transferArchive(ctx, node, req, nil, archive)
}

// locateExport returns the node that has the data which the fields From, At and Node select, and the request to export it there. For a
// live volume, that is a snapshot or the present data.
func (m *Manager) locateExport(ctx context.Context, source api.VolumeCreation, ofSnapshot bool) (api.NodeID, archiveRequest, error) {
	req := archiveRequest{Volume: source.From}
	if err := m.state.Ready(); err != nil {
		return "", req, err
	}

	if api.IsDeletedVolumeName(source.From) {
		deleted, err := m.findDeleted(ctx, source.From, source.Node)
		if err == nil {
			req.At, err = deletedSnapshot(deleted, source.At)
		}
		return deleted.Node, req, err
	}

	entries, err := m.Volume(ctx, source.From)
	if err != nil {
		return "", req, err
	}
	var node api.NodeID
	if ofSnapshot {
		node, req.At, err = m.findSnapshot(ctx, source, entries)
	} else {
		node, err = m.nodeWithLiveData(entries)
	}
	return node, req, err
}

// nodeWithLiveData returns the node with the data that tasks use, given the listing of a volume.
func (m *Manager) nodeWithLiveData(entries []api.VolumeCopy) (api.NodeID, error) {
	first := entries[0]
	if first.Path != "" { // an anonymous volume
		return first.Node, nil
	}
	if first.Shared {
		return "", api.Errorf(api.NotSupported, "volume %s is on network storage", first.Name).WithHint("back it up on its file server")
	}

	// A global job has a volume on each node.
	if own := findEntry(entries, first.Name, m.state.ID); own != nil && own.Used && m.state.View().Index.IsMountedByGlobalJob(first.Name) {
		return own.Node, nil
	}

	w := m.state.View()
	primary := w.PrimaryOf(first.Name)
	switch {
	case primary == nil || primary.Lost || primary.AwaitsRestore():
		return "", api.Errorf(api.VolumeNotFound, "no node has the live data of volume %s", first.Name).
			WithHint(exportSnapshotHint, first.Name)
	case !w.IsReachable(primary):
		return "", api.Errorf(api.NodeUnreachable, "volume %s is on node %s, which is down", first.Name, w.NameOf(w.NodeOfVolume(primary))).
			WithHint(exportSnapshotHint, first.Name)
	}
	return w.NodeOfVolume(primary), nil
}

const exportSnapshotHint = "if it has a copy, export the newest snapshot: orch volume export %s --at 0s"

// ImportVolume implements [api.Service].
func (m *Manager) ImportVolume(ctx context.Context, load api.VolumeImport, archive io.Reader) ([]api.VolumeCopy, error) {
	if err := (api.VolumeCreation{Name: load.Name}).Validate(); err != nil {
		return nil, err
	}
	node, err := m.nodeForNewData(ctx, load.Name, load.Replace)
	if err != nil {
		return nil, err
	}

	req := archiveRequest{Volume: load.Name, Import: true, Replace: load.Replace}
	if err := m.transferArchive(ctx, node, req, archive, io.Discard); err != nil {
		return nil, err
	}

	entries, err := m.Volume(ctx, load.Name)
	if api.CodeOf(err) == api.VolumeNotFound { // the record of a new volume is still on its way
		m.waitForRecord(ctx, record.VolumeKey{Name: load.Name, Engine: m.state.View().Node(node).Engine()})
		entries, _ = m.Volume(ctx, load.Name) // the import has succeeded, whatever the listing says
	}
	return entries, nil
}

// serveArchive exports or imports a volume of this node.
func (m *Manager) serveArchive(ctx context.Context, req archiveRequest, in io.Reader, out io.Writer) error {
	if !m.canCopy {
		return api.Errorf(api.Invalid, "node %s: %v", m.cfg.Name, errNoVolumes)
	}
	if req.Import {
		return m.importHere(ctx, req, in)
	}

	// The error cannot reach a client that has received a part of the archive, so it is logged too.
	log := m.log.WithField("volume", req.Volume)
	log.Info("client is exporting a volume")
	if err := m.exportHere(ctx, req, out); err != nil {
		log.WithError(err).Warn("failed to export a volume")
		return m.explainExportError(req, err)
	}
	return nil
}

func (m *Manager) importHere(ctx context.Context, req archiveRequest, archive io.Reader) error {
	fill := func(root *os.Root, reserve func(bytes int64) error) error {
		dest, err := m.destinationOf(ctx, req.Volume)
		if err != nil {
			return err
		}

		err = dirsync.ReadArchive(archive, root, dest, func(bytes int64) error { return errors.Join(ctx.Err(), reserve(bytes)) })
		if errors.As(err, new(dirsync.UnclearLayoutError)) {
			return api.Errorf(api.Invalid, "%v", err).WithHint(repackHint, req.Volume)
		}
		if errors.Is(err, dirsync.ErrBadArchive) {
			return api.Errorf(api.Invalid, "%v", err)
		}
		return err
	}
	return m.installData(ctx, newData{Volume: req.Volume, Replace: req.Replace, Fill: fill})
}

const repackHint = "nothing has changed. orch strips only backup/NAME, or the path at which an existing job mounts the volume. " +
	"Create that job first, or unpack the archive as root and import the right directory: tar -cC DIRECTORY . | orch volume import %s"

// destinationOf returns what this node knows about a volume that is being imported.
func (m *Manager) destinationOf(ctx context.Context, name string) (dest dirsync.Destination, err error) {
	index := m.state.View().Index
	for _, job := range index.JobsWithSource(name) {
		for _, mount := range index.Job(job).Spec.Volumes {
			alone := api.Job{Volumes: []api.Volume{mount}}
			if alone.Mounts(name) || alone.ReadsCopy(name) {
				dest.MountPaths = append(dest.MountPaths, mount.Target)
			}
		}
	}

	files, err := m.volumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoVolume) {
		return dest, nil
	}
	if err != nil {
		return dest, err
	}
	dest.Present = os.DirFS(files.Dir)

	anonymous, err := m.engine.TaskVolumes(ctx)
	for _, volume := range anonymous {
		if volume.Name == name {
			dest.MountPaths = append(dest.MountPaths, volume.Path)
		}
	}
	return dest, err
}

func (m *Manager) exportHere(ctx context.Context, req archiveRequest, archive io.Writer) error {
	if api.IsDeletedVolumeName(req.Volume) {
		m.trash.Locate(ctx)
		return m.trash.Use(req.Volume, func(entry *trash.Entry) error {
			if req.At.IsZero() {
				return replicate.ExportDir(entry.Path(trash.Data), archive)
			}
			return m.exporter.Snapshot(ctx, entry.Path(trash.Data), req.At, archive)
		})
	}
	if !req.At.IsZero() {
		return m.exporter.SnapshotOf(ctx, req.Volume, req.At, archive)
	}

	// The caller's view may be out of date. The volume of a copy is empty, and that of a former primary is outdated.
	own := m.localVolume(req.Volume).Record
	if own.IsCopy() || own.IsOutdated() {
		return dirsync.ErrChanged
	}
	if err := m.fillFromCopy(ctx, req.Volume); err != nil {
		return err
	}

	demand, _ := policy.Copies(m.state.View()).DemandOf(req.Volume)
	return m.exporter.Volume(ctx, req.Volume, time.Duration(demand.MaxPause), archive)
}

// explainExportError gives a failed export its error code and hint.
func (m *Manager) explainExportError(req archiveRequest, err error) error {
	const readDirectly = "a volume is read directly, without a pause or a copy, while its jobs are stopped"
	failure := func(code api.Code) *api.Error { return api.Errorf(code, "node %s: %v", m.cfg.Name, err) }

	lacksSpace := api.CodeOf(err) == api.NoSpace || disk.IsFull(err)
	switch {
	case lacksSpace && !req.At.IsZero():
		return failure(api.NoSpace).WithHint("free some disk space on that node, and try again")
	case lacksSpace:
		return failure(api.NoSpace).WithHint("free some disk space; %s", readDirectly)
	case api.CodeOf(err) == api.VolumeInUse:
		return failure(api.VolumeInUse).WithHint("%s", readDirectly)
	case errors.Is(err, dirsync.ErrChanged):
		return failure(api.VolumeInUse).WithHint("a task has started on the volume, or the volume has moved; try again")
	case errors.Is(err, runtime.ErrNoVolume) || errors.Is(err, trash.ErrNotFound):
		return failure(api.VolumeNotFound)
	case errors.As(err, new(runtime.HiddenError)):
		return failure(api.NotSupported)
	}
	return failure(api.Internal)
}
