package volumes

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// dueDemotions returns the actions that turn local volumes into copies after another node has taken them over. Volumes
// that are replicated together share one action, which waits until no container writes to them.
func (p *Planner) dueDemotions(w *world.World) (actions []action.Action) {
	due := p.volumesToDemote(w)
	for _, name := range due {
		group := policy.Copies(w).CopyGroupOf(name)
		dueInGroup := intersection(group.Volumes, due)
		if name != dueInGroup[0] {
			continue // handle each group once, under its first volume
		}
		if slices.ContainsFunc(dueInGroup, p.hasLocalWriter) {
			continue
		}
		if p.missingDiskOf(group) != "" {
			continue
		}
		actions = append(actions, action.Demote{Volumes: dueInGroup})
	}
	return actions
}

// volumesToDemote lists the local volumes that should become copies now, because another node has taken them over. The
// names are sorted.
func (p *Planner) volumesToDemote(w *world.World) (names []string) {
	for key, volume := range p.index.VolumeRecords {
		if key.Engine != p.engine || !p.awaitsDemotion(key.Name) {
			continue
		}
		if w.NodeOfVolume(volume) != p.self {
			continue // another node on this engine manages the volume
		}
		if w.Now.Before(p.demoteAt[key.Name]) {
			continue
		}
		names = append(names, key.Name)
	}

	slices.Sort(names)
	return names
}

// awaitsDemotion reports whether the local volume is a former primary that still has to be converted into a copy, now that another node is
// the primary.
func (p *Planner) awaitsDemotion(name string) bool {
	local := p.OwnRecord(name)
	if !local.Exists() || !local.AwaitsDemotion {
		return false
	}

	primary := p.primaryOf(name)
	return primary != nil && primary.Key != local.Key && !primary.TasksMovedAway()
}

// hasLocalWriter reports whether a container of this node may still write to a volume.
func (p *Planner) hasLocalWriter(name string) bool {
	for _, container := range p.host.Listing().Containers {
		if container.State == runtime.Exited {
			continue
		}

		job := p.index.Job(container.Labels.Job)
		if job == nil {
			return true // assume that the container of an unknown job writes to the volume
		}
		if slices.Contains(job.Spec.BindingVolumes(container.Labels.Slot), name) {
			return true
		}
	}
	return false
}

// demotionFlow returns the background operation that tries once to turn local volumes into copies, after another node
// has taken them over.
func (p *Planner) demotionFlow(a action.Demote) *flow.Flow {
	return p.flow(func(f *volumeFlow) {
		// Prevent a second attempt while this one is running.
		p.postponeDemotion(a.Volumes, f.Now.Add(inProgressPause))

		if err := f.demote(a.Volumes); err != nil {
			p.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).
				Warn("failed to turn the former primary into a copy, retrying")
		}
		p.postponeDemotion(a.Volumes, f.Now.Add(discardPause))
	})
}

// postponeDemotion sets the earliest time for the next attempt to demote the volumes.
func (p *Planner) postponeDemotion(volumes []string, until time.Time) {
	for _, name := range volumes {
		p.demoteAt[name] = until
	}
}

// demote turns local volumes into copies after another node has taken them over. If no copies are wanted, it leaves the
// data alone and only updates the records.
func (f *volumeFlow) demote(volumes []string) error {
	p := f.p
	w := p.host.World(f.Now)
	for _, name := range volumes {
		if !p.awaitsDemotion(name) {
			return errors.New("the volume was moved by another operation")
		}
	}

	first := p.OwnRecord(volumes[0])
	demotion := &effect.DemoteVolumes{Volumes: volumes, Left: first.LeftAt, Sent: first.SnapshotTime}
	group := policy.Copies(w).CopyGroupOf(volumes[0])
	if settingsOf(w, group).count > 0 {
		if err := f.Do(demotion); err != nil {
			return err
		}
	}

	var records []*record.Volume
	for _, name := range volumes {
		if p.awaitsDemotion(name) { // the table may have changed during the conversion
			records = append(records, p.recordAfterDemotion(name, w.Node(p.self), demotion, f.Now))
		}
	}

	_, _ = f.StoreVolumes(records...) // even if too few nodes store the records, the local table has them
	return nil
}

// recordAfterDemotion returns the updated record of a former primary after this node has tried to turn it into a copy.
// Either way, the record no longer asks for that conversion.
func (p *Planner) recordAfterDemotion(name string, self *world.Node, demotion *effect.DemoteVolumes, now time.Time) *record.Volume {
	allSent := !demotion.Sent.IsZero()
	volumeCopy, _ := p.copyRecord(name, self, now)
	if slices.Contains(demotion.Demoted, name) {
		volumeCopy.EndDemotion(allSent)
		return volumeCopy
	}

	// The volume was not converted into a copy, so it keeps its role.
	next := *p.index.Volume(volumeCopy.Key)
	next.Stamp = volumeCopy.Stamp
	next.EndDemotion(allSent)
	return &next
}

// AsideName returns an unused name, such as "pgdata.n1-20261222-120410", for a new volume that preserves data from the given volume. It is
// used for diverged data that replication would overwrite, for example.
func (p *Planner) AsideName(volume string, now time.Time) string {
	for timestamp := now; ; timestamp = timestamp.Add(time.Second) {
		name := policy.AsideName(volume, p.name, timestamp)
		if p.OwnRecord(name) == nil {
			return name
		}
	}
}

// RecordSetAside returns the record for a volume in which this node has saved data that would otherwise be overwritten.
// The incarnation is the ID stored with that volume. The origin says where the data came from, and why it was saved.
func (p *Planner) RecordSetAside(volume api.Volume, incarnation int64, origin record.Aside, now time.Time) ([]gossip.Record, error) {
	key := record.VolumeKey{Name: volume.Source, Engine: p.engine}

	var next record.Volume
	if old := p.index.Volume(key); old.Exists() {
		next = *old
		next.Stamp = p.writer.NextStamp(old.Stamp)
	} else {
		next = record.Volume{
			Node:        p.self,
			NodeName:    p.name,
			Driver:      "local",
			Options:     volume.Options,
			Incarnation: incarnation,
			Origin:      api.OriginManual,
			Key:         key,
			Stamp:       p.firstStamp(key, now),
		}
	}

	origin.Why = reason.Cut(origin.Why, maxStatusText)
	next.Aside = &origin
	return record.EncodeVolumes([]*record.Volume{&next}, now)
}

// OwnSetAsideVolumes lists the volumes in which this node's engine keeps data that was set aside, sorted by name. Only a user removes them.
func OwnSetAsideVolumes(w *world.World) (out []*record.Volume) {
	for _, name := range slices.Sorted(maps.Keys(w.Index.Volumes)) {
		if volume := w.Index.Volume(record.VolumeKey{Name: name, Engine: w.Engine}); volume.Exists() && volume.Aside != nil {
			out = append(out, volume)
		}
	}
	return out
}

// NoteFault records a persistent failure with a volume, such as a failing demotion, so that every node can report it.
// An empty text clears the fault.
func (p *Planner) NoteFault(volume, text string, now time.Time) {
	local := p.OwnRecord(volume)
	fault := reason.Cut(text, maxStatusText)
	if !local.Exists() || local.Fault == fault {
		return
	}

	ownsRecord := p.awaitsDemotion(volume) || p.holdsLeases(p.host.World(now), []string{volume})
	if !ownsRecord {
		return // other nodes may be writing the record
	}

	next := *local
	next.Fault = fault
	next.Stamp = p.writer.NextStamp(local.Stamp)
	p.host.Put(next.Record, now)
}
