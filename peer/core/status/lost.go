package status

import (
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// lossAlarm says that the table of a node is lost and how to go on, or nil.
func lossAlarm(w *world.World, n *world.Node) *reason.Reason {
	switch l := w.Loss; {
	case n.ID != w.Self && n.Alive && n.TableLost:
		return reason.New(reason.OtherTableLost, w.NameOf(n.ID))
	case n.ID != w.Self || l == nil:
		return nil
	case l.Damaged != "":
		return reason.New(reason.TableLost, w.NodeName, reason.New(reason.TableDamaged, l.Damaged), l.Dir)
	default:
		return reason.New(reason.TableLost, w.NodeName, reason.New(reason.TableMissing), l.Dir)
	}
}
