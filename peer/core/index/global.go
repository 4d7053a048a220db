package index

import (
	"iter"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// PossibleSlots yields every slot that j may have on a node that is known.
func (x *Index) PossibleSlots(j *record.Job) iter.Seq[int] {
	return func(yield func(int) bool) {
		if !j.Lifecycle().Global {
			for i := range j.Spec.Replicas {
				if !yield(i) {
					return
				}
			}
			return
		}
		for id := range x.Members {
			if !yield(api.NodeIndex(id)) {
				return
			}
		}
	}
}
