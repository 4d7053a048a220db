package process_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
	"github.com/exitae337/orchestergo/runtime/process"
)

// The limits of these tests, in bytes.
const (
	most = 48 << 10
	keep = 32 << 10
)

// write adds to a log as a task does.
func write(t interface{ Fatalf(string, ...any) }, path, text string) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err == nil {
		_, err = f.WriteString(text)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatalf("write: %v", err)
	}
}

// diskUse returns how much of the disk the logs in dir take.
func diskUse(t interface{ Fatalf(string, ...any) }, dir string) (sum int64) {
	for _, name := range []string{"stdout.log", "stderr.log"} {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			t.Fatalf("stat: %v", err)
		}
		sum += info.Sys().(*syscall.Stat_t).Blocks * 512
	}
	return sum
}

// needHoles skips a test where the beginning of a file cannot be dropped.
func needHoles(t *testing.T, d *process.Driver, id, dir string) {
	t.Helper()
	path := filepath.Join(dir, "stdout.log")
	write(t, path, strings.Repeat("x\n", most))
	testkit.Must(t, d.CutLogs(id, most, keep))
	if info, err := os.Stat(path); err != nil || info.Size() == 0 {
		t.Skipf("this file system cannot free the beginning of a file (%v)", err)
	}
	testkit.Must(t, os.Truncate(path, 0))
}

// Whatever a task writes and whenever old output is dropped, its logs are the end of what it
// wrote, in whole lines.
func TestLimitedLogsProperty(t *testing.T) {
	d, id, dir := exited(t)
	needHoles(t, d, id, dir)
	rapid.Check(t, func(t *rapid.T) {
		const longest = 3000
		written, count := map[string]string{}, 0
		for _, stream := range []string{"stdout", "stderr"} {
			if err := os.Truncate(filepath.Join(dir, stream+".log"), 0); err != nil {
				t.Fatalf("%v", err)
			}
		}
		for range rapid.IntRange(1, 12).Draw(t, "writes") {
			stream := rapid.SampledFrom([]string{"stdout", "stdout", "stderr"}).Draw(t, "stream")
			width := rapid.SampledFrom([]int{0, 70, 400, longest - 20}).Draw(t, "width")
			var text strings.Builder
			for size := rapid.IntRange(0, 2*most).Draw(t, "size"); text.Len() < size; count++ {
				fmt.Fprintf(&text, "%d %s\n", count, strings.Repeat("ä", width/2))
			}
			write(t, filepath.Join(dir, stream+".log"), text.String())
			written[stream] += text.String()
			if !rapid.Bool().Draw(t, "cut") {
				continue
			}
			if err := d.CutLogs(id, most, keep); err != nil {
				t.Fatalf("CutLogs: %v", err)
			}
			if got := diskUse(t, dir); got > most+4*4096 { // each file has a block that is not full, and one that is kept for a whole step
				t.Fatalf("the logs take %d bytes, want at most %d", got, most)
			}
		}
		total := 0
		for _, stream := range []string{"stdout", "stderr"} {
			all := written[stream]
			lines := drivertest.Texts(t, d, id, api.LogOptions{Tail: -1, Streams: []string{stream}})
			got := strings.Join(append(lines, ""), "\n")
			if !strings.HasSuffix("\n"+all, "\n"+got) {
				t.Fatalf("%s: %d lines from %.40q to the end, which are not the last ones", stream, len(lines), got)
			}
			if want := min(len(all), keep/2-longest); len(got) < want {
				t.Fatalf("%s has %d bytes, want at least %d", stream, len(got), want)
			}
			total += len(got)
			n := rapid.IntRange(0, 400).Draw(t, "tail")
			tail := drivertest.Texts(t, d, id, api.LogOptions{Tail: n, Streams: []string{stream}})
			if want := lines[max(0, len(lines)-n):]; !slices.Equal(tail, want) {
				t.Fatalf("%s: a tail of %d has %d lines, want the last %d", stream, n, len(tail), len(want))
			}
		}
		if want := min(len(written["stdout"])+len(written["stderr"]), keep-2*longest); total < want {
			t.Fatalf("both streams have %d bytes, want at least %d", total, want)
		}
	})
}

// A line longer than all that is kept has no beginning, and its end is still shown.
func TestLimitWithinALine(t *testing.T) {
	d, id, dir := exited(t)
	needHoles(t, d, id, dir)
	write(t, filepath.Join(dir, "stdout.log"), strings.Repeat("x", 3*most)+"end")
	testkit.Must(t, d.CutLogs(id, most, keep))
	got := strings.Join(drivertest.Texts(t, d, id, api.LogOptions{Tail: -1}), "")
	if len(got) < keep || len(got) > most || strings.Trim(got, "x") != "end" {
		t.Errorf("%d bytes that end with %q, want the last %d", len(got), got[max(0, len(got)-5):], keep)
	}
}

