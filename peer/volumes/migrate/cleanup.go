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

// saveMarker records that an incoming migration of a volume has begun, in a file in Config.Dir that is named after the volume. The file
// holds made: the incarnation with which the volume was created for this migration, or 0 if it existed before.
func (mig *Migrator) saveMarker(name string, made int64) error {
	if err := os.MkdirAll(mig.cfg.Dir, 0o700); err != nil {
		return err
	}
	path := filepath.Join(mig.cfg.Dir, name)
	if _, err := os.Stat(path); err == nil && made == 0 {
		return os.Chtimes(path, time.Time{}, time.Now()) // keep the incarnation of the earlier marker
	}
	return atomicfile.Save(path, []byte(strconv.FormatInt(made, 10)))
}

// loadMarker returns what saveMarker has recorded.
func (mig *Migrator) loadMarker(name string) (made int64, err error) {
	b, err := os.ReadFile(filepath.Join(mig.cfg.Dir, name))
	made, _ = strconv.ParseInt(string(b), 10, 64) // with 0, the volume stays
	return made, err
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
	left := false
	for _, n := range markers {
		info, err := n.Info()
		if err != nil || mig.cfg.Locks.IsLocked(n.Name()) || time.Since(info.ModTime()) < partialTTL {
			left = true
			continue
		}
		if err := mig.removePartial(n.Name()); err != nil {
			mig.cfg.Log.WithError(err).WithField("volume", n.Name()).Info("cannot remove an incomplete copy of a volume yet")
			left = true
		}
	}
	if left {
		time.AfterFunc(partialTTL, mig.removeAbandoned)
	}
}

// removePartial removes the data of an unfinished incoming migration. It also removes the volume if that was created for the migration
// and is still empty.
func (mig *Migrator) removePartial(name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ctx, end := mig.cfg.Locks.Acquire(ctx, name) // a migration that begins now must not count on files that are being removed
	defer end()
	made, err := mig.loadMarker(name)
	if err != nil {
		return err
	}
	v, err := mig.cfg.Engine.VolumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoVolume) && !errors.Is(err, runtime.ErrNoDirectory) || errors.As(err, new(runtime.HiddenError)) {
		mig.removeMarker(name)
		return nil
	}
	if err != nil {
		return err
	}
	p, err := paths.Open(v.Dir)
	if err != nil {
		return err
	}
	defer p.Close()
	if err := erase.Tree(erase.Unfinished, p.Root, p.Sibling(paths.PartialDir)); err != nil {
		return err
	}
	if p.IsEmpty(p.Data) && p.IsEmpty(p.Sibling(paths.ReplicaDir)) && made != 0 && len(v.Writers) == 0 {
		if err := erase.Dir(erase.Unfinished, v.Dir, func() error { return mig.cfg.Engine.RemoveVolume(ctx, name, made) }); err != nil {
			return err
		}
	}
	mig.removeMarker(name)
	return nil
}
