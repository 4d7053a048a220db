package process_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
	"github.com/exitae337/orchestergo/runtime/process"
)

// obliging is a task that exits with 0 when it is asked to end, though its work is not
// done.
var obliging = []string{"sh", "-c", `trap 'exit 0' TERM; echo $$ >pid; while :; do sleep 0.02; done`}

// diligent is a task that finishes its work once the file go exists.
var diligent = []string{"sh", "-c", `while [ ! -e go ]; do sleep 0.02; done`}

// A machine that shuts down ends the agent first, and then its tasks. If a task exits with
// 0 then, its work need not be done.
func TestEndsWithoutAnAgent(t *testing.T) {
	const id = "web.17.3.2"
	work := func(t *testing.T, dir string) {
		testkit.Write(t, filepath.Join(dir, id, "work", "go"), "")
	}
	for _, c := range []struct {
		name    string
		command []string
		end     func(t *testing.T, dir string, leader int)
		want    bool
	}{
		{"asked to end, as by a shutdown", obliging, func(t *testing.T, dir string, leader int) {
			pidFile(t, filepath.Join(dir, id, "work", "pid"))
			if err := syscall.Kill(-leader, syscall.SIGTERM); err != nil {
				t.Error(err)
			}
		}, true},
		{"done, and the agent alone was away", diligent, func(t *testing.T, dir string, _ int) { work(t, dir) }, false},
		{"ended before the machine restarted", diligent, func(t *testing.T, dir string, leader int) {
			work(t, dir)
			testkit.Await(t, "the exit code is written", func() bool {
				_, err := os.Stat(filepath.Join(dir, id, "exit"))
				return err == nil
			})
			writeLeader(t, filepath.Join(dir, id), leader, earlierBoot)
		}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			killAgent(t, dir, c.command...)
			var leader struct{ PID int }
			testkit.Must(t, json.Unmarshal([]byte(testkit.Read(t, filepath.Join(dir, id, "leader.json"))), &leader))
			c.end(t, dir, leader.PID)
			testkit.Await(t, "the task has ended", func() bool { return !alive(t, leader.PID) })
			for _, agent := range []string{"the next agent", "the one after that"} {
				if got := find(t, open(t, dir), id); got.State != runtime.Exited || got.ExitCode != 0 || got.Interrupted != c.want {
					t.Errorf("for %s it is %+v, want exited with 0 and Interrupted %t", agent, got, c.want)
				}
			}
		})
	}
}

// While an agent runs, an exit with 0 means that the work is done, since a program may also
// send a signal to its own group. But the agent may be shutting down together with its
// tasks. So the next agent takes the task for interrupted.
func TestEndsBeforeAnAgent(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(d *process.Driver, c runtime.Container) error
		next bool
	}{
		{"asked to end", func(_ *process.Driver, c runtime.Container) error { return syscall.Kill(-c.PID, syscall.SIGTERM) }, true},
		{"stopped by the agent", func(d *process.Driver, c runtime.Container) error {
			return d.Stop(context.Background(), c.ID, soon)
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := open(t, t.TempDir())
			got := start(t, d, spec("web", obliging...))
			pidFile(t, filepath.Join(d.Dir(), got.ID, "work", "pid"))
			testkit.Must(t, c.end(d, got))
			got = drivertest.AwaitExit(t, d, got.ID)
			if got.ExitCode != 0 || got.Interrupted {
				t.Errorf("it ended as %+v, want code 0 and not interrupted", got)
			}
			got = find(t, open(t, d.Dir()), got.ID)
			if got.ExitCode != 0 || got.Interrupted != c.next {
				t.Errorf("for the next agent it ended as %+v, want code 0 and Interrupted %t", got, c.next)
			}
		})
	}
}

// earlierBoot is the start stamp of a process that ran before the machine restarted.
const earlierBoot = "another/1"

func writeLeader(t *testing.T, attempt string, pid int, stamp string) {
	t.Helper()
	b, err := json.Marshal(map[string]any{"pid": pid, "stamp": stamp, "started_at": time.Now()})
	testkit.Must(t, err)
	testkit.Write(t, filepath.Join(attempt, "leader.json"), b)
}