// A file keeps its length when its beginning is dropped. That must not slow down its readers, and
// the file is emptied before it reaches the limit of any file system.
func TestLogOfATaskThatHasWrittenATerabyte(t *testing.T) {
	testkit.NeedHoles(t)
	d, id, dir := exited(t)
	needHoles(t, d, id, dir)
	path := filepath.Join(dir, "stdout.log")
	if err := os.Truncate(path, 1<<40); err != nil {
		t.Skip(err)
	}
	write(t, path, "torn\n"+numbered(0, 2))
	for _, tail := range []int{-1, 2, 3, 100} {
		got := drivertest.Texts(t, d, id, api.LogOptions{Tail: tail})
		if want := []string{"000000000", "000000001"}; !slices.Equal(got, want) {
			t.Errorf("tail %d: %q, want %q", tail, got, want)
		}
	}
	write(t, path, numbered(0, most))
	testkit.Must(t, d.CutLogs(id, most, keep))
	if info, err := os.Stat(path); err != nil || info.Size() != 0 {
		t.Errorf("the file has %d bytes (%v), want it empty", info.Size(), err)
	}
}

// follow follows the log of a running task, and returns what it has got when do returns. Time is
// virtual, so that nobody waits.
func follow(t *testing.T, d *process.Driver, id string, o api.LogOptions, each func(line string), do func()) (lines []string) {
	t.Helper()
	testkit.InVirtualTime(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		o.Follow = true
		done := make(chan error)
		go func() {
			done <- d.Logs(ctx, id, o, func(l api.LogLine) error {
				lines = append(lines, l.Line)
				each(l.Line)
				return nil
			})
		}()
		time.Sleep(time.Second)
		do()
		time.Sleep(time.Second)
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("Logs: %v, want it canceled", err)
		}
	})
	return lines
}

// numbered returns n lines of ten bytes, from number first on.
func numbered(first, n int) (text string) {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "%09d\n", first+i)
	}
	return b.String()
}

func TestFollowWhileOutputIsDropped(t *testing.T) {
	d := open(t, t.TempDir())
	c := start(t, d, spec("web", "sleep", "1000"))
	path := filepath.Join(d.Dir(), c.ID, "stdout.log")
	needHoles(t, d, c.ID, filepath.Join(d.Dir(), c.ID))
	cut := func() {
		if err := d.CutLogs(c.ID, most, keep); err != nil {
			t.Errorf("CutLogs: %v", err)
		}
	}

	write(t, path, numbered(0, 1000))
	got := follow(t, d, c.ID, api.LogOptions{Tail: 10}, func(string) {}, func() {
		for i := range 50 {
			write(t, path, numbered(1000*(i+1), 1000))
			time.Sleep(time.Second)
			cut()
		}
	})
	if want := strings.Split(strings.TrimSpace(numbered(990, 50010)), "\n"); !slices.Equal(got, want) {
		t.Errorf("%d lines, want %d, each once and in order", len(got), len(want))
	}

	// While this reader handles its first new line, more is written than is kept.
	got = follow(t, d, c.ID, api.LogOptions{}, func(line string) {
		if line == "000100000" {
			write(t, path, numbered(110000, 20000))
			cut()
		}
	}, func() { write(t, path, numbered(100000, 10000)) })
	if !slices.IsSorted(got) || len(got) < keep/10 || got[len(got)-1] != "000129999" ||
		slices.ContainsFunc(got, func(l string) bool { return len(l) != 9 }) {
		t.Errorf("a slow reader got %d lines from %.20q, want whole lines in order up to the last", len(got), got)
	}
}

// Some file systems cannot free the beginning of a file. There the driver empties it.
func TestFollowAFileThatIsEmptied(t *testing.T) {
	d := open(t, t.TempDir())
	c := start(t, d, spec("web", "sleep", "1000"))
	path := filepath.Join(d.Dir(), c.ID, "stdout.log")
	write(t, path, "one\ntwo\nunfinished")
	got := follow(t, d, c.ID, api.LogOptions{Tail: -1}, func(string) {}, func() {
		if err := os.Truncate(path, 0); err != nil {
			t.Error(err)
		}
		write(t, path, "new\n")
	})
	if want := []string{"one", "two", "new"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// While an agent watches, the logs stay within 30 MB. That also goes for a task that has ended
// before the agent came.
func TestWatchLimitsLogs(t *testing.T) {
	d, id, dir := exited(t)
	needHoles(t, d, id, dir)
	s := spec("loud", "sh", "-c", "head -c 40000000 /dev/zero | tr '\\0' '\\n'; echo last")
	id = drivertest.AwaitExit(t, d, start(t, d, s).ID).ID
	before := drivertest.Logs(t, d, id, api.LogOptions{Tail: 1})
	changes := drivertest.Watch(t, d)
	testkit.Await(t, "the log is cut", func() bool { return diskUse(t, filepath.Join(d.Dir(), id)) <= 30e6 })
	changes.End()
	if got := drivertest.Logs(t, d, id, api.LogOptions{Tail: 1}); len(got) != 1 || got[0].Line != "last" ||
		!got[0].Time.Equal(before[0].Time) {
		t.Errorf("the last line is %+v, want %+v", got, before)
	}
}

// A reader that falls behind the limit must not return the rest as if it were the whole log.
func TestReadWhileOutputIsDropped(t *testing.T) {
	d, id, dir := exited(t)
	needHoles(t, d, id, dir)
	write(t, filepath.Join(dir, "stdout.log"), numbered(0, 100_000))

	cut := sync.OnceValue(func() error { return d.CutLogs(id, most, keep) })
	err := d.Logs(t.Context(), id, api.LogOptions{Tail: -1}, func(api.LogLine) error { return cut() })
	if got := api.CodeOf(err); got != api.LogsMissing {
		t.Errorf("Logs: %v with code %q, want %q", err, got, api.LogsMissing)
	}
}
