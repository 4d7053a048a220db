package replicate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/timeline"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
)

// A copy follows a home whose data descend from its own, see package timeline. Otherwise it may have files that exist nowhere else.
// If a failover or a person has chosen that home since the copy last followed one, these files are set aside, and the copy follows.
// If not, the home has lost data, and the copy stays as it is.

// ErrNewer is in Updated.Failed for a node whose copies have data that the home never had, or has no more.
var ErrNewer = errors.New("its copy has data that the home lacks")

// following is what a node notes beside a copy.
type following struct {
	Tenure   string            // of the home, when the copy last followed it or refused to
	Timeline timeline.Timeline // of the copy's data; it goes on without a break until the moment that the copy shows
	Unproven bool              // the copy was a volume in use, and may have writes that no moment had
	Cleared  time.Time         // the moment of which all is set aside that had to be
	Refused  time.Time         // the moment with which the copy has refused to follow that home
	Adopting bool              // the volume is becoming this copy, see [Copies.Demote]
	Adopted  string            // the identity of the directory whose files it takes over then
	TakenAt  time.Time         // when the copy was put in the place of the volume, by the wall clock
}

// updateReplicaState changes the note beside the copy of a volume.
func updateReplicaState(p *paths.Parent, change func(*following)) error {
	var f following
	if _, err := p.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	change(&f)
	return p.SaveMeta(paths.ReplicaStateFile, f)
}

