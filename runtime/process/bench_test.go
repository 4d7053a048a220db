package process_test

import (
	"context"
	"fmt"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
)

// BenchmarkCrowd starts 200 tasks, eight at a time, lists them and ends them all at once, on
// a machine with 1,000 other processes. It measures the processor time that the agent itself
// uses for each, since that does not depend on what else the machine does.
func BenchmarkCrowd(b *testing.B) {
	const tasks, others, lists = 200, 1000, 200
	crowd := exec.Command("sh", "-c", fmt.Sprintf("i=0; while [ $i -lt %d ]; do sleep 1000 & i=$((i+1)); done; echo; wait", others))
	crowd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := crowd.StdoutPipe()
	testkit.Must(b, err)
	testkit.Must(b, crowd.Start())
	b.Cleanup(func() { _, _ = unix.Kill(-crowd.Process.Pid, unix.SIGKILL), crowd.Wait() })
	if _, err := out.Read(make([]byte, 1)); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		d := open(b, b.TempDir())
		each := func(width int, one func(ctx context.Context, slot int) error) func() error {
			return func() error {
				group, ctx := errgroup.WithContext(b.Context())
				group.SetLimit(width)
				for slot := range tasks {
					group.Go(func() error { return one(ctx, slot) })
				}
				return group.Wait()
			}
		}
		measure(b, "start", tasks, each(8, func(ctx context.Context, slot int) error {
			s := spec("web", "sleep", "1000")
			s.Labels.Slot = slot
			_, err := d.Start(ctx, s, nil)
			return err
		}))
		<-time.After(2 * time.Second) // until then a list reads the new directories again
		measure(b, "list", lists, func() error {
			for range lists {
				if list, err := d.List(b.Context()); err != nil || len(list) != tasks {
					return fmt.Errorf("%d tasks are listed: %w", len(list), err)
				}
			}
			return nil
		})
		measure(b, "end", tasks, each(tasks, func(ctx context.Context, slot int) error {
			return d.Stop(ctx, fmt.Sprintf("web.17.%d.2", slot), soon)
		}))
	}
}

// measure runs do, and reports the processor time that this process has used for each of
// count things.
func measure(b *testing.B, what string, count int, do func() error) {
	b.Helper()
	before, begun := testkit.CPUTime(b), time.Now()
	if err := do(); err != nil {
		b.Fatalf("%s: %v", what, err)
	}
	b.ReportMetric(float64((testkit.CPUTime(b)-before).Microseconds())/float64(count), "cpu-µs/"+what)
	b.Logf("%s: %s each", what, time.Since(begun)/time.Duration(count))
}
