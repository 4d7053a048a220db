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

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// Demotion names the volumes of which this node was the primary until a replica on another node was promoted.
type Demotion struct {
	Volumes []string
	Left    time.Time // when the tasks moved away from this node
	Sent    time.Time // the time of the final snapshot that this node sent in a planned move; zero after a failover
}

// markTransferred records a fingerprint of each volume before the final round of a move, so that Demote can tell whether anything has
// written to it since. It fails while a container could write to one.
func (g *volumeGroup) markTransferred(ctx context.Context) error {
	for i, v := range g.volumes {
		files, err := g.cfg.Engine.VolumeFiles(ctx, g.names[i])
		if err != nil {
			return err
		}
		if len(files.Writers) > 0 {
			return fmt.Errorf("container %s is still writing to volume %s", strings.Join(files.Writers, ", "), g.names[i])
		}
		if err := v.parent.MarkTransferred(v.parent.Data); err != nil {
			return err
		}
	}
	return nil
}

// Demote turns the volumes of a former primary into replicas, in place. It copies no data, so the replicas are complete at once, and all
// have the same snapshot time. Files that the new primary lacks are set aside later, before it changes the replicas. Demote returns the
// volumes that it has handled: it skips those that are lost or have a file system mounted in them. It can be called again after an error.
func (rep *Replicator) Demote(ctx context.Context, d Demotion) (demoted []string, err error) {
	_, end := rep.lockVolumes(ctx, slices.Sorted(slices.Values(d.Volumes)))
	defer end()
	defer func() {
		for _, name := range d.Volumes {
			rep.reportAttempt(name, "cannot convert the data left by the volume's tasks into a copy", err)
		}
	}()
	parents, at := map[string]*paths.Parent{}, d.Left
	for _, name := range d.Volumes {
		files, err := rep.cfg.Engine.VolumeFiles(ctx, name)
		if errors.Is(err, runtime.ErrNoVolume) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if len(files.Writers) > 0 {
			return nil, fmt.Errorf("container %s is still using volume %s", strings.Join(files.Writers, ", "), name)
		}
		p, err := paths.Open(files.Dir)
		if err != nil {
			return nil, err
		}
		defer p.Close()
		if p.CheckReplaceable() != nil {
			continue
		}
		parents[name], demoted = p, append(demoted, name)
	}
	if !d.Sent.IsZero() {
		at = d.Sent
	}
	for _, name := range demoted {
		has, err := parents[name].Content()
		if err == nil {
			err = rep.adopt(ctx, name, parents[name], adoption{at: at, sent: !d.Sent.IsZero() && has != paths.Foreign})
		}
		if err != nil {
			return nil, err
		}
	}
	return demoted, nil
}

// IsUnproven reports whether the replica of a volume was made from what tasks have left here, and has had no update since. It may
// then show writes that the primary never had.
func (rep *Replicator) IsUnproven(ctx context.Context, volume string) (bool, error) {
	var f following
	err := rep.withParent(ctx, volume, func(p *paths.Parent) error {
		_, err := p.LoadMeta(paths.ReplicaStateFile, &f)
		return err
	})
	return f.Unproven, err
}

// An adoption is what a node knows of the data that becomes a replica.
type adoption struct {
	at     time.Time     // the snapshot time of the new replica
	sent   bool          // the data is exactly what this node has sent as that snapshot
	sentIn ancestry.Move // the data is exactly what this node has sent in that move, and the primary's data descends from it; or zero
}

// snapshotTime returns the time of the replica's first snapshot, which is no earlier than the timeline of the data.
func (a adoption) snapshotTime(now time.Time, timeline ancestry.Timeline) time.Time {
	at := a.at
	if !a.sent && at.After(now) { // at comes from another node, whose clock is ahead
		at = now
	}

	at = at.UTC().Truncate(time.Millisecond)
	if at.Before(timeline.Last()) {
		return timeline.Last()
	}
	return at
}

