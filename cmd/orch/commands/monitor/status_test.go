package monitor_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/commands/monitor"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// An alerting is a fake cluster that has alerts.
type alerting struct {
	*clitest.Fake
	list    []api.Alert
	unknown error // of Alerts
}

func (a *alerting) Alerts(context.Context) ([]api.Alert, error) {
	return slices.Clone(a.list), a.unknown
}

func (a *alerting) DismissAlerts(_ context.Context, d api.Dismissal) (gone []api.Alert, _ error) {
	a.list = slices.DeleteFunc(a.list, func(one api.Alert) bool {
		if slices.Contains(d.IDs, one.ID) {
			gone = append(gone, one)
		}
		return slices.Contains(d.IDs, one.ID)
	})
	return gone, nil
}

// run runs the words of line against a.
func (a *alerting) run(t *testing.T, line string) clitest.Result {
	return clitest.Call(a, clitest.Setup{Ctx: t.Context(), Args: strings.Fields(line)})
}

// troubled returns a cluster that runs as it should, with an alert about a disk and two about past events.
func troubled() *alerting {
	f := clitest.CheckedFake()
	f.JobList[0].Status, f.JobList[1].Status = &api.Status{State: api.JobFailed}, &api.Status{State: api.JobRunning}
	return &alerting{Fake: f, list: []api.Alert{
		{ID: "disk_low/n2", Kind: api.AlertDiskLow, About: "node n2", Node: "n2", Since: clitest.Base.Add(-3 * time.Hour),
			Message: "its disk has 1GiB free", Command: "orch volume ls"},
		{ID: "run_failed/calc", Kind: api.AlertRunFailed, About: "job calc", Job: "calc", Since: clitest.Base.Add(-time.Minute),
			Message: "its run failed\x1b[2J", Command: "orch logs calc", Dismissible: true},
		{ID: "rolled_back/web", Kind: api.AlertRolledBack, About: "job web", Job: "web", Since: clitest.Base,
			Message: "an update went back", Command: "orch history web", Dismissible: true},
	}}
}

func TestStatus(t *testing.T) {
	a := troubled()
	clitest.CheckGolden(t, "status", a.run(t, "status").Want(t, exit.Failed).Out)
	a.run(t, "status web").Want(t, exit.Usage, "orch ps web")
	a.run(t, "status --dismiss web disk_low/n2").Want(t, exit.Usage, `"disk_low/n2" has no alert that can be dismissed`)
	a.run(t, "status --dismiss calc -o name").Want(t, exit.Failed, "dismissed: job calc").WantOut(t, "disk_low/n2\nrolled_back/web\n")
	a.run(t, "status --dismiss -o name").Want(t, exit.Failed, "dismissed: job web").WantOut(t, "disk_low/n2\n")
	a.list = nil
	a.run(t, "status").Want(t, exit.Done).WantOut(t, "Nodes  3 ready\nJobs   1 running, 1 failed (calc)\n\nNothing needs attention.\n")
	a.run(t, "status -o json").Want(t, exit.Done).WantOut(t, "[]\n")
}

func TestDataSetAsideAreDismissedOnlyByName(t *testing.T) {
	a := troubled()
	a.list[0] = api.Alert{ID: "data_set_aside/db.n1", Volume: "db.n1", Job: "web", Dismissible: true}
	if got, want := a.run(t, "status").Out, "keep the volume and dismiss its alert: orch status --dismiss db.n1\n"; !strings.Contains(got, want) {
		t.Errorf("got\n%swant %q", got, want)
	}
	a.run(t, "status --dismiss web -o name").WantOut(t, "data_set_aside/db.n1\nrun_failed/calc\n")
	a.run(t, "status --dismiss -o name").WantOut(t, "data_set_aside/db.n1\n")
	a.run(t, "status --dismiss db.n1 -o name").Want(t, exit.Done).WantOut(t, "")
}

func TestOnlyRelayIsDismissedOnlyByName(t *testing.T) {
	a := troubled()
	a.list[0] = api.Alert{ID: "only_relay/8Qm3vT4k", Kind: api.AlertOnlyRelay, Node: "vps1", Dismissible: true}
	if got, want := a.run(t, "status").Out, "dismiss the alert: orch status --dismiss vps1\n"; !strings.Contains(got, want) {
		t.Errorf("got\n%swant %q", got, want)
	}
	a.run(t, "status --dismiss -o name").WantOut(t, "only_relay/8Qm3vT4k\n")
	a.run(t, "status --dismiss vps1 -o name").Want(t, exit.Done).WantOut(t, "")
}

