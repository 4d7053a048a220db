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
	Volume api.Volume
	Made   int64  // the incarnation with which the engine has labelled the new volume
	Of     string // the name of the volume that the data came from
	Why    string // a description of the data, for users
	Filled bool   // the data have arrived in the new volume
}

// OnSameDisk returns the definition of a volume named as, whose data will be on the same disk as the volume that files describes.
func OnSameDisk(files runtime.VolumeFiles, as string) api.Volume {
	dir := files.BoundDir()
	if dir == "" {
		return api.NamedVolume(as, "")
	}
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		dir = target
	}
	return api.NamedVolume(as, filepath.Join(filepath.Dir(dir), as))
}

// Move sets aside the directory dir of p, which is the parent directory of the volume, and leaves an empty directory in its place. It
// renames and does not copy. The text why describes the data for users.
func (s *Saver) Move(ctx context.Context, volume string, p *paths.Parent, dir, why string) error {
	return s.Put(ctx, volume, p, why, func(to *paths.Parent) error { return to.Swap(p, dir) })
}

// Put creates an empty volume on the same disk as the given one, whose parent directory is p, and calls fill to install data in it
// atomically. The new volume is recorded in the cluster first, so a crash never leaves data in a volume that nobody knows of. After an
// error, the next call reuses the same volume.
func (s *Saver) Put(ctx context.Context, volume string, p *paths.Parent, why string, fill func(to *paths.Parent) error) error {
	r := Record{Of: volume, Why: why}
	to, err := s.openTarget(ctx, p, &r)
	if err == nil {
		err = errors.Join(fill(to), to.Close())
	}
	if err != nil {
		return fmt.Errorf("failed to set aside the data of volume %s; the data is unchanged: %w", volume, err)
	}
	text := fmt.Sprintf("volume %s contains %s", r.Volume.Source, why)
	r.Filled = true
	if err := s.Record(context.WithoutCancel(ctx), r); err != nil { // if Put failed now, its caller would fill a second volume
		text = fmt.Sprintf("%s. The volume is complete, but could not be marked as complete: %v", text, err)
	}
	s.Notify(volume, api.EventVolumeSetAside, text)
	return p.RemoveMeta(paths.AsideFile)
}

// openTarget creates or reuses the empty volume that will receive the data of r.Of, and records it in the cluster. It sets r.Volume and
// r.Made.
func (s *Saver) openTarget(ctx context.Context, p *paths.Parent, r *Record) (to *paths.Parent, err error) {
	var as string
	files, err := s.Engine.VolumeFiles(ctx, r.Of)
	if err != nil {
		return nil, err
	}
	if _, err := p.LoadMeta(paths.AsideFile, &as); err != nil {
		return nil, err
	}
	to = s.openEmpty(ctx, as)
	if to == nil {
		as = s.Name(r.Of)
		if err := p.SaveMeta(paths.AsideFile, as); err != nil {
			return nil, err
		}
	}
	r.Volume = OnSameDisk(files, as)
	made, err := s.Engine.MakeVolume(ctx, r.Volume, time.Now().UnixMilli())
	if err == nil && to == nil {
		to = s.openEmpty(ctx, as)
		if to == nil {
			return nil, fmt.Errorf("volume %s already exists", as)
		}
	}
	r.Made = made.Made
	if err == nil {
		err = s.Record(ctx, *r)
	}
	if err != nil && to != nil {
		_ = to.Close()
	}
	return to, err
}

// openEmpty opens the parent directory of the named volume if that exists, has no data and is not in use. Otherwise it returns nil.
func (s *Saver) openEmpty(ctx context.Context, name string) *paths.Parent {
	if !api.ValidVolumeName(name) {
		return nil
	}
	files, err := s.Engine.VolumeFiles(ctx, name)
	if err != nil || len(files.Writers) > 0 {
		return nil
	}
	p, err := paths.Open(files.Dir)
	if err != nil {
		return nil
	}
	if has, err := p.Content(); err != nil || has != paths.Empty {
		_ = p.Close()
		return nil
	}
	return p
}