// adopt turns the data of a volume into a replica, and leaves the volume empty. Data that descends from no snapshot, and that no move
// links to the primary, is set aside instead.
func (rep *Replicator) adopt(ctx context.Context, name string, p *paths.Parent, data adoption) error {
	var f following
	if _, err := p.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	if status, _, err := statusOf(p); err != nil {
		return err
	} else if status == complete && p.IsEmpty(p.Data) { // an earlier call has already adopted the data
		return rep.endAdoption(ctx, name, p, f)
	}
	timeline, err := ancestry.LoadTimeline(p)
	if err == nil {
		err = rep.removeReplica(ctx, name, p)
	}
	switch superseded := data.sentIn != 0 && !data.at.IsZero(); {
	case err != nil, len(timeline) == 0 && p.IsEmpty(p.Data):
		return err
	case len(timeline) == 0 && !superseded:
		return rep.setLeftoverAside(ctx, name, p)
	}

	at := data.snapshotTime(rep.now(), timeline)
	f = following{Tenure: rep.known(name).Tenure, Timeline: timeline.Resume(at), Unproven: !data.sent, SentIn: data.sentIn, Adopting: true}
	f.Adopted, err = p.Identity()
	if err != nil {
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
	return rep.endAdoption(ctx, name, p, f)
}

// setLeftoverAside sets aside the data of a volume that is to have a replica, and tells users whether they were written to after a move.
func (rep *Replicator) setLeftoverAside(ctx context.Context, name string, p *paths.Parent) error {
	has, err := p.Content()
	if err != nil {
		return err
	}
	why := "the data that this node had in " + name + " before it received a copy of the volume"
	if has == paths.Transferred {
		why += ": an earlier state, unchanged since it was fully copied during a move"
	}
	return rep.cfg.Aside.Move(ctx, name, p, p.Data, why)
}

// emptyLinked empties a volume by atomically moving its data directory to [paths.SpareDir]. It fails if the new replica lacks one of the
// files.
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
		return fmt.Errorf("a process is still writing to %s in %s", quoteFew(late), filepath.Join(p.Name(), p.Data))
	}
	return p.Swap(p, spare)
}

// unadopted lists the files in the tree dir that the replica just made from it lacks, because a program has created them since. The
// replica has hard links to all other files, or copies of those in btrfs subvolumes.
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
	if err := snapshot.CommitOrAbort([]*snapshot.Store{s}); err != nil { // there is no delta to apply, so no lock against views is needed
		return nil, err
	}
	has, err := s.Names()
	maps.DeleteFunc(alone, func(name string, info fs.FileInfo) bool {
		e, ok := has[name]
		return ok && e.Size == info.Size() && e.Modified == dirsync.EncodeTime(info.ModTime())
	})
	return slices.Sorted(maps.Keys(alone)), err
}

// endAdoption finishes a demotion that f says is in progress: it removes the former data directory, whose files the replica has now. If a
// program has created a file there at the last instant, the directory is set aside instead.
func (rep *Replicator) endAdoption(ctx context.Context, name string, p *paths.Parent, f following) error {
	if !f.Adopting {
		return nil
	}
	spare := p.Sibling(paths.SpareDir)
	late, err := unadopted(ctx, p, spare)
	if err == nil && len(late) > 0 {
		err = rep.cfg.Aside.Move(ctx, name, p, spare,
			fmt.Sprintf("the data that this node had in %s, because a process wrote to %s while the volume was being converted into a copy",
				name, quoteFew(late)))
	}
	if err != nil {
		return err
	}
	f.Adopting = false
	return errors.Join(erase.Tree(erase.Scratch, p.Root, spare),
		p.RemoveMeta(paths.TimelineFile, paths.LineageFile, paths.LegacySentFile, paths.PromotionFile),
		p.MarkForeign(), p.SaveMeta(paths.ReplicaStateFile, f))
}
