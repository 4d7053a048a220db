package replicate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// Known is what the cluster's table says about a volume on this node.
type Known struct {
	Node        string    // the name of this node
	Incarnation int64     // the incarnation in this node's volume record
	Tenure      string    // identifies the choice of the current primary; changes with each move and failover
	Left        time.Time // when tasks moved away from this node's volume; zero if it never was the primary
	// Restored is "" unless the cluster was restored from a backup. Then it begins each Tenure, and so tells the replicas of this cluster
	// from those that the former one has left.
	Restored string
}

func (rep *Replicator) known(volume string) Known {
	if rep.cfg.Known == nil {
		return Known{}
	}
	return rep.cfg.Known(volume)
}

// withParent calls do with the open parent directory of a volume.
func (rep *Replicator) withParent(ctx context.Context, volume string, do func(*paths.Parent) error) error {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, volume)
	if err != nil {
		return err
	}
	p, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer p.Close()
	return do(p)
}

// withRoot opens the directory dir below root, and calls do with it.
func withRoot(root *os.Root, dir string, do func(*os.Root) error) error {
	below, err := root.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer below.Close()
	return do(below)
}

// replicaStatus is the stage in the life cycle of the replica next to a volume.
type replicaStatus int

const (
	absent     replicaStatus = iota
	incomplete               // it has no snapshot yet
	complete
	consumed // it was promoted, or its files are gone
)

