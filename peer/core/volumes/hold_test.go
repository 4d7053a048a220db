package volumes_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// editPrimary changes the record of the volume "data" on n1.
func editPrimary(c *nodetest.Primary, edit func(*record.Volume)) {
	volume := *c.Volumes.OwnRecord("data")
	edit(&volume)
	volume.Stamp.Minor++
	nodetest.Learn(c.T, c.Core, c.Replica, &volume, c.Now)
}

func holdData(c *nodetest.Primary) {
	c.CarryOut(c.Volumes.Hold("data", nil, func(err error) { testkit.Must(c.T, err) }))
}

func releaseData(c *nodetest.Primary, replaced bool) (err error) {
	c.CarryOut(c.Volumes.Release("data", replaced, func(result error) { err = result }))
	return err
}

func TestCheckHold(t *testing.T) {
	voters := []api.NodeID{nodetest.ID("n1"), nodetest.ID("n2"), nodetest.ID("n3")}
	withoutGrants := func(v *record.Volume) {
		v.Quorum = &record.Quorum{Voters: voters, LeaseTime: api.Duration(time.Minute)}
	}

	for name, tt := range map[string]struct {
		edit  func(*record.Volume) // may be nil
		users map[string]string
		want  api.Code
	}{
		"no container runs":         {},
		"a task runs":               {users: map[string]string{"db.0": "task"}},
		"another container runs":    {users: map[string]string{"db.0": "task", "backup": "other"}, want: api.VolumeInUse},
		"the primary lacks a lease": {edit: withoutGrants, want: api.TooFewNodes},
	} {
		c := nodetest.NewPrimary(t, 0, nil)
		c.Machine.SetContainers([]action.Container{{ID: "task", State: runtime.Running}}, nil, c.Now)
		if tt.edit != nil {
			editPrimary(c, tt.edit)
		}

		if err := c.Volumes.CheckHold("data", tt.users, c.Now); api.CodeOf(err) != tt.want {
			t.Errorf("%s: got the error %v, want %q", name, err, tt.want)
		}
	}
}

func TestHoldDelaysStarts(t *testing.T) {
	for name, tt := range map[string]struct {
		mounted        string
		released, want bool
	}{
		"the held volume":   {mounted: "data", want: true},
		"another volume":    {mounted: "other"},
		"after the release": {mounted: "data", released: true},
	} {
		c := nodetest.NewPrimary(t, 0, nil)
		holdData(c)
		if tt.released {
			testkit.Must(t, releaseData(c, false))
		}

		start := flow.New(func(f *flow.Flow) {
			testkit.Must(t, c.Volumes.AwaitRelease(f, []api.Volume{{Type: "volume", Source: tt.mounted, Target: "/data"}}))
		})
		if _, got := start.Resume(nil, c.Now).(effect.Pause); got != tt.want {
			t.Errorf("%s: the start waits: got %t, want %t", name, got, tt.want)
		}
		start.Stop()
	}
}

// The stop for a replacement must count neither as a failure nor as finished work.
func TestHoldAnnouncesTheStop(t *testing.T) {
	for jobType, want := range map[api.JobType]api.TaskState{api.ServiceJob: api.Starting, api.BatchJob: api.Stopping} {
		c := nodetest.NewPrimary(t, 0, func(j *api.Job) { j.Type = jobType })
		holdData(c)
		if got := c.Table.Slot(c.Table.Job("db").Slot(0)).State; got != want {
			t.Errorf("%s: got %s, want %s", jobType, got, want)
		}
	}
}

// The copies are on n2 and n3. A failover could choose either, so both need the new data.
func TestReleaseUpdatesEveryCopy(t *testing.T) {
	for name, tt := range map[string]struct {
		replaced bool
		failing  string
		want     api.Code
	}{
		"both copies are updated": {replaced: true},
		"one copy fails":          {replaced: true, failing: "n3", want: api.CopyOutdated},
		"nothing was replaced":    {failing: "n3"},
	} {
		c := nodetest.NewPrimary(t, 2, nil)
		c.Pass(time.Minute)
		holdData(c)

		c.Now = c.Now.Add(time.Second)
		c.Failed[tt.failing] = "the disk is full"
		c.Updates = 0
		if err := releaseData(c, tt.replaced); api.CodeOf(err) != tt.want {
			t.Errorf("%s: got the error %v, want %q", name, err, tt.want)
		}
		if got := c.Updates > 0; got != tt.replaced {
			t.Errorf("%s: got %d updates, want any: %t", name, c.Updates, tt.replaced)
		}
	}
}

func TestOnlyNewDataEndsTheWaitForARestore(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		c := nodetest.NewPrimary(t, 0, nil)
		editPrimary(c, func(v *record.Volume) { v.Filling = record.Filling{AdoptedEmpty: true, WaitingJobs: []string{"app"}} })
		holdData(c)
		testkit.Must(t, releaseData(c, replaced))

		if waits := slices.Contains(c.Volumes.OwnRecord("data").WaitingJobs, "app"); waits == replaced {
			t.Errorf("with replaced %t, the job waits: got %t, want %t", replaced, waits, !replaced)
		}
	}
}
