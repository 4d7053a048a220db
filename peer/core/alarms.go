package core

import "github.com/exitae337/orchestergo/api"

// Alarms returns what a person has to decide about a node, with the steps.
func (w *World) Alarms(n *Node) (out []api.Alarm) {
	if why := w.cloneAlarm(n); why != nil {
		out = append(out, api.Alarm{Code: api.AlarmClone, Detail: why.String()})
	}
	if why := w.lossAlarm(n); why != nil {
		out = append(out, api.Alarm{Code: api.AlarmTableLost, Detail: why.String()})
	}
	if why := w.diskAlarm(n); why != nil {
		out = append(out, api.Alarm{Code: api.AlarmDiskFull, Detail: why.String()})
	}
	return out
}
