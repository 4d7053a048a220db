package volumes

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	migratePause    = 5 * time.Second // after the first failed migration; it doubles with each further one
	migratePauseMax = time.Minute
)

// A migration is the state of moving a volume group from this node to another one. All volumes of the group share it.
type migration struct {
	action.Migrate
	flow        *flow.Flow // nil between tries
	handingOver bool       // the quorums of the volumes are to be dissolved, so that this node can give them away
	committed   bool       // the tasks are being stopped, and it is too late to cancel
	intruder    error      // names a slot outside the group that has needed its volumes since the migration was committed; may be nil
	tries       int        // consecutive failed tries
	retryAt     time.Time
	excluded    map[api.NodeID]bool       // nodes ruled out as targets, because they have different volumes with the same names
	quorums     map[string]*record.Quorum // by volume: its quorum before the handover, for the new primary

	unsent    int        // how many tries have failed to send the anonymous volumes
	avoided   api.NodeID // the target of the last failed transfer; other nodes are tried first
	nameTaken bool       // a target had somebody else's volume under the name of one of them
}

// dueMigrations returns the migrations that should begin now, and cancels and forgets those that are no longer wanted.
func (m *Manager) dueMigrations(w *world.World) (out []action.Action) {
	wanted := map[string]bool{}
	for _, a := range m.wantedMigrations(w) {
		keys := a.Keys()
		if slices.ContainsFunc(keys, func(key string) bool { return wanted[key] }) {
			continue // another slot of the same group has already added this migration
		}
		for _, key := range keys {
			wanted[key] = true
		}

		state := m.migrations[keys[0]]
		if state == nil || !state.matches(a) {
			if m.cancelMigrations(keys) {
				continue // wait until the previous migration has ended
			}
			state = &migration{Migrate: a, excluded: map[api.NodeID]bool{}, quorums: map[string]*record.Quorum{}}
			for _, key := range keys {
				m.migrations[key] = state
			}
		}

		isDue := state.flow == nil && !w.Now.Before(state.retryAt)
		if isDue && m.hasTurn(w, a, out) && m.cancelReplication(a.Volumes) {
			out = append(out, a)
		}
	}

	// Clean up the migrations that are no longer wanted. One that is already stopping its tasks has to finish.
	for _, name := range slices.Sorted(maps.Keys(m.migrations)) {
		state := m.migrations[name]
		state.failOnOutsideUse(w, name)
		switch {
		case wanted[name]: // keep it
		case state.flow == nil:
			m.noteMigration(state.VolumeGroup, "", nil, w.Now)
			delete(m.migrations, name)
		case !state.committed:
			state.flow.Cancel()
		}
	}
	return out
}

// failOnOutsideUse makes the migration fail if a slot outside its group starts to use the named volume during the final handover. That
// slot's task was not stopped, so it could write after the last changes were sent. The check runs at every tick, because the slot's job may
// be gone by the end of the handover.
func (t *migration) failOnOutsideUse(w *world.World, name string) {
	primary := w.PrimaryOf(name)
	if !t.committed || primary == nil {
		return
	}

	for _, k := range policy.Moves(w).SlotsNeeding(primary) {
		if !slices.Contains(t.Slots, k) {
			t.intruder = fmt.Errorf("%s started using volume %s during the move", k, name)
		}
	}
}

// matches reports whether the action describes this migration, with the same target, slots and volumes.
func (t *migration) matches(a action.Migrate) bool {
	return t.To == a.To && t.Forced == a.Forced && slices.Equal(t.Slots, a.Slots) && slices.Equal(t.Keys(), a.Keys())
}

// cancelMigrations cancels the running migrations with the given keys, unless they are already stopping their tasks. It reports whether any
// of the migrations is still running.
func (m *Manager) cancelMigrations(keys []string) (anyRunning bool) {
	for _, key := range keys {
		if state := m.migrations[key]; state != nil && state.flow != nil {
			anyRunning = true
			if !state.committed {
				state.flow.Cancel()
			}
		}
	}
	return anyRunning
}

