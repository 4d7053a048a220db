package nodes_test

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestTasksRunAtMostOnce kills agents while tasks are awarded, accepted and started whose jobs
// forbid restarts. When all agents are back, each job is complete or failed, and no task has run
// twice.
func TestTasksRunAtMostOnce(t *testing.T) {
	rig.Parallel(t)
	const rounds = 4
	ctx, l := rig.StartLab(t, 3, lab.Config{})
	rng := rand.New(rand.NewPCG(1, 1))
	diary := filepath.Join(l.Dir(), "diary")
	once := func() error {
		b, err := os.ReadFile(diary)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		ran := map[string]bool{}
		for task := range strings.Lines(string(b)) {
			if ran[task] {
				return fmt.Errorf("%s has run twice", strings.TrimSpace(task))
			}
			ran[task] = true
		}
		return nil
	}
	for i := range rounds {
		job := rig.Sleeper(fmt.Sprintf("import%d", i), 3)
		job.Type, job.Restart.Policy = api.BatchJob, "no"
		job.Command = []string{"/bin/sh", "-c", "echo $ORCH_TASK >>" + diary + "; exit " + fmt.Sprint(i%2)}
		rig.Submit(ctx, t, l.Nodes()[i%3], job)
		must(t, lab.Throughout(ctx, time.Duration(rng.Int64N(int64(150*time.Millisecond))), once))
		victim := l.Nodes()[rng.IntN(3)]
		must(t, l.Kill(ctx, victim))
		rig.BringBack(ctx, t, l, victim)
	}
	for _, n := range l.Nodes() {
		for i := range rounds {
			must(t, lab.Eventually(ctx, "the job has ended", func() error {
				j, err := n.Service().Job(ctx, fmt.Sprintf("import%d", i))
				if err == nil && j.Status.State != api.JobComplete && j.Status.State != api.JobFailed {
					err = fmt.Errorf("on %s %s is %+v", n.Name, j.Name, *j.Status)
				}
				return err
			}))
		}
	}
	must(t, once())
	if b, err := os.ReadFile(diary); err != nil || len(b) == 0 {
		t.Errorf("nothing has run: %v", err)
	}
}
