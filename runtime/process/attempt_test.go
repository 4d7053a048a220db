package process_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
)

// FuzzAttempt reads an attempt whose files have any content. It must not list or stop the
// attempt, since a file may name any process of this machine.
func FuzzAttempt(f *testing.F) {
	const id = "web.17.3.2"
	dir := f.TempDir()
	d := open(f, dir)
	testkit.Must(f, os.Mkdir(filepath.Join(dir, id), 0o700))
	labels, err := json.Marshal(spec("web").Labels)
	testkit.Must(f, err)
	const leader = `{"pid":7,"stamp":"b/1","started_at":"2025-11-22T21:00:00Z"}`
	f.Add(labels, leader, "", "0\n")
	f.Add(labels, leader, `{"exit_code":137,"reason":"killed by signal 9","finished_at":"2025-11-22T21:00:01Z"}`, "137\n")
	f.Add(labels, `{"pid":-1}`, "{", "-7\n")
	f.Add(labels, "", "", "12")
	f.Add([]byte(strings.Replace(string(labels), `"slot":3`, `"slot":4`, 1)), leader, "", "")
	f.Add(labels[:50], leader, "", "")
	f.Fuzz(func(t *testing.T, labels []byte, leader, end, exit string) {
		for name, what := range map[string]string{"labels.json": string(labels), "leader.json": leader, "end.json": end, "exit": exit} {
			testkit.Write(t, filepath.Join(dir, id, name), what)
		}
		c, err := d.Load(id)
		if err != nil {
			if !errors.Is(err, runtime.ErrNotFound) || !strings.Contains(err.Error(), id) {
				t.Errorf("the error does not say what is not there: %v", err)
			}
			return
		}
		l := c.Labels
		if name := fmt.Sprintf("%s.%d.%d.%d", l.Job, l.Incarnation, l.Slot, l.Epoch); name != id ||
			l.Cluster != cluster || l.Node != node || c.PID < 0 {
			t.Errorf("it was read as %+v", c)
		}
		if !json.Valid([]byte(end)) && c.State != runtime.Running {
			t.Errorf("it has ended, as %q says", end)
		}
		c, err = d.Ended(id)
		if err != nil || c.ExitCode < -1 || c.ExitCode > 255 || c.ExitCode < 0 && c.Reason == "" {
			t.Errorf("%q: it ended as %+v, %v", exit, c, err)
		}
	})
}
