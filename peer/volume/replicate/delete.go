package replicate

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/runtime"
)

// Delete deletes a volume with its copy and history, if the engine has noted life with it. A directory that the volume stands for
// stays. Unless a person has named it, only what never was whole is deleted, and the rest is set aside.
// After an error it can be called again.
func (c *Copies) Delete(ctx context.Context, volume string, life int64, why erase.Reason) error {
	remove := func() error { return c.cfg.Engine.RemoveVolume(ctx, volume, life) }
	named := why == erase.Named
	files, err := c.cfg.Engine.VolumeFiles(ctx, volume)
	if errors.Is(err, runtime.ErrNoDirectory) && life != 0 && files.Made == life && files.Stands() == "" { // a copy may lie beside it
		if _, err := c.cfg.Engine.MakeVolume(ctx, api.NamedVolume(volume, ""), life); err != nil {
			return err
		}
		files, err = c.cfg.Engine.VolumeFiles(ctx, volume)
	}
	switch hidden := errors.As(err, new(runtime.HiddenError)); {
	case hidden && !named:
		return c.reportHidden(ctx, volume, err)
	case hidden, errors.Is(err, runtime.ErrNoDirectory):
		return erase.Do(why, volume, remove)
	case errors.Is(err, runtime.ErrNoVolume):
		return nil
	case err != nil:
		return err
	case life == 0, files.Made != life && (files.Made != 0 || !named): // this node has put nothing there
		return nil
	}
	stays := files.Stands() != "" || files.Made == 0 // the engine deletes no directory, and no volume that orch has not made
	if len(files.Writers) > 0 && !stays {
		return fmt.Errorf("container %s uses volume %s", strings.Join(files.Writers, ", "), volume)
	}
	_, end := c.cfg.Turns.Acquire(ctx, volume)
	defer end()
	p, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer p.Close()
	if !named {
		if err := c.rescue(ctx, volume, p, stays); err != nil {
			return err
		}
	}
	c.markGone(volume)
	if err := p.RemoveSiblings(why); err != nil { // first, since a container that has ended can keep the volume for a day
		return err
	}
	if stays {
		return erase.Do(why, volume, remove)
	}
	err = erase.Dir(why, files.Dir, remove)
	if errors.Is(err, erase.ErrMounted) {
		if _, told := c.undeleted.LoadOrStore(fmt.Sprint(volume, "/", life), true); !told {
			c.notify(volume, api.EventVolumeRemoved, "it is not deleted yet: %v, and has to be unmounted first", err)
		}
	}
	return err
}

// reportHidden tells the cluster that a volume stays, of which nobody can say whether it has data.
func (c *Copies) reportHidden(ctx context.Context, volume string, why error) error {
	lost, err := c.cfg.Engine.LostVolumes(ctx, []string{volume})
	if err == nil && len(lost) == 0 {
		c.notify(volume, api.EventVolumeRemoved, "orch does not need it any more, but cannot see whether it has data (%v). It stays until you run docker volume rm %s there", why, volume)
	}
	return err
}

// rescue sets aside the whole data of a volume that is about to be deleted. Stays says that its directory is not deleted with it.
func (c *Copies) rescue(ctx context.Context, volume string, p *paths.Parent, stays bool) error {
	if err := c.removeReplica(ctx, volume, p); err != nil || stays || p.IsEmpty(p.Data) {
		return err
	}
	if err := p.CheckReplaceable(); err != nil {
		return err
	}
	return c.cfg.Aside.Move(ctx, volume, p, p.Data, "what somebody had put into the volume "+volume+" of this node, which orch does not need any more")
}
