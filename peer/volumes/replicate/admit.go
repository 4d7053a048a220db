package replicate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// This file decides whether a replica may follow a primary. It may if the primary's data descend from the replica's snapshot, see package
// timeline. Otherwise the replica has diverged, and may have files that exist nowhere else. If a failover or a user has chosen that
// primary since the replica last followed one, these files are set aside and the replica follows. If not, the primary has lost data, and
// the replica stays as it is.

// ErrNewer is the error in Updated.Failed for a node whose replicas have data that the primary never had or has lost.
var ErrNewer = errors.New("the copy has data that is missing from the primary")

// following is the persistent state of a replica, kept in [paths.ReplicaStateFile].
//
// It is encoded with gob, so the names and types of its fields must not change.
type following struct {
	Tenure   string            // the primary's Known.Tenure when the replica last followed it or refused to
	Timeline ancestry.Timeline // the ancestry of the replica's data; its last span implicitly extends to the current snapshot
	Unproven bool              // the replica is a demoted primary, and may have writes that no snapshot included
	Cleared  time.Time         // the snapshot time for which diverged files have already been set aside
	Refused  time.Time         // the snapshot time at which the replica refused to follow the primary of Tenure
	Adopting bool              // a demotion is turning the volume's data into this replica, see Replicator.Demote
	Adopted  string            // the paths.Parent.Identity of the data directory that is being demoted
	TakenAt  time.Time         // when the replica was promoted, by this node's wall clock

	SentIn    ancestry.Move    // the replica has exactly the data that this node sent in that move; zero once it has followed a primary
	Lineage   ancestry.Lineage // of the primary's data
	LineageAt time.Time        // the first snapshot for which Lineage holds
}

// updateReplicaState loads the persistent state of a volume's replica, calls change, and saves the result.
func updateReplicaState(p *paths.Parent, change func(*following)) error {
	var f following
	if _, err := p.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	change(&f)
	return p.SaveMeta(paths.ReplicaStateFile, f)
}

