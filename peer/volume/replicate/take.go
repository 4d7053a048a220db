package replicate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/timeline"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// Moment returns the moment that the copies of volumes on this node show, or zero if one of them is not whole. The volumes are
// all those of a load.
func (c *Copies) Moment(ctx context.Context, volumes []string) (at time.Time, err error) {
	roots, err := c.roots(ctx, volumes)
	if err != nil || len(roots) == 0 {
		return at, err
	}
	defer closeRoots(roots)
	return snapshot.Time(roots)
}

// Taking says how copies are taken.
type Taking struct {
	Planned bool // their home has just verified them and brought them up to date, and its tasks wait
	Damaged bool // a person wants them, also if files are damaged or missing
}

// Take makes the copies of a load plain volumes that tasks can use, and returns the moment that they show. Their history ends.
// No node can bring them up to date any more. If this fails, or the node dies, Moment still returns the moment, and Take can be called
// again. That is so until a task has changed the data.
func (c *Copies) Take(ctx context.Context, volumes []string) (time.Time, error) {
	return c.TakeAs(ctx, volumes, Taking{})
}

// TakeAs is Take for a planned move, or for damaged copies.
func (c *Copies) TakeAs(ctx context.Context, volumes []string, how Taking) (at time.Time, err error) {
	volumes = slices.Sorted(slices.Values(volumes))
	_, end := c.lockVolumes(ctx, volumes) // a home that comes back has to wait
	defer end()
	if at, err = c.Moment(ctx, volumes); err != nil {
		return at, err
	}
	if at.IsZero() {
		return at, fmt.Errorf("this node has no whole copy of %s", strings.Join(volumes, ", "))
	}
	var places []*paths.Parent
	var all []*snapshot.Store
	defer func() {
		closeAll(all)
		for _, p := range places {
			_ = p.Close()
		}
	}()
	for _, name := range volumes {
		files, err := c.cfg.Engine.VolumeFiles(ctx, name)
		if err != nil {
			return at, err
		}
		p, err := paths.Open(files.Dir)
		if err != nil {
			return at, err
		}
		places = append(places, p)
		if err := p.CheckReplaceable(); err != nil {
			return at, err
		}
		if has, err := p.Content(); err != nil {
			return at, err
		} else if has == paths.Empty && len(files.Writers) > 0 {
			return at, fmt.Errorf("container %s uses volume %s", strings.Join(files.Writers, ", "), name)
		}
		s, err := openStore(p, ctx.Err)
		if err != nil {
			return at, err
		}
		all = append(all, s)
	}
	c.changing.RLock()
	defer c.changing.RUnlock()
	if err := snapshot.CommitOrAbort(all); err != nil {
		return at, err
	}
	bad, err := c.damaged(ctx, volumes, !how.Planned)
	if err != nil {
		return at, err
	}
	if len(bad) > 0 && !how.Damaged {
		return at, fmt.Errorf("%w: %s", snapshot.ErrDamaged, quoteFew(bad))
	}
	if len(bad) > 0 {
		c.notify(strings.Join(volumes, ", "), api.EventVolumeDamaged, "tasks go on with a copy in which files are damaged or missing: %s", quoteFew(bad))
	}
	for i, p := range places {
		if is, _, _ := statusOf(p); is == complete {
			c.notifyHistoryEnds(volumes[i], p)
		}
		if err := updateReplicaState(p, func(f *following) { f.TakenAt = c.now() }); err != nil {
			return at, err
		}
	}
	if err := installTrees(places, all); err != nil {
		return at, err
	}
	for i, p := range places {
		c.markGone(volumes[i])
		if err := c.initPrimary(ctx, p, at, !how.Planned, len(bad) > 0); err != nil {
			return at, err
		}
	}
	return at, nil
}

// Revive takes the copy beside an empty volume whose home this node is. That is what a home finds when it has been set back to a time
// when it had a copy. It has older data then, which newer copies do not follow. A copy beside a volume with data is set aside,
// since no list would show it any more.
func (c *Copies) Revive(ctx context.Context, volume string, how Taking) error {
	hollow, hidden := false, false
	_ = c.withParent(ctx, volume, func(p *paths.Parent) error { // who needs a volume that cannot be opened says so
		is, _, err := statusOf(p)
		empty := p.IsEmpty(p.Data)
		hollow, hidden = is == complete && empty, is == complete && !empty
		return err
	})
	if hidden {
		_, end := c.cfg.Turns.Acquire(ctx, volume)
		defer end()
		return c.Vacate(ctx, volume)
	}
	if !hollow {
		return nil
	}
	if _, err := c.TakeAs(ctx, []string{volume}, how); err != nil {
		return fmt.Errorf("volume %s is empty, as if this node was set back, and the copy beside it cannot be used: %w", volume, err)
	}
	return nil
}