// statusOf returns the status of the replica next to a volume, and its snapshot time. A replica whose index cannot be read counts as
// complete, so that it is not deleted as unfinished.
func statusOf(p *paths.Parent) (status replicaStatus, at time.Time, err error) {
	err = withRoot(p.Root, p.Sibling(replicaDir), func(root *os.Root) error {
		var unreadable error
		at, unreadable = snapshot.Time([]*os.Root{root})
		switch {
		case at.IsZero() && unreadable == nil:
			status = incomplete
		case snapshot.Consumed(root):
			status = consumed
		default:
			status = complete
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return absent, at, nil
	}
	return status, at, err
}

// prepareVolume makes a volume ready to have a replica next to it: it creates the volume if it is missing, and empties it if orch may. It
// returns the parent directory, which the caller must close, and the incarnation with which the engine has labelled the volume.
// Moves is the lineage of the primary's data.
func (rep *Replicator) prepareVolume(
	ctx context.Context, v api.Volume, primary peer.ID, moves ancestry.Lineage,
) (p *paths.Parent, made int64, err error) {
	name := v.Source
	if !api.ValidVolumeName(name) {
		return nil, 0, fmt.Errorf("invalid volume name %.80q", name)
	}
	incarnation, err := rep.accepts(name, primary)
	if err != nil {
		return nil, 0, err
	}
	known := rep.known(name)
	files, err := rep.cfg.Engine.VolumeFiles(ctx, name)
	// Do not recreate a missing directory: it would be on the wrong disk, and hidden once the right one is mounted.
	if errors.Is(err, runtime.ErrNoDirectory) && rep.markedIncarnation(name) == fmt.Sprint(known.Incarnation) {
		return nil, 0, fmt.Errorf("%w: mount the disk, or to discard the copy, run: orch volume rm %s --node %s", err, name, known.Node)
	}
	if errors.Is(err, runtime.ErrNoVolume) {
		if _, err = rep.cfg.Engine.MakeVolume(ctx, v, incarnation); err == nil {
			files, err = rep.cfg.Engine.VolumeFiles(ctx, name)
		}
	}
	if err != nil {
		return nil, 0, err
	}
	if len(files.Writers) > 0 {
		return nil, 0, fmt.Errorf("container %s is using volume %s", strings.Join(files.Writers, ", "), name)
	}
	p, err = paths.Open(files.Dir)
	if err != nil {
		return nil, 0, err
	}
	if err := rep.emptyVolume(ctx, name, p, moves); err != nil {
		_ = p.Close()
		return nil, 0, err
	}
	return p, files.Made, nil
}

// promotionGrace is how long an old primary may not turn a promoted volume back into a replica. It covers the time until the cluster's
// table names this node as the primary.
const promotionGrace = 10 * time.Minute

// emptyVolume empties a volume that is to have a replica next to it. Data that orch or its tasks have left there become the replica. It
// fails if the volume has somebody else's data, or was just promoted.
func (rep *Replicator) emptyVolume(ctx context.Context, name string, p *paths.Parent, moves ancestry.Lineage) error {
	var f following
	if _, err := p.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	status, snapshotTime, err := statusOf(p)
	if err != nil {
		return err
	}
	refusal := errForeign
	if status == complete && !f.Adopting {
		refusal = errHidden
	}
	if err := p.CheckReplaceable(); err != nil {
		return fmt.Errorf("%w: %w", refusal, err)
	}
	left := rep.known(name).Left
	unused := status == consumed && left.Before(f.TakenAt) // promoted, but no task has started with it
	if unused && rep.now().Sub(f.TakenAt).Abs() < promotionGrace {
		return errors.New("tasks are about to use the copy")
	}
	has, err := p.Content()
	if err != nil {
		return err
	}
	switch {
	case has == paths.Empty && status == consumed:
		return rep.removeReplica(ctx, name, p)
	case has == paths.Empty:
		return rep.endAdoption(ctx, name, p, f)
	case has == paths.Transferred && unused:
		left = snapshotTime
	case has == paths.Foreign && !f.Adopting && (left.IsZero() || status == complete),
		left.IsZero() && rep.known(name).Restored != "": // the former cluster may have left these data
		return foreignDataError(refusal, p)
	}
	return rep.adopt(ctx, name, p, adoption{at: left, sentIn: ancestry.SupersededBy(p, moves)})
}

func foreignDataError(refusal error, p *paths.Parent) error {
	return fmt.Errorf("%w: %s contains other data, which must be moved away first", refusal, filepath.Join(p.Name(), p.Data))
}

// The errors of a node whose volume cannot have a replica next to it, because of foreign data or a mount. With errHidden the node has a
// complete replica already, which the cluster must go on listing.
var (
	errForeign = errors.New("refusing to overwrite the node's volume")
	errHidden  = errors.New("the node's copy cannot be used")
)

// Vacate removes the replica of a volume that is about to get data from elsewhere, and sets it aside if it is complete. The caller must
// hold the lock of the volume.
func (rep *Replicator) Vacate(ctx context.Context, volume string) error {
	return rep.withParent(ctx, volume, func(p *paths.Parent) error { return rep.removeReplica(ctx, volume, p) })
}

// removeReplica removes the replica next to a volume, because tasks use the volume or a new replica is about to be made. If the replica
// is complete, or was until its index got damaged, its data are set aside first.
func (rep *Replicator) removeReplica(ctx context.Context, name string, p *paths.Parent) error {
	var f following
	if _, err := p.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	status, at, err := statusOf(p)
	if err != nil || status == absent {
		return err
	}
	has, err := p.Content()
	if err != nil {
		return err
	}
	id, err := p.Identity()
	if err != nil {
		return err
	}
	nameless := false
	dir, why := p.Sibling(replicaDir), erase.Pruned // older snapshots end when the replica becomes a volume
	switch {
	case f.Adopting && f.Adopted == id && has != paths.Empty:
		why = erase.Scratch // an interrupted demotion: the volume still has all these files
	case status == incomplete:
		why = erase.Unfinished
		err = withRoot(p.Root, dir, func(root *os.Root) error { nameless = snapshot.WasComplete(root); return nil })
	case status == complete:
		err = rep.detach(ctx, name, p)
		nameless = errors.Is(err, snapshot.ErrDamaged)
	}
	if nameless {
		err = rep.cfg.Aside.Move(ctx, name, p, dir,
			"a copy of "+name+" whose file index was damaged: its files are stored under numeric names in the directory named files")
	}
	if err != nil {
		return err
	}
	if tree := path.Join(dir, snapshot.DetachedTree); !p.IsEmpty(tree) {
		text := fmt.Sprintf("this node's copy of %s from %s, which no task has used", name, at.Format(time.RFC3339))
		if err := rep.cfg.Aside.Move(ctx, name, p, tree, text); err != nil {
			return err
		}
	}
	rep.markGone(name)
	return errors.Join(erase.Tree(why, p.Root, dir), p.RemoveMeta(paths.ReplicaStateFile))
}

// detach turns the replica next to a volume into a plain tree, at [snapshot.DetachedTree] in the replica's directory.
func (rep *Replicator) detach(ctx context.Context, name string, p *paths.Parent) error {
	s, err := openStore(p, ctx.Err)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := rep.commitOrAbort([]*snapshot.Store{s}); err != nil {
		return err
	}
	if err := s.BuildTree(); err != nil {
		return err
	}
	rep.notifyHistoryEnds(name, p)
	return s.Detach()
}

// notifyHistoryEnds publishes an event that the older snapshots of a replica are about to be dropped, if it has any.
func (rep *Replicator) notifyHistoryEnds(name string, p *paths.Parent) {
	_ = withRoot(p.Root, p.Sibling(replicaDir), func(root *os.Root) error { // no event if the snapshots cannot be listed
		times, err := snapshot.List(root)
		if len(times) > 1 {
			rep.notify(name, api.EventVolumeHistory,
				"this copy is becoming the primary, so its %d earlier snapshots since %s will be deleted; "+
					"other copies keep their snapshots",
				len(times)-1, times[0].Format(time.RFC3339))
		}
		return err
	})
}

// IsEmpty reports whether a volume is known to have no data.
func (rep *Replicator) IsEmpty(ctx context.Context, volume string) (empty bool, err error) {
	err = rep.withParent(ctx, volume, func(p *paths.Parent) error {
		has, err := p.Content()
		empty = has == paths.Empty
		return err
	})
	return empty && err == nil, err
}

// Inspect returns those of the volumes that the engine does not have, and for each of the others up to maxMounts mount points below it.
func (rep *Replicator) Inspect(ctx context.Context, volumes []string) (lost []string, below map[string][]string, err error) {
	below = map[string][]string{}
	for _, name := range volumes {
		files, err := rep.cfg.Engine.VolumeFiles(ctx, name)
		if errors.Is(err, runtime.ErrNoVolume) {
			lost = append(lost, name)
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		points, err := mountinfo.PointsBelow(files.Dir)
		if err != nil {
			return nil, nil, err
		}
		for _, point := range points[:min(len(points), maxMounts)] {
			below[name] = append(below[name], filepath.Join(files.Dir, point))
		}
	}
	return lost, below, nil
}

// maxMounts limits the mount points that Inspect reports for one volume, since they are stored in the cluster's table.
const maxMounts = 8
