package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Alarms returns what a person has to decide about a node, with the steps.
func Alarms(w *world.World, n *world.Node) (out []api.Alarm) {
	if why := cloneAlarm(w, n); why != nil {
		out = append(out, api.Alarm{Code: api.AlarmClone, Detail: why.String()})
	}
	if why := lossAlarm(w, n); why != nil {
		out = append(out, api.Alarm{Code: api.AlarmTableLost, Detail: why.String()})
	}
	if why := diskAlarm(w, n); why != nil {
		out = append(out, api.Alarm{Code: api.AlarmDiskFull, Detail: why.String()})
	}
	if n.Alive && n.Snap {
		out = append(out, api.Alarm{Code: api.AlarmSnap, Detail: SnapWarning(w.NameOf(n.ID))})
	}
	return out
}

// SnapWarning says that the named node has Docker from snap, and what to do.
func SnapWarning(node string) string {
	return "node " + node + " has Docker from snap, which starts no container with no-new-privileges and does not see the agent's files, so tasks fail there. " +
		"Install Docker from the packages of docker.com or of the system instead, and restart the agent. Save what you need first: snap remove docker deletes its volumes and images"
}
