package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Awaited are the data of a slot that a restored cluster still waits for, see [record.FormerNode].
type Awaited struct {
	Volumes   []*record.Volume
	Dirs      []string   // paths on the node
	Anonymous []string   // the paths in the container at which the task had unnamed volumes
	On        string     // the name of the node that had Dirs and Anonymous
	Rest      api.NodeID // a node with volumes of the slot that are not awaited any more, or ""
}

// Awaited returns the data of the former cluster for which slot k of j waits, or nil if there are none.
func (w *World) Awaited(j *record.Job, k record.SlotKey) *Awaited {
	if j == nil {
		return nil
	}
	var a Awaited
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := w.PrimaryOf(name); primary.Awaited() {
			a.Volumes = append(a.Volumes, primary)
		} else if primary != nil {
			a.Rest = w.NodeOfVolume(primary)
		}
	}
	pin := w.Pin(j, k)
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
func (w *World) WhyAwaits(j *record.Job, k record.SlotKey) (why *reason.Reason) {
	a := w.Awaited(j, k)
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
		node = w.NameOf(a.Rest)
	}
	for _, v := range a.Volumes {
		add(reason.New(reason.AwaitsVolume, v.Key.Name, v.NodeName))
	}
	if len(a.Volumes) > 0 {
		add(w.AdviseReplica(k))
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
