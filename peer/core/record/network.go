package record

import (
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A task can use the network of a task of another job, as a program behind a VPN does. The one with the network is
// the lender, and the others are its guests. A guest runs on the node of its lender, as if it had data there: it
// waits until its lender runs, and follows it. If guests have data, their lender runs where that is.
//
// World says on which node a guest runs, and Local has it start in the network that its lender has now.

// NetworkSlot returns the slot that lends its network to slot i of a guest: the one with that number or, if there is none,
// the first.
func (j *Job) NetworkSlot(i int) SlotKey {
	if i >= j.Spec.Replicas && !j.Lifecycle().Global || i < api.MaxReplicas && j.Lifecycle().Global {
		i = 0
	}
	return j.Slot(i)
}

// AwaitsNetwork reports whether the attempt is not started before its lender runs.
func (a *Assignment) AwaitsNetwork() bool {
	return (a.State == api.Starting || a.State == api.Accepted) && strings.HasPrefix(a.Reason, api.AwaitsNetwork)
}
