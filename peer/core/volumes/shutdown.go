package volumes

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A host that shuts down may stay off for longer than the failover delay. So its node first stops the tasks of its replicated volumes, and
// updates their copies once more. It records nothing about the stop: the next agent finds containers that a reboot has interrupted.

// lastUpdatePause replaces a volume's own limit on the pause. Only a container that is slow to stop is still there to be paused.
const lastUpdatePause = 10 * time.Second

// GroupsForLastUpdate lists the volume groups whose copies this node can update before its host shuts down.
func (p *Planner) GroupsForLastUpdate(now time.Time) (groups []record.VolumeGroup) {
	w := p.host.World(now)
	for _, name := range p.index.ReplicatedVolumes() {
		isListed := slices.ContainsFunc(groups, func(group record.VolumeGroup) bool { return slices.Contains(group.Volumes, name) })
		if isListed || !p.isReplicationSource(w, name) {
			continue
		}

		if group := policy.Copies(w).CopyGroupOf(name); p.canSendLastUpdate(w, group) {
			groups = append(groups, group)
		}
	}
	return groups
}

// canSendLastUpdate reports whether this node is the group's primary, and has a copy within reach. Otherwise stopping the tasks early
// would only delay the shutdown.
func (p *Planner) canSendLastUpdate(w *world.World, group record.VolumeGroup) bool {
	if !p.holdsLeases(w, group.Volumes) || p.whyNotCopyable(group, w.Now) != nil {
		return false
	}

	engines, _ := policy.RankCopies(w, group, nil)
	return slices.ContainsFunc(engines, func(engine string) bool {
		node := w.NodeOfEngine(engine)
		return node != nil && node.Up()
	})
}

// StopForShutdown returns the flow that stops the containers of a slot. The slot stays locked, so that this agent neither restarts the
// task nor takes its exit for a failure or a completion.
func (p *Planner) StopForShutdown(key record.SlotKey) *flow.Flow {
	return p.flow(func(f *volumeFlow) {
		slots := []record.SlotKey{key}
		err := f.lockSlots(slots)
		if err == nil {
			err = f.stopAll(slots)
		}
		if err != nil {
			p.log.WithError(err).WithField("task", key.String()).Warn("failed to stop the task before the last update of its copies")
		}
	})
}

// SendLastUpdate returns the flow that updates the copies of a group. It pauses any task that has not stopped yet.
func (p *Planner) SendLastUpdate(group record.VolumeGroup) *flow.Flow {
	return p.flow(func(f *volumeFlow) {
		log := p.log.WithField("volumes", strings.Join(group.Volumes, ", "))
		if err := f.sendLastUpdate(group); err != nil {
			log.WithError(err).Warn("the last update has not reached every copy; a failover may lose the latest writes")
			return
		}
		log.Info("sent the last update to the copies")
	})
}

func (f *volumeFlow) sendLastUpdate(group record.VolumeGroup) error {
	p := f.p
	if slices.ContainsFunc(group.Volumes, p.isFinishingMove) || p.isHeld(group) {
		return errors.New("the volume is being moved or replaced")
	}

	// A periodic update may be running, and keeps its own state.
	state := &replication{
		VolumeGroup:   group,
		settings:      settingsOf(p.host.World(f.Now), group),
		snapshotTimes: map[string]time.Time{},
		failures:      map[string]string{},
		refusedUntil:  map[string]time.Time{},
	}
	state.maxPause = max(state.maxPause, lastUpdatePause)

	if problem := f.checkPrimary(state); problem != nil {
		return problem.Err()
	}
	if !p.canSendLastUpdate(p.host.World(f.Now), group) {
		return errors.New("too few other nodes are reachable")
	}
	if err := f.updateCopies(state); err != nil {
		return err
	}

	for _, engine := range slices.Sorted(maps.Keys(state.failures)) {
		if failure := state.failures[engine]; failure != "" {
			return errors.New(failure)
		}
	}
	return nil
}

// isFinishingMove reports whether a move has begun to stop the tasks of a volume. That move sends the last changes itself.
func (p *Planner) isFinishingMove(name string) bool {
	state := p.migrations[name]
	return state != nil && state.flow != nil && state.committed
}