// installTrees puts the trees of copies in the places of their volumes.
func installTrees(places []*paths.Parent, all []*snapshot.Store) error {
	var rest []int // that an earlier call has not put there
	for i, p := range places {
		has, err := p.Content()
		if err != nil {
			return err
		}
		if has == paths.Transferred {
			continue
		}
		rest = append(rest, i)
		if !all[i].Detached() {
			if err := all[i].BuildTree(); err != nil {
				return err
			}
		}
	}
	for _, i := range rest {
		if err := all[i].Detach(); err != nil {
			return err
		}
		if err := places[i].Install(path.Join(places[i].Sibling(replicaDir), snapshot.DetachedTree)); err != nil {
			return err
		}
	}
	return nil
}

// Hidden returns why the copy of one of the volumes can be neither used nor brought up to date, or nil.
func (c *Copies) Hidden(ctx context.Context, volumes []string) (why error) {
	for _, name := range volumes {
		err := c.withParent(ctx, name, func(p *paths.Parent) error {
			if is, _, _ := statusOf(p); is == complete && !p.IsEmpty(p.Data) {
				why = foreignDataError(errHidden, p)
			}
			return nil
		})
		if errors.Is(err, runtime.ErrNoDirectory) { // what else cannot be looked at has another reason
			why = fmt.Errorf("the directory of %s does not exist there: mount its disk", name)
		}
	}
	return why
}

// Damaged lists files of the copies of volumes that are missing, have the wrong size, or are known to differ from their checksums. It
// reads no data.
func (c *Copies) Damaged(ctx context.Context, volumes []string) ([]string, error) {
	return c.damaged(ctx, volumes, false)
}

// Copies of up to so many bytes and names are read whole when they take over. Larger ones would keep the tasks waiting.
const (
	quickBytes = 256 << 20
	quickNames = 20_000
)

var errLarge = errors.New("the copy is too large to be read now")

// damaged is Damaged. With read, it first reads copies that are small against their checksums.
func (c *Copies) damaged(ctx context.Context, volumes []string, read bool) (all []string, err error) {
	roots, err := c.roots(ctx, volumes)
	defer closeRoots(roots)
	for _, root := range slices.DeleteFunc(slices.Clone(roots), snapshot.Consumed) {
		if read {
			_, err := snapshot.Verify(ctx, root, func(_, size int64) error {
				if size > quickBytes {
					return errLarge
				}
				return nil
			})
			if err != nil && !errors.Is(err, errLarge) {
				return nil, err
			}
		}
		names, err := snapshot.Check(root)
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
	}
	return all, err
}

// initPrimary notes what the new home of a volume has to know of the copy of a moment that it has taken, before any task writes to it. Damaged
// data descend from no moment, so that each other copy sets aside the files that are better there.
func (c *Copies) initPrimary(ctx context.Context, p *paths.Parent, at time.Time, read, damaged bool) error {
	var f following
	if _, err := p.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	past := f.Timeline.Extend(at)
	if damaged {
		past = timeline.Timeline(nil).Resume(at.Add(time.Millisecond))
	}
	if err := timeline.Save(p, past); err != nil || !read {
		return errors.Join(err, p.RemoveMeta(paths.PromotionFile))
	}
	id, err := p.Identity()
	if err != nil {
		return err
	}
	return withRoot(p.Root, p.Data, func(data *os.Root) error {
		room, names := int64(quickBytes), quickNames
		files, err := dirsync.Checksums(ctx, data, func(_ string, size int64) bool {
			if names--; names < 0 || size > room {
				return false
			}
			room -= size
			return true
		})
		if err != nil {
			return err
		}
		maps.DeleteFunc(files, func(_ string, item dirsync.Item) bool { return item.Sum == 0 && item.Link == "" })
		return p.SaveMeta(paths.PromotionFile, taken{id, files})
	})
}
