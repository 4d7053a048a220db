package change_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A job goes back to the version whose tasks last worked, whatever was changed since.
func TestWhatAJobGoesBackTo(t *testing.T) {
	command := func(words ...string) func(*api.Job) { return func(j *api.Job) { j.Command = words } }
	for _, tt := range []struct {
		name     string
		works    bool // a task of the first update has proved itself
		then     func(*core.Core) change.Change
		command  string
		replicas int
	}{
		{"nothing else has changed", false, nil, "good", 2},
		{"it was scaled", false, func(*core.Core) change.Change { return change.Scale("web", 3, api.WriteOptions{}) }, "good", 3},
		{"its update was paused", false, nodetest.Replacing(func(j *api.Job) { j.Update.Paused = true }), "good", 2},
		{"it got a constraint and more replicas", false,
			nodetest.Replacing(func(j *api.Job) { j.Constraints, j.Replicas = []string{"node.os==linux"}, 3 }), "good", 3},
		{"it was changed again", false, nodetest.Replacing(command("worse")), "good", 2},
		{"it was restarted", false, func(*core.Core) change.Change { return change.Restart("web", api.WriteOptions{}) }, "good", 2},
		{"it was changed again once it worked", true, nodetest.Replacing(command("worse")), "bad", 2},
	} {
		s := nodetest.New(t)
		do := func(ch change.Change) {
			t.Helper()
			s.Now = s.Now.Add(time.Second)
			r, err := nodetest.NextRecord(s.Core, ch, s.Now)
			if err != nil || r == nil {
				t.Fatalf("%s: %v, %v", tt.name, r, err)
			}
			s.MustTake(r)
		}
		epoch := uint64(0)
		record := func(slot int, state api.TaskState, hash, replaces string) {
			epoch++
			a := record.Assignment{State: state, Hash: hash, ReplacedHash: replaces, StartedAt: s.Now, Key: s.Table.Job("web").Slot(slot)}
			a.Stamp = gossip.Stamp{Major: epoch, Mid: "a", Writer: "a.b1"}
			nodetest.Learn(t, s.Core, s.Replica, &a, s.Now)
		}
		do(nodetest.Replacing(func(j *api.Job) { j.Command, j.Replicas = []string{"good"}, 2 })(s.Core))
		good := s.Table.Job("web").Hash
		record(0, api.Running, good, "")
		record(1, api.Running, good, "")
		do(nodetest.Replacing(command("bad"))(s.Core))
		if last := good; tt.works {
			good = s.Table.Job("web").Hash
			record(1, api.Running, good, "")
			record(0, api.Running, good, last)
		} else {
			record(0, api.Running, s.Table.Job("web").Hash, good)
		}
		if tt.then != nil {
			do(tt.then(s.Core))
		}
		record(0, api.Failed, s.Table.Job("web").Hash, good)
		for _, a := range nodetest.Tick(s.Core, s.Now) {
			if back, ok := a.(action.RollBack); ok {
				do(change.Of(back))
			}
		}
		j := s.Table.Job("web")
		if placed := len(j.Spec.Constraints) > 0; placed != strings.Contains(tt.name, "constraint") {
			t.Errorf("%s: then it has the constraints %q", tt.name, j.Spec.Constraints)
		}
		if j.Spec.Command[0] != tt.command || j.Spec.Replicas != tt.replicas || j.Hash != good {
			t.Errorf("%s: it goes back to %q with %d replicas and hash %s, want %s, %d and %s", tt.name, j.Spec.Command, j.Spec.Replicas, j.Hash, tt.command, tt.replicas, good)
		}
	}
}
