package replicate

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// exportPauses is how often an export freezes the containers before it gives up.
const exportPauses = 3

// An Exporter writes volumes and snapshots as tar archives. Unless the data is at rest, it first makes a temporary copy next to the
// volume, so that a slow reader holds up neither tasks nor snapshots.
type Exporter struct {
	rep       *Replicator
	markers   string // a directory with a file for each temporary copy, which contains its path
	leftovers []os.DirEntry
	roomAt    func(path string) (disk.Room, error)
}

// NewExporter returns an Exporter that notes its temporary copies in the directory markers, which it creates on demand.
func NewExporter(rep *Replicator, markers string, roomAt func(path string) (disk.Room, error)) *Exporter {
	leftovers, _ := os.ReadDir(markers) // without the directory there are no markers
	return &Exporter{rep: rep, markers: markers, leftovers: leftovers, roomAt: roomAt}
}

// RemoveLeftovers removes the temporary copies of an agent that has crashed.
func (x *Exporter) RemoveLeftovers() {
	for _, marker := range x.leftovers {
		x.removeScratch(marker.Name())
	}
}

// Volume writes the present data of a volume. If containers may write to it, they are frozen as for a snapshot.
func (x *Exporter) Volume(ctx context.Context, name string, maxPause time.Duration, w io.Writer) error {
	files, err := x.rep.cfg.Engine.VolumeFiles(ctx, name)
	if err != nil {
		return err
	}
	data, err := os.OpenRoot(files.Dir)
	if err != nil {
		return err
	}
	defer data.Close()

	if len(files.Writers) == 0 {
		return dirsync.WriteArchive(w, data, func() error {
			writers, err := x.checkInPlace(ctx, name, data)
			if err == nil && len(writers) > 0 { // a write through mmap may leave no trace in the files
				return dirsync.ErrChanged
			}
			return err
		})
	}

	return x.viaScratch(ctx, files.Dir, w, func(scratch string, checkRoom func(int64) error) (*snapshot.Store, error) {
		store, err := openScratch(scratch, checkRoom)
		if err != nil {
			return nil, err
		}
		if err := x.capture(ctx, name, data, maxPause, store, checkRoom); err != nil {
			return store, err
		}
		_, err = x.checkInPlace(ctx, name, data)
		return store, err
	})
}

// checkInPlace fails unless data is still the volume's directory, which a move or a removal takes apart. It returns the volume's writers.
func (x *Exporter) checkInPlace(ctx context.Context, name string, data *os.Root) (writers []string, err error) {
	files, err := x.rep.cfg.Engine.VolumeFiles(ctx, name)
	if err != nil {
		return nil, err
	}

	opened, openedErr := data.Stat(".")
	current, currentErr := os.Stat(files.Dir)
	if errors.Join(openedErr, currentErr) != nil || !os.SameFile(opened, current) {
		return nil, dirsync.ErrChanged
	}
	return files.Writers, nil
}

// capture takes a snapshot of a volume that is in use into an empty store. Its group is its own, so the volume's copies are not affected.
func (x *Exporter) capture(
	ctx context.Context, name string, data *os.Root, maxPause time.Duration, store *snapshot.Store, checkRoom func(int64) error,
) error {
	source := dirsync.NewStoreSource(data, dirsync.State{})
	source.Throttled = true
	source.Thorough = true
	group := &volumeGroup{Replicator: x.rep, names: []string{name}, volumes: []*volume{{data: data}}, sources: []*dirsync.Source{source}}

	source.Progress = func(round dirsync.Round) error { return checkRoom(round.Allocated - round.Read) }
	if _, err := source.Round(writersRunning, store.Add); err != nil {
		return err
	}

	for attempt := 1; ; attempt++ {
		pass, err := group.pauseOnce(ctx, maxPause, store)
		if api.CodeOf(err) == api.VolumeInUse && attempt < exportPauses {
			continue
		}
		if err != nil {
			return err
		}

		if err := store.Prepare(pass.snapshotTime, source.Names()); err != nil {
			return err
		}
		return snapshot.CommitOrAbort([]*snapshot.Store{store})
	}
}

// pauseOnce adds the changes of the group's only volume to a store: first while the containers run, and then while they are frozen.
// The error has the code VolumeInUse if the pause has failed, so that another one may succeed.
func (g *volumeGroup) pauseOnce(ctx context.Context, maxPause time.Duration, store *snapshot.Store) (passResult, error) {
	watched := g.watch()
	defer watched.close()

	source := g.sources[0]
	source.Progress = func(dirsync.Round) error { return ctx.Err() }
	if _, err := source.Round(writersRunning, store.Add); err != nil {
		return passResult{}, err
	}
	watched.collect() // after an overflow, the pass walks the tree

	// These changes will not be read again, so store them even if the pass has failed.
	pass, passErr := g.finalPass(ctx, Update{MaxPause: maxPause}, watched)
	for _, steps := range pass.steps {
		for _, step := range steps {
			if err := store.Add(step); err != nil {
				return pass, err
			}
		}
	}
	if passErr != nil {
		return pass, api.Errorf(api.VolumeInUse, "%v", passErr)
	}
	return pass, nil
}

