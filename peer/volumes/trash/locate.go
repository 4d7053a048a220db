package trash

import (
	"context"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This file finds entries again after the engine's directory has moved, as when Docker gets another data-root.

const (
	locateEvery = time.Minute
	locateWait  = 2 * time.Second // an engine that hangs must not delay evictions or listings
)

// dirInEngine returns the directory of an entry below the directory with the engine's volumes. Docker takes every directory next to its
// volumes for a volume, so entries are stored in one that it already has.
func dirInEngine(volumesDir, unique string) string {
	return filepath.Join(volumesDir, runtime.EngineVolume, "orch-deleted", unique)
}

// HasMissing reports whether the directory of an entry is not where its record says.
func (b *Bin) HasMissing() bool {
	for _, entry := range b.all() {
		if entry.BoundDir == "" && !mayExist(entry.Dir) {
			return true
		}
	}
	return false
}

// Locate updates the records of the entries that have moved with the engine's directory. If that directory was copied, the engine's
// current one counts, since data can only be restored within a disk.
func (b *Bin) Locate(ctx context.Context) {
	if b.isEmpty() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, locateWait)
	defer cancel()
	files, err := b.cfg.VolumeFiles(ctx, runtime.EngineVolume)
	if err != nil {
		return // the records stay as they are until the engine answers
	}

	for _, entry := range b.all() {
		dir := dirInEngine(diskOf(files), filepath.Base(entry.Dir))
		isThere := exists(dir) || exists(dir+erasingSuffix)
		if entry.BoundDir != "" || dir == entry.Dir || !isThere {
			continue
		}

		b.logFailure(entry, b.Use(entry.Name, func(entry *Entry) error {
			entry.Dir = dir
			return b.Save(entry)
		}))
	}
}
