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

// Beside returns a volume with the name as whose data will be on the same disk as those of another volume.
func Beside(files runtime.VolumeFiles, as string) api.Volume {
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
func (k *Keeper) Move(ctx context.Context, volume string, p *paths.Place, dir, why string) error {
	return k.Put(ctx, volume, p, why, func(to *paths.Place) error { return to.Swap(p, dir) })
}

// Put makes an empty volume beside another one, whose place is p, and has fill give it data in one step. The cluster lists it
// before, so that no data are in a volume that nobody knows if the node dies. After an error, the next call uses the same volume.
func (k *Keeper) Put(ctx context.Context, volume string, p *paths.Place, why string, fill func(to *paths.Place) error) error {
	r := Record{Of: volume, Why: why}
	to, err := k.open(ctx, p, &r)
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
	return p.Forget(paths.Aside)
}

// open returns an empty volume that the cluster lists, and completes r.
func (k *Keeper) open(ctx context.Context, p *paths.Place, r *Record) (to *paths.Place, err error) {
	var as string
	files, err := k.Engine.VolumeFiles(ctx, r.Of)
	if err != nil {
		return nil, err
	}
	if _, err := p.Load(paths.Aside, &as); err != nil {
		return nil, err
	}
	if to = k.empty(ctx, as); to == nil {
		as = k.Name(r.Of)
		if err := p.Save(paths.Aside, as); err != nil {
			return nil, err
		}
	}
	r.Volume = Beside(files, as)
	made, err := k.Engine.MakeVolume(ctx, r.Volume, time.Now().UnixMilli())
	if err == nil && to == nil {
		if to = k.empty(ctx, as); to == nil {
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

// empty opens a volume that has no data and is not in use. It returns nil for all others.
func (k *Keeper) empty(ctx context.Context, name string) *paths.Place {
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
	if has, err := p.Has(); err != nil || has != paths.None {
		_ = p.Close()
		return nil
	}
	return p
}
