package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/fake"
)

func TestStopTimeoutOfOneCommand(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.Script(fake.Behaviour{StopTakes: time.Hour})
		o.orch("run --name web --stop-timeout 20s --update-monitor 1s v1", exit.Done)
		for _, step := range []struct {
			line  string
			grace time.Duration
		}{
			{"restart -t 3 web", 3 * time.Second},
			{"restart web.0", 20 * time.Second},
			{"stop --time 0 web", 0},
			{"stop web", 20 * time.Second},
			{"stop -t 3m web", 3 * time.Minute},
		} {
			began := o.Now()
			o.orch(step.line, exit.Done)
			o.Pass(step.grace + 10*time.Second) // a restart ends when the new task runs, and the old one may be asked to end later
			at := map[fake.Event]time.Time{}
			for _, e := range o.History() {
				if !e.At.Before(began) {
					at[e.Event] = e.At
				}
			}
			if got := at[fake.Ended].Sub(at[fake.Stopping]); at[fake.Ended].IsZero() || got.Round(time.Second) != step.grace {
				t.Errorf("%s: got the events %v, want a kill after %s", step.line, at, step.grace)
			}
			o.orch("restart web", exit.Done)
			o.Pass(30 * time.Second)
		}
		o.orch("stop -t 2h web", exit.Usage, "from 0s to 1h")
		o.orch("restart -t 1 web.0", exit.Usage, "-t applies only to jobs")
	})
}

func TestStartOnACopyIsNamed(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		const run = "run --wait --name db -v data:/data --copies 2 v1"
		if got := o.orch(run, exit.Done).Err; strings.Contains(got, "from a snapshot") {
			t.Errorf("got\n%swant no word of a copy", got)
		}
		o.Pass(100 * time.Second)
		home := o.OwnerOf("db.0")
		o.node = o.Rest(home)[0]
		o.Crash(home)
		o.orch("rm -d db", exit.Done)
		o.Pass(time.Minute)
		o.orch(run, exit.Done, "warning: db.0: started from a snapshot taken at 20")
	})
}

func TestExecChoosesATask(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("run --name web --replicas 3 v1", exit.Done)
		o.orch("exec web id", exit.Done, "using web.0, the first of 3").WantOut(t, "id\n")
		o.orch("exec --index 4 web id", exit.NoExec, "the highest index of web is 3")
		o.orch("exec --index 1 web.1 id", exit.NoExec, "--index cannot be used with the task name web.1")
		o.orch("exec nosuch id", exit.NoExec, `job "nosuch" not found`)
		for _, index := range []string{"1", "2", "3"} { // on this node and on others
			o.orch("exec -dit --index "+index+" web wait", exit.Done).WantOut(t, "").WantErr(t, "")
		}
	})
}
