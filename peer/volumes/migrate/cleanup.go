package migrate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// notCreated is the incarnation in the marker of a volume that existed before its migration.
const notCreated = 0

// saveMarker writes a marker file for an incoming volume, so that an abandoned transfer can be cleaned up later. If the
// transfer created the volume, incarnation is the number that the volume was labelled with. Otherwise it is notCreated.
func (mig *Migrator) saveMarker(name string, incarnation int64) error {
	if err := os.MkdirAll(mig.cfg.Dir, 0o700); err != nil {
		return err
	}

	path := filepath.Join(mig.cfg.Dir, name)
	_, err := os.Stat(path)
	markerExists := err == nil
	if markerExists && incarnation == notCreated {
		// Keep the incarnation in the earlier marker, and only renew its modification time.
		return os.Chtimes(path, time.Time{}, time.Now())
	}
	return atomicfile.Save(path, []byte(strconv.FormatInt(incarnation, 10)))
}

// loadMarker returns the incarnation that saveMarker has recorded. An unreadable marker yields notCreated, so that the
// volume is kept.
func (mig *Migrator) loadMarker(name string) (int64, error) {
	data, err := os.ReadFile(filepath.Join(mig.cfg.Dir, name))
	incarnation, _ := strconv.ParseInt(string(data), 10, 64)
	return incarnation, err
}

func (mig *Migrator) removeMarker(name string) {
	markers, err := os.OpenRoot(mig.cfg.Dir)
	if err == nil {
		err = errors.Join(erase.File(erase.Scratch, markers, name), markers.Close())
	}
	if err != nil && !isNotExist(err) {
		mig.cfg.Log.WithError(err).WithField("volume", name).Warn("failed to remove the marker of a volume transfer")
	}
}

// removeAbandoned removes the data of incoming migrations that nobody has resumed within partialTTL. If others remain, it schedules
// itself again.
func (mig *Migrator) removeAbandoned() {
	markers, _ := os.ReadDir(mig.cfg.Dir) // without the directory there are no markers

	removed := 0
	for _, marker := range markers {
		if !mig.isAbandoned(marker) {
			continue
		}

		volume := marker.Name()
		if err := mig.removePartial(volume); err != nil {
			mig.cfg.Log.WithError(err).WithField("volume", volume).Info("cannot remove an incomplete copy of a volume yet")
			continue
		}
		removed++
	}

	if removed < len(markers) {
		time.AfterFunc(partialTTL, mig.removeAbandoned)
	}
}

// isAbandoned reports whether a marker has expired, and nobody is working on its volume.
func (mig *Migrator) isAbandoned(marker os.DirEntry) bool {
	info, err := marker.Info()
	if err != nil {
		return false
	}
	if mig.cfg.Locks.IsLocked(marker.Name()) {
		return false
	}
	return time.Since(info.ModTime()) >= partialTTL
}

// removePartial cleans up after an abandoned transfer of a volume to this node. It deletes what the transfer has left, and
// then the marker file that tracks the transfer.
func (mig *Migrator) removePartial(name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	// A migration that begins now must not count on files that are being removed.
	ctx, unlock := mig.cfg.Locks.Acquire(ctx, name)
	defer unlock()

	incarnation, err := mig.loadMarker(name)
	if err != nil {
		return err
	}

	files, err := mig.cfg.Engine.VolumeFiles(ctx, name)
	if isGoneOrHidden(err) {
		mig.removeMarker(name)
		return nil
	}
	if err != nil {
		return err
	}

	if err := mig.erasePartial(ctx, name, files, incarnation); err != nil {
		return err
	}
	mig.removeMarker(name)
	return nil
}

// isGoneOrHidden reports whether err says that the engine has no such volume, or that the agent cannot see its files. A
// volume that only lacks its directory is not gone, because its disk may be unmounted.
func isGoneOrHidden(err error) bool {
	gone := errors.Is(err, runtime.ErrNoVolume) && !errors.Is(err, runtime.ErrNoDirectory)
	return gone || errors.As(err, new(runtime.HiddenError))
}

// erasePartial deletes the partly received data of a volume. It also deletes the volume if the migration created it,
// and it is still empty and unused.
func (mig *Migrator) erasePartial(ctx context.Context, name string, files runtime.VolumeFiles, incarnation int64) error {
	parent, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer parent.Close()

	if err := erase.Tree(erase.Unfinished, parent.Root, parent.Sibling(paths.PartialDir)); err != nil {
		return err
	}

	empty := parent.IsEmpty(parent.Data) && parent.IsEmpty(parent.Sibling(paths.CopyDir))
	inUse := len(files.Writers) > 0
	if incarnation == notCreated || !empty || inUse {
		return nil
	}
	return erase.Dir(erase.Unfinished, files.Dir, func() error {
		return mig.cfg.Engine.RemoveVolume(ctx, name, incarnation)
	})
}