// wantedMigrations lists the volume groups that have to leave this node, each with its anonymous volumes.
func (m *Manager) wantedMigrations(w *world.World) []action.Migrate {
	if m.engine == "" {
		return nil
	}

	all := m.namedMigrations(w)
	all = append(all, m.anonymousMigrations(w, all)...)
	for i := range all {
		all[i].Anonymous = m.anonymousIn(w, all[i].Slots)
	}
	return all
}

// namedMigrations lists the groups of named volumes that must leave this node. Moves requested by users come first. If the node is draining
// or leaving, they are followed by every other group that a job needs.
func (m *Manager) namedMigrations(w *world.World) (out []action.Migrate) {
	for _, name := range slices.Sorted(maps.Keys(m.index.Volumes)) {
		primary := record.PrimaryOf(m.index.Volumes[name])
		if !m.manages(w, primary) || primary.MigrateTo == "" {
			continue
		}
		if g := policy.Moves(w).GroupAt(primary); len(g.Volumes) > 0 {
			out = append(out, action.Migrate{VolumeGroup: g, To: primary.MigrateTo})
		}
	}

	if !w.Node(m.self).IsEvacuating() || m.host.AbandonsTasks(w.Now) {
		return out
	}
	for _, primary := range policy.Moves(w).NeededOn(m.self) {
		if g := policy.Moves(w).GroupAt(primary); len(g.Volumes) > 0 && senderOf(w, g, primary) == m.self && shouldTryMigration(w, g) {
			out = append(out, action.Migrate{VolumeGroup: g})
		}
	}
	return out
}

// senderOf returns the node that sends a volume group when several nodes share the primary's engine. It prefers the node that runs the
// group's tasks, because the sender has to stop them.
func senderOf(w *world.World, group record.VolumeGroup, primary *record.Volume) api.NodeID {
	for _, k := range group.Slots {
		if w.IsActiveOn(k, primary.Key.Engine) && w.Node(w.Slots(k).Owner()).Up() {
			return w.Slots(k).Owner()
		}
	}
	return w.NodeOfVolume(primary)
}

// shouldTryMigration reports whether a draining node should try to migrate the group. Even a blocked group is tried if one of its active
// tasks could migrate alone, so that the failure is reported on that task.
func shouldTryMigration(w *world.World, group record.VolumeGroup) bool {
	return policy.Moves(w).WhyGroupStays(group, "") == nil || slices.ContainsFunc(group.Slots, func(k record.SlotKey) bool {
		return w.IsActiveOn(k, w.Engine) && policy.Moves(w).WhyNotMigratable(w.Index.Jobs[k.Job], k) == nil
	})
}

// targetLot prepares a dry auction, which awards nothing, to find a node that would accept all slots of a migrating group. It returns a
// reason if there is no node to ask.
func (m *Manager) targetLot(a action.Migrate, now time.Time) (lot bidding.Lot, why *reason.Reason) {
	j, slot := m.index.CombinedJob(a.Slots)
	w := m.host.World(now)
	for _, k := range a.Slots {
		if pin := w.Pin(m.index.Jobs[k.Job], k); pin != nil && pin.Node == a.To {
			j.Spec.Constraints = nil // the slot's host directories are on the target, which overrides constraints
		}
	}

	state := m.migrations[a.Keys()[0]]
	lot, hasCandidates := m.host.DryLot(j, slot, "to move it with its data", now, func(n *world.Node) bool {
		wanted := a.To == "" && n.ID != state.avoided || a.To == n.ID
		other := n.Engine() != m.engine || len(a.Volumes) == 0 && n.ID != m.self // anonymous volumes belong to a node, not to its engine
		return wanted && n.CanMigrate() && other && !state.excluded[n.ID]
	})

	switch {
	case hasCandidates:
		return lot, nil
	case a.To != "":
		return lot, reason.New(reason.TargetUnavailable, w.NameOf(a.To))
	}
	return lot, reason.New(reason.NoTarget)
}
