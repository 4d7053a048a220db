package job_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestMove(t *testing.T) {
	for line, want := range map[string]struct {
		code      int
		out, says string
		did       string
	}{
		"move web.0 n2":                {exit.Done, "web.0\n", "", `move task web.0 to "n2"`},
		"move web.0":                   {exit.Done, "web.0\n", "", `move task web.0 to ""`},
		"move -d web.0 n2":             {exit.Done, "web.0\n", "", `move task web.0 to "n2"`},
		"move web.0 n2 --without-data": {exit.Done, "web.0\n", "", `move task web.0 to "n2" without data`},
		"move web.7 n2":                {exit.NotFound, "", "cannot move web.7", ""},
		"move web n2":                  {exit.Usage, "", "expected a task, such as pg.0", ""},
		"move":                         {exit.Usage, "", "expected a task", ""},
		"move web.0 a b":               {exit.Usage, "", `unexpected argument "b"`, ""},
	} {
		f := clitest.WithJobs(clitest.Steps([]api.Task{clitest.Task(0, api.Running, "n1")}), "web")
		clitest.Waited(t, f, line).Want(t, want.code, want.says).WantOut(t, want.out).WantCalls(t, want.did)
	}
}

// A person who reads what stays behind can still call the move off.
func TestMoveSaysAtOnceWhatStaysBehind(t *testing.T) {
	f := clitest.WithJobs(clitest.Steps([]api.Task{clitest.Task(0, api.Running, "n1")}), "web")
	f.Moves, f.Unmoved = "copies its data to n2, without the mount /srv/data/archive", true
	clitest.InTime(t, f, clitest.Setup{Args: []string{"move", "web.0", "n2"}, Interrupt: time.Millisecond}).Want(t, exit.Interrupted, "web.0: "+f.Moves)
}

func TestMoveEndsIfItCannotGoOn(t *testing.T) {
	runs := clitest.Task(0, api.Running, "n1")
	stays, copying := runs, clitest.Because(runs, api.CopiesData+"to n2: 40% of the 1GiB of data")
	stays.Stays = "does not move to n2 yet: its disk has only 1MiB free"
	waits, moved := clitest.Because(clitest.Task(0, api.Pending, ""), "n2: port 80 is taken"), clitest.Task(0, api.Running, "n2")
	moved.Node = "n2" // the node to which the fake pins it
	type phase struct {
		lasts time.Duration
		task  api.Task
	}
	for name, tt := range map[string]struct {
		phases []phase // the last one does not end
		code   int
		says   string
		took   time.Duration
	}{
		"the node keeps failing": {[]phase{{time.Second, runs}, {0, stays}}, exit.Waiting, "\nweb.0 " + stays.Stays, 31 * time.Second},
		"each try fails after a time": {[]phase{{time.Second, runs}, {time.Second, stays}, {time.Minute, copying}, {0, stays}},
			exit.Waiting, "\nweb.0 " + stays.Stays, 62 * time.Second},
		"the task does not start": {[]phase{{time.Second, runs}, {0, waits}}, exit.Waiting,
			"web.0 is pending: " + waits.Reason, 31 * time.Second},
		"a later try works": {[]phase{{time.Second, runs}, {10 * time.Second, stays},
			{5 * time.Minute, copying}, {time.Second, waits}, {0, moved}}, exit.Done, "", 312 * time.Second},
		"an earlier move has failed": {[]phase{{time.Minute, stays}, {time.Minute, copying}, {0, moved}}, exit.Done, "", 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			var began time.Time
			f := clitest.WithJobs(func(int) ([]api.Task, error) {
				if began.IsZero() {
					began = time.Now()
				}
				left, phases := time.Since(began), tt.phases
				for len(phases) > 1 && left >= phases[0].lasts {
					left, phases = left-phases[0].lasts, phases[1:]
				}
				return []api.Task{phases[0].task}, nil
			}, "web")
			f.Unmoved = true
			clitest.Waited(t, f, "move web.0 n2").Want(t, tt.code, tt.says).WantTook(t, tt.took, tt.took+time.Second)
		})
	}
}
