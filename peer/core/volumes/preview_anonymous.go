package volumes

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// ofAnonymous returns an entry for each anonymous volume that the slot has now: the next version keeps it, or leaves it behind.
func (p slotPreview) ofAnonymous() (out []api.PlanData) {
	set := p.w.AnonymousOf(p.old, p.slot)
	if set == nil || p.slot.Slot >= p.next.Spec.Replicas {
		return nil
	}

	node := p.w.NameOf(set.Node)
	for _, v := range set.Volumes {
		mount := api.Volume{Source: v.Name}
		switch {
		case v.Name == "":
		case p.keeps(v):
			out = append(out, p.entry(api.DataKept, mount, reason.New(reason.PlanAnonymousKept, p.slot, v.Path, node), nil))
		default:
			detail := reason.New(reason.PlanAnonymousLeft, p.slot, v.Path, v.Name, node)
			out = append(out, p.entry(api.DataLeft, mount, detail, reason.New(reason.PlanAnonymousHint, v.Name, v.Path)))
		}
	}
	return out
}

// keeps reports whether the next version of the slot finds the data of v: as an anonymous volume, or because it mounts v by name.
func (p slotPreview) keeps(v record.AnonymousVolume) bool {
	sameJob := p.next.Incarnation() == p.old.Incarnation()
	return p.next.Spec.Mounts(v.Name) || p.next.Spec.Keeps(v.Storage()) && (sameJob || v.Named)
}