// admit makes sure that the replicas in all lose no data by following the primary whose first message is m. It sets diverged files aside,
// or fails with ErrNewer.
func (rep *Replicator) admit(ctx context.Context, m message, primary peer.ID, all []*snapshot.Store) error {
	for i, name := range m.Volumes {
		at, err := snapshot.TimeOfStores(all[i : i+1])
		if err != nil {
			return err
		}
		if at.IsZero() {
			rep.reportIfLost(name)
			continue
		}
		err = rep.withParent(ctx, name, func(p *paths.Parent) error {
			return rep.admitOne(ctx, admission{name, p, all[i], at, primary, m.Timelines != nil, m.timeline(i), m.lineage(i)})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// admission is the input for deciding whether one complete replica may follow a primary.
type admission struct {
	volume       string
	parent       *paths.Parent
	store        *snapshot.Store
	snapshotTime time.Time
	primary      peer.ID
	hasTimeline  bool // the primary sends timelines and can compare files; release 585abb0 does neither
	timeline     ancestry.Timeline
	lineage      ancestry.Lineage
}

func (rep *Replicator) admitOne(ctx context.Context, a admission) error {
	var f following
	if _, err := a.parent.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	inTimeline := !f.Unproven && (!a.hasTimeline || a.timeline.Has(a.snapshotTime))
	if inTimeline || a.lineage.Has(f.SentIn) || f.Cleared.Equal(a.snapshotTime) {
		return nil
	}
	known := rep.known(a.volume)
	tenure, former := known.Tenure, !strings.HasPrefix(f.Tenure, known.Restored) // a restore is no choice between the data
	decided := f.Unproven || f.Tenure != "" && f.Tenure != tenure && !former
	if !decided && f.Refused.Equal(a.snapshotTime) { // refused before; comparing again would read all files
		return ErrNewer
	}
	files, lacking, err := rep.divergedFiles(ctx, a)
	switch {
	case err != nil:
		return err
	case len(lacking) == 0:
		return nil
	case !decided:
		f.Tenure, f.Refused = tenure, a.snapshotTime
		return errors.Join(ErrNewer, a.parent.SaveMeta(paths.ReplicaStateFile, f))
	}
	if err := rep.saveDiverged(ctx, a, files, lacking, f.Unproven); err != nil {
		return err
	}
	f.Cleared = a.snapshotTime
	return a.parent.SaveMeta(paths.ReplicaStateFile, f)
}

// smallVolume is the size in bytes up to which a diverged replica is set aside in full, however little of it differs.
const smallVolume = 1 << 30

// saveDiverged exports a diverged replica to a new volume. lacking names the files that the primary lacks. Programs need all their files,
// so it exports the others too, unless these are far larger or the disk is too small. left says that the replica is a demoted primary,
// and only affects the description.
func (rep *Replicator) saveDiverged(ctx context.Context, a admission, files dirsync.Manifest, lacking []string, left bool) error {
	var all, needed int64
	for _, item := range files {
		all += item.Size
	}
	for _, name := range lacking {
		needed += files[name].Size
	}
	what := a.volume + " as it was at " + a.snapshotTime.Format(time.RFC3339)
	if left {
		what = a.volume + " as its tasks left it on this node"
	}
	why := fmt.Sprintf("%s, because the primary is missing data in %s", what, quoteFew(lacking))
	var only func(string) bool
	if all > max(smallVolume, 10*needed) || all > dirsync.FreeBytes(a.parent.Root)/2 {
		why = fmt.Sprintf("part of %s (only the files with data missing from the primary): %s", what, quoteFew(lacking))
		only = func(name string) bool { _, found := slices.BinarySearch(lacking, name); return found }
	}
	return rep.cfg.Aside.Put(ctx, a.volume, a.parent, why, func(to *paths.Parent) error {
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

// quoteFew formats the first three names for a message, and says how many more there are.
func quoteFew(names []string) string {
	text := fmt.Sprintf("%.60q", names[:min(3, len(names))])
	text = text[1 : len(text)-1]
	if len(names) > 3 {
		text += fmt.Sprintf(" and %d more", len(names)-3)
	}
	return text
}

// follower records, for the replicas of one connection, which primary they follow.
type follower struct {
	*Replicator
	first   message
	tenures map[string]string // the tenure last saved on this connection, by volume
	dirs    map[string]string // the data directories of the volumes, once their replicas have followed
}

// checkPromotable fails if somebody has put data into one of the volumes since the primary connected. Its replica could then not be
// promoted, since that needs an empty volume.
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

// recordFollowing saves the primary's tenure and timeline with each replica, if they are new. It is called when the replicas have
// prepared the snapshot at, and before the primary gets the reply.
func (f *follower) recordFollowing(ctx context.Context, at time.Time) error {
	for i, name := range f.first.Volumes {
		tenure := f.known(name).Tenure
		was, saved := f.tenures[name]
		if saved && was == tenure {
			continue
		}
		err := f.withParent(ctx, name, func(p *paths.Parent) error {
			f.dirs[name] = filepath.Join(p.Name(), p.Data)
			return updateReplicaState(p, func(state *following) {
				if !saved {
					*state = following{Lineage: f.first.lineage(i), LineageAt: at}
				}
				state.Tenure = tenure
				if !saved && f.first.Timelines != nil {
					state.Timeline = f.first.timeline(i).Resume(at)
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

// timeline returns the timeline of volume i in a primary's first message, or nil if the primary has sent none.
func (m message) timeline(i int) ancestry.Timeline {
	if i < len(m.Timelines) {
		return m.Timelines[i]
	}
	return nil
}

// lineage returns the lineage of volume i in a primary's first message, or nil if the primary has sent none.
func (m message) lineage(i int) ancestry.Lineage {
	if i < len(m.Lineages) {
		return m.Lineages[i]
	}
	return nil
}

// historyNotifier returns a function that publishes an event when old snapshots of a volume are dropped early. A history at its size
// limit drops some with each update, so the function publishes at most once an hour.
func (rep *Replicator) historyNotifier(volume string) func(string) {
	var published time.Time
	return func(text string) {
		if published.IsZero() || time.Since(published) >= time.Hour {
			published = time.Now()
			rep.notify(volume, api.EventVolumeHistory, "%s", text)
		}
	}
}

// notify publishes a cluster event about a volume.
func (rep *Replicator) notify(volume string, t api.EventType, format string, args ...any) {
	if rep.cfg.Notify != nil {
		rep.cfg.Notify(volume, t, fmt.Sprintf(format, args...))
	}
}
