package migrate

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/stream"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
)

var errBeingRemoved = errors.New("a previous volume with the same name is still being deleted on the target node")

// serve handles the stream of one incoming migration.
func (mig *Migrator) serve(ctx context.Context, s *p2p.Stream) error {
	if _, ok := mig.cfg.Tunnel.NodeOf(s); !ok {
		return errors.New("volume transfers require a data connection from a node")
	}
	in := gob.NewDecoder(s.Stream)
	out := gob.NewEncoder(s.Stream)
	var first message
	if err := in.Decode(&first); err != nil {
		return err
	}
	if !api.ValidVolumeName(first.Volume) {
		return out.Encode(reply{Error: fmt.Sprintf("invalid volume name %.80q", first.Volume)})
	}
	ctx, end := mig.cfg.Locks.Acquire(ctx, first.Volume)
	defer end()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	r, err := mig.open(ctx, first)
	if err != nil {
		return out.Encode(reply{Error: err.Error(), Unprepared: errors.As(err, new(UnpreparedError))})
	}
	if r == nil {
		return out.Encode(reply{Foreign: true})
	}
	defer r.close()
	has, err := r.target.SparseState()
	if err != nil {
		return out.Encode(reply{Error: err.Error()})
	}
	if !first.Sparse {
		has = has.Dense()
	}
	if err := out.Encode(reply{Made: r.files.Made, Free: dirsync.FreeBytes(r.parent.Root), Has: has}); err != nil {
		return err
	}
	return r.receiveSteps(in, out, func() { _ = s.SetReadDeadline(time.Now().Add(stream.IdleTimeout)) })
}

// receiver is the state of one incoming migration.
type receiver struct {
	*Migrator
	name       string
	files      runtime.VolumeFiles
	parent     *paths.Parent
	root       *os.Root // the directory that target writes to
	target     *dirsync.Target
	outdated   bool              // this node's data of the volume are obsolete, see Volume.Outdated
	overwrites overwrites        // how often the migration has changed data that the volume had here
	timeline   ancestry.Timeline // the ancestry of the incoming data
}

// open prepares to receive the volume that the first message names, and creates it if necessary. It returns nil and no error if this node
// has a volume of that name with somebody else's data.
func (mig *Migrator) open(ctx context.Context, m message) (*receiver, error) {
	for _, job := range m.Jobs {
		if err := mig.cfg.Prepare(ctx, job); err != nil {
			return nil, UnpreparedError{err}
		}
	}
	if mig.cfg.Removed(m.Volume) {
		return nil, errBeingRemoved
	}
	files, err := mig.cfg.Engine.VolumeFiles(ctx, m.Volume)
	if errors.Is(err, runtime.ErrNoDirectory) { // a new directory would be on the wrong disk, and hidden once that is mounted
		return nil, fmt.Errorf("%w: mount the disk or recreate the directory", err)
	}
	if errors.Is(err, runtime.ErrNoVolume) {
		if err := mig.create(ctx, m); err != nil {
			return nil, err
		}
		files, err = mig.cfg.Engine.VolumeFiles(ctx, m.Volume)
		if err != nil {
			return nil, err
		}
	}
	outdated := mig.isOutdated(m)
	if foreign, failure := mig.isForeign(ctx, m.Volume); foreign && !outdated || failure != nil {
		return nil, failure
	}
	if err == nil {
		err = mig.saveMarker(m.Volume, 0)
	}
	if err != nil {
		return nil, err
	}
	r := &receiver{
		Migrator: mig, name: m.Volume, files: files, overwrites: overwrites{created: map[string]bool{}},
		timeline: m.Timeline, outdated: outdated,
	}
	r.parent, err = paths.Open(files.Dir)
	if err != nil {
		return nil, err
	}
	if !m.Sparse { // release 585abb0 sends no timeline, so assume that all replicas descend from its data
		r.timeline = r.timeline.Extend(time.Now())
	}
	fresh := false
	if err = r.parent.CheckReplaceable(); err == nil {
		r.target, r.root, fresh, err = openPartial(r.parent)
	}
	if err != nil {
		return nil, errors.Join(err, r.parent.Close())
	}
	if !fresh { // what the interrupted migration has overwritten is unknown
		r.overwrites.count++
	}
	return r, nil
}

// isOutdated reports whether what this node has in the volume of the first message m is to be set aside, whoever has put it there.
func (mig *Migrator) isOutdated(m message) bool {
	made, _ := mig.loadMarker(m.Volume) // without a marker, no migration has made the volume
	return m.Outdated || m.Chosen && m.Dir != "" && made != 0
}

