package core

import "github.com/exitae337/orchestergo/api"

// The codes of the alarms about a node that a person has to decide.
const (
	AlarmTableLost = "table_lost"
)

// Alarms returns what a person has to decide about a node, with the steps.
func (w *World) Alarms(n *Node) (out []api.Alarm) {
	if why := w.lossAlarm(n); why != nil {
		out = append(out, api.Alarm{Code: AlarmTableLost, Detail: why.String()})
	}
	return out
}
