// Package aside keeps data that would otherwise be replaced: it gives them a volume of their own on the same disk, which the cluster
// lists and only a person removes.
package aside

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/runtime"
)

// Keeper sets data aside. All fields are needed.
type Keeper struct {
	Engine runtime.FilesDriver
	// Name returns a name that no volume has, for data of that volume.
	Name func(volume string) string
	// Record has the cluster list a new volume. It has a time limit of its own.
	Record func(context.Context, Record) error
	// Notify tells the cluster of an event about a volume.
	Notify func(volume string, t api.EventType, text string)
}

// Record is what the cluster lists of a volume with data that were set aside.
type Record struct {
	Volume api.Volume
	Made   int64  // what the engine has noted with it
	Of     string // the volume whose data it keeps
	Why    string // which data these are
	Filled bool   // it has them by now
}

// OnSameDisk returns a volume with the name as whose data will be on the same disk as those of another volume.
func OnSameDisk(files runtime.VolumeFiles, as string) api.Volume {
	dir := files.Stands()
	if dir == "" {
		return api.NamedVolume(as, "")
	}
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		dir = target
	}
	return api.NamedVolume(as, filepath.Join(filepath.Dir(dir), as))
}

// Move sets aside the tree dir in the place p of a volume, and leaves an empty directory there. It copies nothing. Why says which
// data these are.
func (k *Keeper) Move(ctx context.Context, volume string, p *paths.Parent, dir, why string) error {
	return k.Put(ctx, volume, p, why, func(to *paths.Parent) error { return to.Swap(p, dir) })
}

// Put makes an empty volume beside another one, whose place is p, and has fill give it data in one step. The cluster lists it
// before, so that no data are in a volume that nobody knows if the node dies. After an error, the next call uses the same volume.
func (k *Keeper) Put(ctx context.Context, volume string, p *paths.Parent, why string, fill func(to *paths.Parent) error) error {
	r := Record{Of: volume, Why: why}
	to, err := k.openTarget(ctx, p, &r)
	if err == nil {
		err = errors.Join(fill(to), to.Close())
	}
	if err != nil {
		return fmt.Errorf("data of volume %s cannot be set aside, and stay as they are: %w", volume, err)
	}
	text := fmt.Sprintf("the volume %s keeps %s", r.Volume.Source, why)
	r.Filled = true
	if err := k.Record(context.WithoutCancel(ctx), r); err != nil { // if Put failed now, its caller would fill a second volume
		text = fmt.Sprintf("%s. It is complete, but its record does not say so: %v", text, err)
	}
	k.Notify(volume, api.EventVolumeSetAside, text)
	return p.RemoveMeta(paths.AsideFile)
}

// openTarget returns an empty volume that the cluster lists, and completes r.
func (k *Keeper) openTarget(ctx context.Context, p *paths.Parent, r *Record) (to *paths.Parent, err error) {
	var as string
	files, err := k.Engine.VolumeFiles(ctx, r.Of)
	if err != nil {
		return nil, err
	}
	if _, err := p.LoadMeta(paths.AsideFile, &as); err != nil {
		return nil, err
	}
	if to = k.openEmpty(ctx, as); to == nil {
		as = k.Name(r.Of)
		if err := p.SaveMeta(paths.AsideFile, as); err != nil {
			return nil, err
		}
	}
	r.Volume = OnSameDisk(files, as)
	made, err := k.Engine.MakeVolume(ctx, r.Volume, time.Now().UnixMilli())
	if err == nil && to == nil {
		if to = k.openEmpty(ctx, as); to == nil {
			return nil, fmt.Errorf("there is a volume %s already", as)
		}
	}
	if r.Made = made.Made; err == nil {
		err = k.Record(ctx, *r)
	}
	if err != nil && to != nil {
		_ = to.Close()
	}
	return to, err
}

// openEmpty opens a volume that has no data and is not in use. It returns nil for all others.
func (k *Keeper) openEmpty(ctx context.Context, name string) *paths.Parent {
	if !api.ValidVolumeName(name) {
		return nil
	}
	files, err := k.Engine.VolumeFiles(ctx, name)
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
