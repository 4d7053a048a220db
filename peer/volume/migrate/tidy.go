package migrate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/atomicfile"
)

// A note is a file with the name of a volume of which this node has a copy that is not whole. It has the number with
// which the engine made the volume for it, or 0 if it had one.

func (c *Carry) saveMarker(name string, made int64) error {
	if err := os.MkdirAll(c.cfg.Dir, 0o700); err != nil {
		return err
	}
	path := filepath.Join(c.cfg.Dir, name)
	if _, err := os.Stat(path); err == nil && made == 0 {
		return os.Chtimes(path, time.Time{}, time.Now()) // the volume is still that of the earlier note
	}
	return atomicfile.Save(path, []byte(strconv.FormatInt(made, 10)))
}

func (c *Carry) removeMarker(name string) {
	notes, err := os.OpenRoot(c.cfg.Dir)
	if err == nil {
		err = errors.Join(erase.File(erase.Scratch, notes, name), notes.Close())
	}
	if err != nil && !isNotExist(err) {
		c.cfg.Log.WithError(err).WithField("volume", name).Warn("the note about the copy of a volume cannot be removed")
	}
}

// removeAbandoned removes copies that are not whole and for which nobody has come back, and looks again when the others are due.
func (c *Carry) removeAbandoned() {
	notes, _ := os.ReadDir(c.cfg.Dir) // without the folder there are none
	left := false
	for _, n := range notes {
		info, err := n.Info()
		if err != nil || c.cfg.Turns.IsLocked(n.Name()) || time.Since(info.ModTime()) < partialTTL {
			left = true
			continue
		}
		if err := c.removePartial(n.Name()); err != nil {
			c.cfg.Log.WithError(err).WithField("volume", n.Name()).Info("a copy of a volume that is not whole cannot be removed yet")
			left = true
		}
	}
	if left {
		time.AfterFunc(partialTTL, c.removeAbandoned)
	}
}

// removePartial removes a copy that is not whole, and the volume if it was made for that and is still empty.
func (c *Carry) removePartial(name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ctx, end := c.cfg.Turns.Acquire(ctx, name) // a transfer that begins now must not count on files that are about to go
	defer end()
	b, err := os.ReadFile(filepath.Join(c.cfg.Dir, name))
	if err != nil {
		return err
	}
	made, _ := strconv.ParseInt(string(b), 10, 64) // 0 removes nothing
	v, err := c.cfg.Engine.VolumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoVolume) && !errors.Is(err, runtime.ErrNoDirectory) || errors.As(err, new(runtime.HiddenError)) {
		c.removeMarker(name)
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
		if err := erase.Dir(erase.Unfinished, v.Dir, func() error { return c.cfg.Engine.RemoveVolume(ctx, name, made) }); err != nil {
			return err
		}
	}
	c.removeMarker(name)
	return nil
}