// create makes the volume that the first message m names.
func (mig *Migrator) create(ctx context.Context, m message) error {
	if m.Unnamed.Name != "" {
		m.Unnamed.Name = m.Volume
		return mig.cfg.Engine.MakeTaskVolume(ctx, m.Unnamed)
	}

	if _, err := mig.cfg.Engine.MakeVolume(ctx, api.NamedVolume(m.Volume, m.Dir), m.Life); err != nil {
		return err
	}
	return mig.saveMarker(m.Volume, m.Life)
}

func (r *receiver) close() {
	if r.target != nil {
		_ = r.target.Close()
	}
	_, _ = r.root.Close(), r.parent.Close()
}

// receiveSteps applies the sender's steps until the last round has ended, a round has failed or the stream breaks. It calls wait before
// each read, to extend the deadline.
func (r *receiver) receiveSteps(in *gob.Decoder, out *gob.Encoder, wait func()) error {
	var failure error // kept until the end of the round, since the sender reads no reply before
	for {
		var m message
		wait()
		if err := in.Decode(&m); err != nil {
			return err
		}
		if !m.End {
			if failure == nil {
				r.overwrites.observe(m.Step)
				failure = r.target.Apply(m.Step)
			}
			continue
		}
		if m.Last && failure == nil {
			failure = r.finish(m.Lineage)
		}
		if failure != nil {
			return out.Encode(reply{Error: failure.Error()})
		}
		if err := out.Encode(reply{}); err != nil || m.Last {
			return err
		}
	}
}

// finish replaces the volume's data with the received tree, which has been through these moves. It fails if somebody has begun to use
// the volume meanwhile.
func (r *receiver) finish(moves ancestry.Lineage) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	now, err := r.cfg.Engine.VolumeFiles(ctx, r.name)
	switch {
	case r.cfg.Removed(r.name):
		return errBeingRemoved
	case err != nil:
		return err
	case len(now.Writers) > 0:
		return fmt.Errorf("container %s is using volume %s on the target node", strings.Join(now.Writers, ", "), r.name)
	}
	if has, err := r.parent.Content(); err != nil {
		return err
	} else if has == paths.Foreign {
		if others, err := r.hasForeignData(r.name, r.parent); err != nil || others && !r.outdated {
			return errors.Join(err, fmt.Errorf("data was written to volume %s on the target node during the transfer", r.name))
		}
		r.overwrites.count++ // the data may have changed since they were compared
	}
	err = r.target.Close()
	r.target = nil
	if err == nil {
		err = r.emptyVolume(ctx, moves)
	}
	if err == nil && r.cfg.Vacate != nil {
		err = r.cfg.Vacate(ctx, r.name)
	}
	if err == nil {
		err = r.parent.Install(filepath.Join(r.parent.Sibling(paths.PartialDir), dirsync.Dir))
	}
	if err != nil {
		return err
	}
	r.removeMarker(r.name)
	return errors.Join(ancestry.SaveTimeline(r.parent, r.timeline), ancestry.SaveLineage(r.parent, moves),
		r.parent.RemoveMeta(paths.PromotionFile), erase.Tree(erase.Scratch, r.parent.Root, r.parent.Sibling(paths.PartialDir)))
}

// emptyVolume sets aside the data that the volume has. It deletes them instead if the migration has just shown that the incoming data
// include them all, or if the moves of the incoming data prove that it is a later state.
func (r *receiver) emptyVolume(ctx context.Context, moves ancestry.Lineage) error {
	p := r.parent
	if err := p.CheckReplaceable(); err != nil || p.IsEmpty(p.Data) {
		return err
	}
	why := erase.Identical(r.overwrites.count)
	if !why.Valid() && ancestry.SupersededBy(p, moves) != 0 {
		why = erase.Superseded
	}
	if !why.Valid() {
		return r.cfg.Aside.Move(ctx, r.name, p, p.Data, "the data that "+
			"this node had in "+r.name+" before a task moved here with different data")
	}
	spare := p.Sibling(paths.SpareDir)
	if err := errors.Join(erase.Tree(erase.Scratch, p.Root, spare), p.Mkdir(spare, 0o755)); err != nil {
		return err
	}
	if err := p.Swap(p, spare); err != nil { // deleting in place could leave half of the data after a crash
		return err
	}
	return erase.Tree(why, p.Root, spare)
}
