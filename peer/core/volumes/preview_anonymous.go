package volumes

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// anonymousEntries returns a preview entry for each of the slot's anonymous volumes, stating whether the job's next version keeps the
// volume or leaves it behind.
func (p slotPreview) anonymousEntries() (out []api.PlanData) {
	set := p.w.AnonymousOf(p.old, p.slot)
	if set == nil || p.slot.Slot >= p.next.Spec.Replicas {
		return nil
	}

	node := p.w.NameOf(set.Node)
	for _, v := range set.Volumes {
		mount := api.Volume{Source: v.Name}
		hint := reason.New(reason.PlanAnonymousHint, v.Name, v.Path)
		switch former := p.formerNameAt(v.Path); {
		case v.Name == "": // the volume has not been created yet
		case p.keeps(v):
			out = append(out, p.entry(api.DataKept, mount, reason.New(reason.PlanAnonymousKept, p.slot, v.Path, node), nil))
		case former != "":
			detail := reason.New(reason.PlanAnonymousOld, p.slot, v.Path, former, v.Name, node)
			out = append(out, p.entry(api.DataOther, mount, detail, hint))
		default:
			detail := reason.New(reason.PlanAnonymousLeft, p.slot, v.Path, v.Name, node)
			out = append(out, p.entry(api.DataLeft, mount, detail, hint))
		}
	}
	return out
}

// keeps reports whether the job's next version still uses an anonymous volume, either by inheriting it or by mounting it by name.
func (p slotPreview) keeps(v record.AnonymousVolume) bool {
	sameJob := p.next.Incarnation() == p.old.Incarnation()
	return p.next.Spec.Mounts(v.Name) || p.next.Spec.Keeps(v.Storage()) && (sameJob || v.Named)
}

// formerNameAt returns the name of the volume that the next version mounts at path, if it is a former anonymous volume of the slot.
// That happens when a user copies the name into the job and the task then moves. Otherwise it returns "".
func (p slotPreview) formerNameAt(path string) string {
	for _, v := range p.next.Spec.Volumes {
		if v.Target == path && v.Named() && runtime.IsTaskVolumeName(v.Source, p.slot.Job, p.slot.Slot) {
			return v.Source
		}
	}
	return ""
}
