package replicate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/timeline"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// Demotion says of which volumes this node was the home before their tasks went on with a copy.
type Demotion struct {
	Volumes []string
	Left    time.Time // when the tasks left
	Sent    time.Time // the moment that this node handed over after the tasks had stopped; zero if another node took over
}

// markTransferred marks the volumes of a load before their last round, so that Demote can tell whether anything has written to them since. It
// fails while a container may.
func (l *volumeGroup) markTransferred(ctx context.Context) error {
	for i, v := range l.volumes {
		files, err := l.cfg.Engine.VolumeFiles(ctx, l.names[i])
		if err != nil {
			return err
		}
		if len(files.Writers) > 0 {
			return fmt.Errorf("container %s still writes to volume %s", strings.Join(files.Writers, ", "), l.names[i])
		}
		if err := v.parent.MarkTransferred(v.parent.Data); err != nil {
			return err
		}
	}
	return nil
}

// Demote makes copies of volumes where they lie. It copies no data, so they are whole at once, and all show one moment. What they have
// beyond their new home is set aside before that changes them. Demote returns the volumes without those that are lost, or have to
// stay as they are since a file system is mounted there. It can be called again after an error.
func (c *Copies) Demote(ctx context.Context, d Demotion) (demoted []string, err error) {
	_, end := c.lockVolumes(ctx, slices.Sorted(slices.Values(d.Volumes)))
	defer end()
	defer func() {
		for _, name := range d.Volumes {
			c.reportAttempt(name, "what its tasks have left cannot become a copy", err)
		}
	}()
	places, at := map[string]*paths.Parent{}, d.Left
	for _, name := range d.Volumes {
		files, err := c.cfg.Engine.VolumeFiles(ctx, name)
		if errors.Is(err, runtime.ErrNoVolume) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if len(files.Writers) > 0 {
			return nil, fmt.Errorf("container %s still uses volume %s", strings.Join(files.Writers, ", "), name)
		}
		p, err := paths.Open(files.Dir)
		if err != nil {
			return nil, err
		}
		defer p.Close()
		if p.CheckReplaceable() != nil {
			continue
		}
		places[name], demoted = p, append(demoted, name)
	}
	if !d.Sent.IsZero() {
		at = d.Sent
	}
	for _, name := range demoted {
		has, err := places[name].Content()
		if err == nil {
			err = c.adopt(ctx, name, places[name], at, !d.Sent.IsZero() && has != paths.Foreign)
		}
		if err != nil {
			return nil, err
		}
	}
	return demoted, nil
}

// adopt makes the files of a volume its copy, which shows a moment, and leaves the volume empty. Sent says that the data are those
// that this node has sent for that moment. Data that descend from no moment are no copy: they are set aside.
func (c *Copies) adopt(ctx context.Context, name string, p *paths.Parent, at time.Time, sent bool) error {
	var f following
	if _, err := p.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	if is, _, err := statusOf(p); err != nil {
		return err
	} else if is == complete && p.IsEmpty(p.Data) { // an earlier call has got so far
		return c.endAdoption(ctx, name, p, f)
	}
	past, err := timeline.Load(p)
	if err == nil {
		err = c.removeReplica(ctx, name, p)
	}
	switch {
	case err != nil, len(past) == 0 && p.IsEmpty(p.Data):
		return err
	case len(past) == 0:
		return c.cfg.Aside.Move(ctx, name, p, p.Data, "what this node had in "+name+" before it got a copy of that")
	}
	if now := c.now(); !sent && at.After(now) { // the clock of another node was ahead
		at = now
	}
	if at = at.UTC().Truncate(time.Millisecond); at.Before(past.Last()) {
		at = past.Last()
	}
	f = following{Tenure: c.known(name).Tenure, Timeline: past.Resume(at), Unproven: !sent, Adopting: true}
	if f.Adopted, err = p.Identity(); err != nil {
		return err
	}
	if err := errors.Join(p.SaveMeta(paths.ReplicaStateFile, f), p.Mkdir(p.Sibling(replicaDir), 0o700)); err != nil {
		return err
	}
	err = withRoot(p.Root, p.Sibling(replicaDir), func(root *os.Root) error {
		return withRoot(p.Root, p.Data, func(data *os.Root) error { return snapshot.Adopt(root, data, at, ctx.Err) })
	})
	if err == nil {
		err = emptyLinked(ctx, p)
	}
	if err != nil {
		return err
	}
	return c.endAdoption(ctx, name, p, f)
}

// emptyLinked moves the tree of a volume to place.SpareDir in one step, if its copy has all its files.
func emptyLinked(ctx context.Context, p *paths.Parent) error {
	spare := p.Sibling(paths.SpareDir)
	if err := errors.Join(erase.Tree(erase.Scratch, p.Root, spare), p.Mkdir(spare, 0o755), dirsync.SyncFS(p.Root)); err != nil {
		return err
	}
	late, err := unadopted(ctx, p, p.Data)
	if err != nil {
		return err
	}
	if len(late) > 0 {
		return fmt.Errorf("some program still writes to %s in %s", quoteFew(late), filepath.Join(p.Name(), p.Data))
	}
	return p.Swap(p, spare)
}

// unadopted lists the files in the tree dir that a copy which was just made of it lacks. The copy has links to the files, except to
// those in subvolumes of btrfs.
func unadopted(ctx context.Context, p *paths.Parent, dir string) ([]string, error) {
	alone := map[string]fs.FileInfo{}
	_ = fs.WalkDir(p.FS(), dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return nil //nolint:nilerr // package fs refuses names that are no UTF-8
		}
		if info, err := entry.Info(); err == nil && dirsync.Links(info) == 1 {
			alone[strings.TrimPrefix(name, dir+"/")] = info
		}
		return nil
	})
	if len(alone) == 0 {
		return nil, nil
	}
	s, err := openStore(p, ctx.Err)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	if err := snapshot.CommitOrAbort([]*snapshot.Store{s}); err != nil { // it has nothing to carry out yet, so views do not mind
		return nil, err
	}
	has, err := s.Names()
	maps.DeleteFunc(alone, func(name string, info fs.FileInfo) bool {
		e, ok := has[name]
		return ok && e.Size == info.Size() && e.Modified == info.ModTime().UnixNano()
	})
	return slices.Sorted(maps.Keys(alone)), err
}

// endAdoption removes the tree whose files a copy has taken over, if that is still to be done. If a program has put a file there at
// the last moment, the tree is set aside.
func (c *Copies) endAdoption(ctx context.Context, name string, p *paths.Parent, f following) error {
	if !f.Adopting {
		return nil
	}
	spare := p.Sibling(paths.SpareDir)
	late, err := unadopted(ctx, p, spare)
	if err == nil && len(late) > 0 {
		err = c.cfg.Aside.Move(ctx, name, p, spare, fmt.Sprintf("what this node had in %s, since a program wrote %s while that became a copy", name, quoteFew(late)))
	}
	if err != nil {
		return err
	}
	f.Adopting = false
	return errors.Join(erase.Tree(erase.Scratch, p.Root, spare), p.RemoveMeta(paths.TimelineFile, paths.LegacySentFile, paths.PromotionFile), p.MarkForeign(), p.SaveMeta(paths.ReplicaStateFile, f))
}
