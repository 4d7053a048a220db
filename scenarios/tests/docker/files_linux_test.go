package docker_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// library makes FILES files of 4 KB, and then keeps changing one. On its standard error it prints for how many ns it was held up.
var library = volumetest.Program{Name: "library", Image: "python:3-alpine", Command: []string{"python3", "-uc", `
import os, sys, time
def write(n):
    with open('/data/%d/IMG_%08d.jpg' % (n // 200, n), 'wb') as f:
        f.write(os.urandom(4096))
for n in range(int(os.environ['FILES'])):
    os.makedirs('/data/%d' % (n // 200), exist_ok=True)
    write(n)
print('found 0\n1')
f, last = os.open('/data/0/IMG_00000000.jpg', os.O_WRONLY), time.monotonic_ns()
while True:
    os.pwrite(f, os.urandom(4096), 0)
    time.sleep(0.001)
    before, last = last, time.monotonic_ns()
    if last - before > 3e6:
        print(last - before, file=sys.stderr)`}}

// BenchmarkDataFiles keeps a copy of many small files, one of which changes. All figures are of the six updates of each minute after
// the first copy. The pause is the longest time for which the program was held up, for whatever reason, from one update to the next.
// Memory is the most that an agent had resident. Sent is all that the agent of the primary wrote, so it includes gossip and its table.
func BenchmarkDataFiles(b *testing.B) {
	for _, files := range []string{"20000", "200000"} {
		b.Run(files, func(b *testing.B) {
			ctx, db := startDatabase(b, 2, library, func(j *api.Job) { j.Env = map[string]string{"FILES": files} })
			task, began := db.attempt(ctx, 0), time.Now()
			if out, err := db.lab.Orch(ctx, "update", "db", "--copies", "1", "--copy-every",
				"10s", "--api", db.primary.APIAddr()); err != nil || out.Code != 0 {
				b.Fatalf("orch update: %+v, %v", out, err)
			}
			db.awaitCopies(ctx, 1, began)
			first := time.Since(began)
			db.awaitCopies(ctx, 1, time.Now())
			agents := []int{db.primary.PID(), db.other().PID()}
			for _, pid := range agents {
				must(b, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0o600)) // resets VmHWM
			}
			cpu, sent := rig.Usage(b, agents).CPU, procField(b, agents[0], "io", "wchar:")
			var pauses []time.Duration
			for b.Loop() {
				for range 6 {
					since := time.Now()
					db.awaitCopies(ctx, 1, since)
					pauses = append(pauses, db.longestHold(ctx, task, since))
				}
			}
			updates := float64(len(pauses))
			b.ReportMetric(first.Seconds(), "first-s")
			b.ReportMetric(rig.Millis(rig.Median(pauses)), "pause-ms")
			b.ReportMetric(rig.Millis(slices.Max(pauses)), "longest-ms")
			b.ReportMetric(procField(b, agents[0], "status", "VmHWM:")/1024, "home-MB")
			b.ReportMetric(procField(b, agents[1], "status", "VmHWM:")/1024, "copy-MB")
			b.ReportMetric((procField(b, agents[0], "io", "wchar:")-sent)/1024/updates, "sent-KB/update")
			b.ReportMetric((rig.Usage(b, agents).CPU-cpu).Seconds()/updates, "cpu-s/update")
		})
	}
}

// longestHold returns the longest time for which the program library says that it was held up since then.
func (db *database) longestHold(ctx context.Context, task api.Task, since time.Time) (longest time.Duration) {
	logs, err := db.engines[task.NodeName].ContainerLogs(ctx, task.ContainerID,
		container.LogsOptions{ShowStderr: true, Since: since.Format(time.RFC3339Nano)})
	must(db.b, err)
	defer logs.Close()
	var out bytes.Buffer
	_, err = stdcopy.StdCopy(io.Discard, &out, logs)
	must(db.b, err)
	for word := range strings.FieldsSeq(out.String()) {
		ns, err := strconv.ParseInt(word, 10, 64)
		must(db.b, err)
		longest = max(longest, time.Duration(ns))
	}
	return longest
}

// procField returns the number after a label in a file that /proc has for a process.
func procField(b *testing.B, pid int, file, label string) (n float64) {
	_, rest, _ := strings.Cut(testkit.Read(b, fmt.Sprintf("/proc/%d/%s", pid, file)), label)
	_, err := fmt.Sscan(rest, &n)
	must(b, err)
	return n
}