// admit sees to it that the copies of the volumes in the first message of a home lose nothing if they follow it.
func (c *Copies) admit(ctx context.Context, m message, home peer.ID, all []*snapshot.Store) error {
	for i, name := range m.Volumes {
		at, err := snapshot.TimeOfStores(all[i : i+1])
		if err != nil {
			return err
		}
		if at.IsZero() {
			c.reportIfLost(name)
			continue
		}
		err = c.withParent(ctx, name, func(p *paths.Parent) error {
			return c.admitOne(ctx, admission{name, p, all[i], at, home, m.Timelines != nil, m.timeline(i)})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// admission is a whole copy that a home is about to change.
type admission struct {
	volume       string
	parent       *paths.Parent
	store        *snapshot.Store
	snapshotTime time.Time
	primary      peer.ID
	hasTimeline  bool // the home has a timeline, and compares files; one of the third release does not
	timeline     timeline.Timeline
}

func (c *Copies) admitOne(ctx context.Context, a admission) error {
	var f following
	if _, err := a.parent.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	if f.Cleared.Equal(a.snapshotTime) || !f.Unproven && (!a.hasTimeline || a.timeline.Has(a.snapshotTime)) {
		return nil
	}
	tenure := c.known(a.volume).Tenure
	decided := f.Unproven || f.Tenure != "" && f.Tenure != tenure
	if !decided && f.Refused.Equal(a.snapshotTime) { // comparing reads all files
		return ErrNewer
	}
	files, lacking, err := c.divergedFiles(ctx, a)
	switch {
	case err != nil:
		return err
	case len(lacking) == 0:
		return nil
	case !decided:
		f.Tenure, f.Refused = tenure, a.snapshotTime
		return errors.Join(ErrNewer, a.parent.SaveMeta(paths.ReplicaStateFile, f))
	}
	if err := c.saveDiverged(ctx, a, files, lacking, f.Unproven); err != nil {
		return err
	}
	f.Cleared = a.snapshotTime
	return a.parent.SaveMeta(paths.ReplicaStateFile, f)
}

// smallVolume is the size in bytes up to which a volume is set aside whole, however little of it differs.
const smallVolume = 1 << 30

// saveDiverged copies files of a copy to a volume of their own. Programs need all their files, so it takes the others too, unless these
// are far larger or the disk is too small. Left says that the copy is a volume that tasks have left.
func (c *Copies) saveDiverged(ctx context.Context, a admission, files dirsync.Manifest, lacking []string, left bool) error {
	var all, needed int64
	for _, item := range files {
		all += item.Size
	}
	for _, name := range lacking {
		needed += files[name].Size
	}
	what := a.volume + " as it was at " + a.snapshotTime.Format(time.RFC3339)
	if left {
		what = a.volume + " as its tasks have left it here"
	}
	why := fmt.Sprintf("%s, since its home lacks what that has in %s", what, quoteFew(lacking))
	var only func(string) bool
	if all > max(smallVolume, 10*needed) || all > dirsync.FreeBytes(a.parent.Root)/2 {
		why = fmt.Sprintf("of %s, only the files that its home lacks: %s", what, quoteFew(lacking))
		only = func(name string) bool { _, found := slices.BinarySearch(lacking, name); return found }
	}
	return c.cfg.Aside.Put(ctx, a.volume, a.parent, why, func(to *paths.Parent) error {
		dir := to.Sibling(paths.PartialDir)
		if err := errors.Join(erase.Tree(erase.Unfinished, to.Root, dir), to.MkdirAll(path.Join(dir, dirsync.Dir), 0o700)); err != nil {
			return err
		}
		err := withRoot(to.Root, path.Join(dir, dirsync.Dir), func(root *os.Root) error { return a.store.Export(root, only) })
		if err == nil {
			err = errors.Join(to.Install(path.Join(dir, dirsync.Dir)), to.MarkForeign())
		}
		return errors.Join(err, erase.Tree(erase.Unfinished, to.Root, dir))
	})
}

// quoteFew names the first three files.
func quoteFew(names []string) string {
	text := fmt.Sprintf("%.60q", names[:min(3, len(names))])
	if text = text[1 : len(text)-1]; len(names) > 3 {
		text += fmt.Sprintf(" and %d more", len(names)-3)
	}
	return text
}

// follower notes for the copies of one connection whom they follow.
type follower struct {
	*Copies
	first   message
	tenures map[string]string // as noted on this connection, by volume
	dirs    map[string]string // of the volumes, once the copies have followed
}

// checkPromotable fails if somebody has put data into one of the volumes since the home connected, so that its copy could not take over.
func (f *follower) checkPromotable() error {
	for _, dir := range f.dirs {
		p, err := paths.Open(dir)
		if err != nil {
			return err
		}
		defer p.Close()
		if !p.IsEmpty(p.Data) {
			return foreignDataError(errHidden, p)
		}
	}
	return nil
}

// recordFollowing is called when the copies are prepared to show a moment, and before the home hears of that.
func (f *follower) recordFollowing(ctx context.Context, at time.Time) error {
	for i, name := range f.first.Volumes {
		tenure := f.known(name).Tenure
		was, noted := f.tenures[name]
		if noted && was == tenure {
			continue
		}
		err := f.withParent(ctx, name, func(p *paths.Parent) error {
			f.dirs[name] = filepath.Join(p.Name(), p.Data)
			return updateReplicaState(p, func(note *following) {
				if !noted {
					*note = following{}
				}
				if note.Tenure = tenure; !noted && f.first.Timelines != nil {
					note.Timeline = f.first.timeline(i).Resume(at)
				}
			})
		})
		if err != nil {
			return err
		}
		f.tenures[name] = tenure
		f.markComplete(name)
	}
	return nil
}

// timeline returns that of the volume with an index in the first message of a home.
func (m message) timeline(i int) timeline.Timeline {
	if i < len(m.Timelines) {
		return m.Timelines[i]
	}
	return nil
}

// historyNotifier returns what tells the cluster that earlier moments of a volume go early. A history at its limit loses some with each
// update, so it says so at most once an hour.
func (c *Copies) historyNotifier(volume string) func(string) {
	var told time.Time
	return func(text string) {
		if told.IsZero() || time.Since(told) >= time.Hour {
			told = time.Now()
			c.notify(volume, api.EventVolumeHistory, "%s", text)
		}
	}
}

// notify tells the cluster of an event about a volume.
func (c *Copies) notify(volume string, t api.EventType, format string, args ...any) {
	if c.cfg.Notify != nil {
		c.cfg.Notify(volume, t, fmt.Sprintf(format, args...))
	}
}
