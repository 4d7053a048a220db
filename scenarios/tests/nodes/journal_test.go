package nodes_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// removed is the version of a job that does not exist.
const removed = ""

// A journal notes writes and their answers. From them it knows which versions each job may have:
// the one that was acknowledged last, and those of later requests without an answer.
type journal struct {
	may          map[string][]string // versions by job
	acknowledged int
	disks        map[int]int // counts acknowledged writes by the number of disks in the answer
	unknown      int         // requests without an answer
}

func newJournal() *journal { return &journal{may: map[string][]string{}, disks: map[int]int{}} }

// note notes the answer to a write of a version. It returns the number of disks in the answer, or
// 0 if there was none.
func (j *journal) note(job, version string, w api.Written, err error) (disks int) {
	if len(j.may[job]) == 0 {
		j.may[job] = []string{removed} // before it was created
	}
	if err != nil {
		j.may[job] = append(j.may[job], version)
		j.unknown++
		return 0
	}
	j.may[job] = []string{version}
	j.disks[w.Disks]++
	j.acknowledged++
	return w.Disks
}

// there returns the sorted names of the jobs that certainly exist (all), and of those whose
// version is certain too (settled).
func (j *journal) there() (all, settled []string) {
	for job, may := range j.may {
		if slices.Contains(may, removed) {
			continue
		}
		all = append(all, job)
		if len(may) == 1 {
			settled = append(settled, job)
		}
	}
	slices.Sort(all)
	slices.Sort(settled)
	return all, settled
}

// heldBy returns the ETags of the jobs on n, or an error if one has a version that it may not have.
func (j *journal) heldBy(ctx context.Context, n *lab.Node) (tags map[string]string, err error) {
	jobs, err := n.Service().Jobs(ctx)
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", n.Name, err)
	}
	has, tags := map[string]string{}, map[string]string{}
	for _, job := range jobs {
		has[job.Name], tags[job.Name] = job.Labels["version"], job.ETag
	}
	for job, may := range j.may {
		if !slices.Contains(may, has[job]) {
			return nil, fmt.Errorf("%s has %s as %q, want one of %q", n.Name, job, has[job], may)
		}
		delete(has, job)
	}
	if len(has) > 0 {
		return nil, fmt.Errorf("%s has %v, which were never submitted", n.Name, has)
	}
	return tags, nil
}

// agreed returns an error unless all living nodes have the same jobs, in versions that they may
// have.
func (j *journal) agreed(ctx context.Context, lab *lab.Lab) error {
	var first map[string]string
	for _, n := range lab.Alive() {
		tags, err := j.heldBy(ctx, n)
		if err != nil {
			return err
		}
		if first == nil {
			first = tags
		}
		if !maps.Equal(tags, first) {
			return fmt.Errorf("%s has %v; another has %v", n.Name, tags, first)
		}
	}
	return nil
}

func (j *journal) String() string {
	return fmt.Sprintf("%d writes acknowledged, by the disks they were said to be on %v; %d without an answer",
		j.acknowledged, j.disks, j.unknown)
}

// write creates, changes or removes a job without tasks through n, so that it has that version as a label.
func write(ctx context.Context, n *lab.Node, name, version string) (api.Written, error) {
	if version == removed {
		return n.Service().Remove(ctx, name, api.WriteOptions{})
	}
	j := rig.Sleeper(name, 0)
	j.Labels = map[string]string{"version": version}
	return n.Service().Put(ctx, j, api.WriteOptions{})
}

// onDisk returns the version of a job in the data file of a node, or "none" if the file has no
// record of it. The node's agent must have ended.
func onDisk(t *testing.T, n *lab.Node, job string) string {
	t.Helper()
	if n.Running() {
		t.Fatalf("%s runs: its disk cannot be looked at", n.Name)
	}
	store, records, _, err := replica.OpenStore(filepath.Join(n.DataDir, "table.db"), testkit.Quiet())
	must(t, err)
	defer store.Close()
	for _, r := range records {
		if r.Key != "j/"+job {
			continue
		}
		if r.Removed {
			return removed
		}
		var value struct{ Spec api.Job }
		must(t, json.Unmarshal(r.Value, &value))
		return value.Spec.Labels["version"]
	}
	return "none"
}

// holders returns the nodes that have this version of a job on disk. No agent may run.
func holders(t *testing.T, l *lab.Lab, job, version string) []*lab.Node {
	t.Helper()
	return slices.DeleteFunc(l.Nodes(), func(n *lab.Node) bool { return onDisk(t, n, job) != version })
}

// bootAll starts nodes one after the other, 50 ms apart, and returns when all are ready.
func bootAll(ctx context.Context, lab *lab.Lab, order []*lab.Node) error {
	var starts sync.WaitGroup
	errs := make([]error, len(order))
	for i, n := range order {
		starts.Go(func() { errs[i] = lab.Restart(ctx, n) })
		<-time.After(50 * time.Millisecond)
	}
	starts.Wait()
	return errors.Join(errs...)
}

// hang pauses an agent, and returns when all its threads have stopped: on a busy machine that
// takes a moment.
func hang(ctx context.Context, t *testing.T, l *lab.Lab, n *lab.Node) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("this system does not show when a process has stopped")
	}
	must(t, l.Pause(n))
	must(t, lab.Eventually(ctx, n.Name+" hangs", func() error {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", n.PID()))
		for _, thread := range threads {
			stat, readErr := os.ReadFile(thread)
			if _, state, _ := strings.Cut(string(stat), ") "); readErr == nil && !strings.HasPrefix(state, "T") {
				return errors.New("a thread of it runs")
			}
		}
		return err
	}))
}