func TestStatusFitsAScreen(t *testing.T) {
	a := troubled()
	for i := range 500 {
		name := fmt.Sprint("job", i)
		a.JobList = append(a.JobList, api.Job{Name: name, Status: &api.Status{State: api.JobPending}})
		a.list = append(a.list, api.Alert{Kind: api.AlertTaskUnserved, About: "job " + name, Command: "orch explain " + name})
	}
	got := a.run(t, "status").Out
	if want := "and 498 more (1 disk_low, 1 rolled_back, 1 run_failed, 495 task_unserved)"; strings.Count(got, "\n") > 24-monitor.ScreenAlerts || !strings.Contains(got, want) {
		t.Errorf("got\n%swant one screen with %q", got, want)
	}
	if got := strings.Count(a.run(t, "status --all").Out, "orch explain"); got != 500 {
		t.Errorf("with --all: got %d commands, want 500", got)
	}
}

func TestCheckListsAlerts(t *testing.T) {
	a := troubled()
	if got := a.run(t, "check").Want(t, exit.Done, "no violation, 3 alerts").Out; !strings.Contains(got, "node n2 (3h): its disk") {
		t.Errorf("got\n%swant the alert about the disk", got)
	}
	got := a.run(t, "check -o csv").Want(t, exit.Done).Out
	if want := "alert,disk_low,,," + string(clitest.CheckedID("n2")) + ",n2,node n2: its disk has 1GiB free,orch volume ls\n"; !strings.Contains(got, want) {
		t.Errorf("got\n%swant the row %s", got, want)
	}
}

func TestStatusCutsNoFoundData(t *testing.T) {
	a := troubled()
	const want = 2 * monitor.ScreenAlerts
	for range want {
		a.list = append(a.list, api.Alert{Kind: api.AlertDataFound, Command: "orch volume create"})
	}
	if got := strings.Count(a.run(t, "status").Out, "orch volume create"); got != want {
		t.Errorf("got %d alerts about found data, want %d", got, want)
	}
}

func TestStatusSuggestsRebalance(t *testing.T) {
	for name, tt := range map[string]struct {
		empty time.Duration
		moves []api.TaskMove
		want  bool
	}{
		"empty for an hour": {time.Hour, []api.TaskMove{clitest.MoveOf("web.4", api.MovePlanned, "")}, true},
		"not yet":           {59 * time.Minute, []api.TaskMove{clitest.MoveOf("web.4", api.MovePlanned, "")}, false},
		"no task can move":  {time.Hour, []api.TaskMove{clitest.MoveOf("db.0", api.MoveStays, "has data")}, false},
	} {
		a := troubled()
		a.list, a.TaskMoves = nil, tt.moves
		a.NodeList = []api.Node{{ID: "id3", Name: "n3", Status: api.NodeReady, SeenAt: clitest.Base, EmptySince: clitest.Base.Add(-tt.empty)}}
		if got := a.run(t, "status").Want(t, exit.Done).Out; strings.Contains(got, "node n3 has been empty for") != tt.want {
			t.Errorf("%s: got\n%swant a suggestion: %t", name, got, tt.want)
		}
		a.run(t, "status -o json").Want(t, exit.Done).WantOut(t, "[]\n")
	}
}

// A muted is a fake cluster with two receivers, one of which is off.
type muted struct {
	*alerting
	api.Notifier
}

func (muted) Receivers(context.Context) ([]api.Receiver, error) {
	return []api.Receiver{{Name: "ntfy", Off: true}, {Name: "slack"}}, nil
}

func TestStatusNamesReceiversThatAreOff(t *testing.T) {
	a := troubled()
	a.list = nil
	got := clitest.Call(muted{alerting: a}, clitest.Setup{Ctx: t.Context(), Args: []string{"status"}}).Want(t, exit.Done).Out
	if want := "Notifications are off for ntfy. To turn them on: orch notify on"; !strings.Contains(got, want) {
		t.Errorf("got\n%swant %q", got, want)
	}
}

func TestStatusShowsTheWorstFirst(t *testing.T) {
	a := troubled()
	a.list = append(slices.Repeat(a.list, 3), api.Alert{Kind: api.AlertServiceDown, About: "job zoo"})
	if got, want := a.run(t, "status").Out, "Needs attention:\n  job zoo"; !strings.Contains(got, want) {
		t.Errorf("got\n%swant %q", got, want)
	}
}
