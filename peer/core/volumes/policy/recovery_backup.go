package policy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file says which volumes only a backup can bring back, and how a user begins with that.

// IsGone reports whether the nodes with the primary and the replicas of the named volume have all left, or were removed.
func (r RecoveryRules) IsGone(name string) bool {
	primary := r.facts.PrimaryOf(name)
	return primary != nil && !primary.Awaited() && !r.isOnMember(primary) && !r.memberHasReplica(name)
}

// CanRemake reports whether the primary of the named volume may make it anew once its engine has lost it. One with options may only
// lack its disk.
func (r RecoveryRules) CanRemake(name string) bool {
	primary := r.facts.PrimaryOf(name)
	return primary != nil && len(primary.Options) == 0 && !r.memberHasReplica(name)
}

func (r RecoveryRules) isOnMember(v *record.Volume) bool {
	return slices.ContainsFunc(r.facts.NodesWith(v), func(id api.NodeID) bool {
		n := r.facts.Node(id)
		return n.Up() || n.IsMember()
	})
}

func (r RecoveryRules) memberHasReplica(name string) bool {
	return slices.ContainsFunc(r.volumeRecords(name), func(v *record.Volume) bool { return v.Replica && r.isOnMember(v) })
}

// AdviseBackup says how a user gets the lost volume of that name on a node, to fill it from a backup.
func (r RecoveryRules) AdviseBackup(name, node string) *reason.Reason {
	return reason.New(reason.FromBackup, strings.Join(r.index.JobsMounting(name), " "), name, node)
}

// AdviseNotCreated says what a user can do who cannot create the named volume on this node, since its primary is another one.
func (r RecoveryRules) AdviseNotCreated(name string) *reason.Reason {
	primary := r.facts.PrimaryOf(name)
	switch {
	case primary == nil || r.facts.IsReachable(primary):
		return reason.New(reason.ListVolumes)
	case r.memberHasReplica(name):
		return reason.New(reason.ReplicaRemains)
	case r.IsGone(name):
		return reason.New(reason.OldInTheWay, r.facts.NameOf(r.self), name)
	}
	return reason.New(reason.RemoveFirst, r.facts.NameOf(r.facts.NodeOfVolume(primary)))
}

// Awaited are the data of a slot that a restored cluster still waits for, see [record.FormerNode].
type Awaited struct {
	Volumes   []*record.Volume
	Dirs      []string   // paths on the node
	Anonymous []string   // the paths in the container at which the task had unnamed volumes
	On        string     // the name of the node that had Dirs and Anonymous
	Rest      api.NodeID // a node with volumes of the slot that are not awaited any more, or ""
}

// Awaited returns the data of the former cluster for which slot k of j waits, or nil if there are none.
func (r RecoveryRules) Awaited(j *record.Job, k record.SlotKey) *Awaited {
	if j == nil {
		return nil
	}

	var a Awaited
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := r.facts.PrimaryOf(name); primary.Awaited() {
			a.Volumes = append(a.Volumes, primary)
		} else if primary != nil {
			a.Rest = r.facts.NodeOfVolume(primary)
		}
	}

	pin := r.facts.Pin(j, k)
	if pin.Awaited() {
		a.On, a.Anonymous = pin.NodeName, pin.AnonymousOf(&j.Spec)
		a.Dirs = slices.DeleteFunc(j.Spec.Data(), func(path string) bool { return !slices.Contains(pin.Sources, path) })
	} else if len(a.Volumes) == 0 {
		return nil
	}
	return &a
}

// WhyAwaits says for which data of the former cluster slot k of j waits, how it gets them, and how it starts without. It returns nil if
// the slot waits for none.
func (r RecoveryRules) WhyAwaits(j *record.Job, k record.SlotKey) (why *reason.Reason) {
	a := r.Awaited(j, k)
	if a == nil {
		return nil
	}

	add := func(next *reason.Reason) {
		if why != nil && next != nil {
			next = reason.New(reason.OneAndOther, why, next)
		}
		why = cmp.Or(next, why)
	}

	node := "NODE"
	if a.Rest != "" {
		node = r.facts.NameOf(a.Rest)
	}

	for _, v := range a.Volumes {
		add(reason.New(reason.AwaitsVolume, v.Key.Name, v.NodeName))
	}
	if len(a.Volumes) > 0 {
		add(r.AdviseReplica(k))
	}
	if len(a.Dirs) > 0 {
		add(reason.New(reason.AwaitsDirectories, reason.List(a.Dirs), a.On, k, node))
	}

	if len(a.Anonymous) > 0 {
		add(reason.New(reason.AwaitsAnonymous, reason.List(a.Anonymous), a.On, k.Job, a.Anonymous[0]))
	}

	add(reason.New(reason.StartsAfresh, k, node))
	return why
}