// SnapshotOf writes a snapshot that this node has of a volume.
func (x *Exporter) SnapshotOf(ctx context.Context, name string, at time.Time, w io.Writer) error {
	dir, err := x.rep.snapshotSource(ctx, name, at)
	if err != nil {
		return err
	}
	return x.Snapshot(ctx, dir, at, w)
}

// Snapshot writes a snapshot from the copy next to a data directory. The copy can be updated meanwhile.
func (x *Exporter) Snapshot(ctx context.Context, dataDir string, at time.Time, w io.Writer) error {
	volumeCopy := siblingPath(dataDir, copyDir)
	return x.viaScratch(ctx, dataDir, w, func(scratch string, checkRoom func(int64) error) (*snapshot.Store, error) {
		size, err := paths.DiskUsage(ctx, snapshot.FilesIn(volumeCopy))
		if err != nil {
			return nil, err
		}
		if err := checkRoom(int64(size)); err != nil {
			return nil, err
		}

		clone := func(root *os.Root, from, to string) error { return snapshot.Clone(ctx, root, from, to) }
		if err := paths.InCommonRoot(volumeCopy, scratch, clone); err != nil {
			return nil, err
		}
		store, err := openScratch(scratch, checkRoom)
		if err != nil {
			return nil, err
		}
		return store, store.Rollback(at)
	})
}

func siblingPath(dataDir, name string) string {
	parent := paths.Parent{Data: filepath.Base(dataDir)}
	return filepath.Join(filepath.Dir(dataDir), parent.Sibling(name))
}

// openScratch opens a temporary copy, which stops changing once the disk is nearly full.
func openScratch(dir string, checkRoom func(int64) error) (*snapshot.Store, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	store, err := snapshot.Open(root, func() error { return checkRoom(0) })
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	if err := snapshot.CommitOrAbort([]*snapshot.Store{store}); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return store, nil
}

// A scratchFiller makes a copy in an empty directory. It returns the store if it has opened one, even with an error. The function
// checkRoom fails if the export is canceled, or the disk cannot take so many more bytes.
type scratchFiller func(dir string, checkRoom func(bytes int64) error) (*snapshot.Store, error)

// viaScratch has fill make a temporary copy next to a data directory, and writes its snapshot.
func (x *Exporter) viaScratch(ctx context.Context, dataDir string, w io.Writer, fill scratchFiller) error {
	id := rand.Text()
	scratch := siblingPath(dataDir, "orch-export-"+id)
	if err := os.MkdirAll(x.markers, 0o700); err != nil {
		return err
	}
	if err := atomicfile.Save(filepath.Join(x.markers, id), []byte(scratch)); err != nil {
		return err
	}
	defer x.removeScratch(id)
	if err := os.Mkdir(scratch, 0o700); err != nil {
		return err
	}

	// A round keeps only the text of an error, so the cause travels in the context.
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	store, err := fill(scratch, func(bytes int64) error {
		if err := x.checkRoom(scratch, bytes); err != nil {
			abort(err)
		}
		return context.Cause(ctx)
	})
	if store != nil {
		defer store.Close()
	}
	if err == nil {
		err = store.BuildTree()
	}
	if err == nil {
		err = store.Detach() // otherwise every file would have a second link, and so be remembered by WriteArchive
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return err
	}
	return ExportDir(filepath.Join(scratch, snapshot.DetachedTree), w)
}

// checkRoom fails if the disk of dir would be nearly full after so many more bytes. The tasks that use the disk need what is left.
func (x *Exporter) checkRoom(dir string, bytes int64) error {
	room, err := x.roomAt(dir)
	if err != nil || room.Size == 0 { // some file systems do not report their size
		return err
	}

	needed := max(bytes, 0) + min(room.Size/20, 256<<20)
	if room.Free < needed {
		return api.Errorf(api.NoSpace, "the temporary copy needs %s more disk space", api.Bytes(needed-room.Free))
	}
	return nil
}

// ExportDir writes a directory to which nobody writes.
func ExportDir(dir string, w io.Writer) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return dirsync.WriteArchive(w, root, func() error { return nil })
}

// removeScratch removes a temporary copy, and then its marker. After a failure, the next agent tries again.
func (x *Exporter) removeScratch(id string) {
	marker := filepath.Join(x.markers, id)
	scratch, err := os.ReadFile(marker)
	if err == nil && len(scratch) > 0 {
		err = eraseScratch(string(scratch))
	}
	if err == nil {
		err = eraseScratch(marker)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		x.rep.cfg.Log.WithError(err).Warn("failed to remove the temporary copy of an exported volume")
	}
}

func eraseScratch(path string) error {
	parent, err := os.OpenRoot(filepath.Dir(path))
	if errors.Is(err, fs.ErrNotExist) { // the volume has been removed
		return nil
	}
	if err != nil {
		return err
	}
	defer parent.Close()
	return erase.Tree(erase.Scratch, parent, filepath.Base(path))
}
