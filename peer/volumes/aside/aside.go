// Package aside preserves data that orch would otherwise overwrite or delete, such as what an old primary wrote after a failover. It
// moves them to a new volume on the same disk, which the cluster lists and only a user removes. Users see this as "set aside".
package aside

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
)

// Saver sets data aside in new volumes. All fields are required.
type Saver struct {
	Engine runtime.FilesDriver
	// Name returns an unused name for a volume that will hold data of the given volume.
	Name func(volume string) string
	// Record adds the new volume to the cluster's table, or updates it there. It applies its own timeout.
	Record func(context.Context, Record) error
	// Notify publishes a cluster event about a volume.
	Notify func(volume string, t api.EventType, text string)
}

// Record describes, for the cluster's table, a volume that holds data that were set aside.
type Record struct {
	Volume      api.Volume
	Incarnation int64  // the incarnation with which the engine has labelled the new volume
	Origin      string // the name of the volume that the data came from
	Description string // a description of the data, for users
	Filled      bool   // the data have arrived in the new volume
}

// OnSameDisk returns the definition of a new volume whose data will be on the same disk as an existing volume's files.
func OnSameDisk(files runtime.VolumeFiles, name string) api.Volume {
	dir := files.BoundDir()
	if dir == "" {
		// The engine chooses the directory of both volumes.
		return api.NamedVolume(name, "")
	}

	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	sibling := filepath.Join(filepath.Dir(dir), name)
	return api.NamedVolume(name, sibling)
}

// Move sets aside the directory dir of p, which is the parent directory of the volume, and leaves an empty directory in its place. It
// renames and does not copy. The text why describes the data for users.
func (s *Saver) Move(ctx context.Context, volume string, p *paths.Parent, dir, why string) error {
	return s.Put(ctx, volume, p, why, func(to *paths.Parent) error { return to.Swap(p, dir) })
}

// Put saves data that would otherwise be overwritten or deleted. It creates an empty volume on the same disk as the given
// volume, and calls fill, which must install the data atomically. The text why describes the data to users. A retry after
// an error reuses the new volume.
func (s *Saver) Put(ctx context.Context, volume string, parent *paths.Parent, why string, fill func(to *paths.Parent) error) error {
	record := Record{Origin: volume, Description: why}
	if err := s.fillTarget(ctx, parent, &record, fill); err != nil {
		return fmt.Errorf("failed to set aside the data of volume %s; the data is unchanged: %w", volume, err)
	}

	text := fmt.Sprintf("volume %s contains %s", record.Volume.Source, why)
	record.Filled = true
	if err := s.Record(context.WithoutCancel(ctx), record); err != nil {
		// Only report the error. If Put failed now, its caller would fill a second volume.
		text = fmt.Sprintf("%s. All data was saved, but the volume could not be marked as complete: %v", text, err)
	}
	s.Notify(volume, api.EventVolumeSetAside, text)

	return parent.RemoveMeta(paths.AsideFile)
}

// fillTarget opens the volume that receives the data, records it in the cluster, and calls fill on it.
func (s *Saver) fillTarget(ctx context.Context, parent *paths.Parent, record *Record, fill func(*paths.Parent) error) error {
	target, err := s.openTarget(ctx, parent, record)
	if err != nil {
		return err
	}

	// Record the volume first, so that a crash never leaves data in a volume that nobody knows of.
	if err := s.Record(ctx, *record); err != nil {
		_ = target.Close()
		return err
	}

	err = fill(target)
	return errors.Join(err, target.Close())
}

// openTarget creates or reuses the empty volume that will receive the data, and describes it in the record. The caller
// must close the result.
func (s *Saver) openTarget(ctx context.Context, parent *paths.Parent, record *Record) (*paths.Parent, error) {
	sourceFiles, err := s.Engine.VolumeFiles(ctx, record.Origin)
	if err != nil {
		return nil, err
	}

	// Reuse the volume of an earlier attempt, if there is one and it is still empty.
	var earlierName string
	if _, err := parent.LoadMeta(paths.AsideFile, &earlierName); err != nil {
		return nil, err
	}
	target := s.openEmpty(ctx, earlierName)
	if target == nil {
		return s.createTarget(ctx, parent, sourceFiles, record)
	}

	if err := s.ensureVolume(ctx, OnSameDisk(sourceFiles, earlierName), record); err != nil {
		_ = target.Close()
		return nil, err
	}
	return target, nil
}

// createTarget creates and opens an empty volume with a new name, and describes it in the record.
func (s *Saver) createTarget(
	ctx context.Context, parent *paths.Parent, sourceFiles runtime.VolumeFiles, record *Record,
) (*paths.Parent, error) {
	// Save the name first, so that a retry finds the volume.
	name := s.Name(record.Origin)
	if err := parent.SaveMeta(paths.AsideFile, name); err != nil {
		return nil, err
	}
	if err := s.ensureVolume(ctx, OnSameDisk(sourceFiles, name), record); err != nil {
		return nil, err
	}

	target := s.openEmpty(ctx, name)
	if target == nil {
		return nil, fmt.Errorf("volume %s already exists", name)
	}
	return target, nil
}

// ensureVolume creates a volume unless it exists, and stores its definition and incarnation in the record.
func (s *Saver) ensureVolume(ctx context.Context, volume api.Volume, record *Record) error {
	created, err := s.Engine.MakeVolume(ctx, volume, time.Now().UnixMilli())
	if err != nil {
		return err
	}

	record.Volume = volume
	record.Incarnation = created.Made
	return nil
}

// openEmpty opens the parent directory of the named volume. It returns nil unless the volume exists, has no data and is
// not in use.
func (s *Saver) openEmpty(ctx context.Context, name string) *paths.Parent {
	if !api.ValidVolumeName(name) {
		return nil
	}
	files, err := s.Engine.VolumeFiles(ctx, name)
	if err != nil || len(files.Writers) > 0 {
		return nil
	}

	parent, err := paths.Open(files.Dir)
	if err != nil {
		return nil
	}

	content, err := parent.Content()
	if err != nil || content != paths.Empty {
		_ = parent.Close()
		return nil
	}
	return parent
}
