package process_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
	"github.com/exitae337/orchestergo/runtime/process"
)

// exited returns an attempt that has exited, for tests that write its logs themselves.
func exited(t *testing.T) (d *process.Driver, id, dir string) {
	dir = t.TempDir()
	d = open(t, dir)
	id = drivertest.AwaitExit(t, d, start(t, d, spec("web", "true")).ID).ID
	return d, id, filepath.Join(dir, id)
}

func TestLogLines(t *testing.T) {
	d, id, dir := exited(t)
	long := strings.Repeat("x", 16<<10)
	euros := strings.Repeat("€", 6000) // 18000 bytes; a piece may end after 5461 of them only
	for _, c := range []struct {
		name, file string
		want       []api.LogLine
	}{
		{"empty", "", nil},
		{"empty lines", "\n\n", []api.LogLine{{}, {}}},
		{"no newline at the end", "a\nb", []api.LogLine{{Line: "a"}, {Line: "b"}}},
		{"just fits", long + "\n", []api.LogLine{{Line: long}}},
		{"just fits, no newline", long, []api.LogLine{{Line: long}}},
		{"one too long", long + "y\nz\n", []api.LogLine{{Line: long, Partial: true}, {Line: "y"}, {Line: "z"}}},
		{"three pieces", long + long + "y\n", []api.LogLine{{Line: long, Partial: true}, {Line: long, Partial: true}, {Line: "y"}}},
		{"characters stay whole", euros, []api.LogLine{{Line: strings.Repeat("€", 5461), Partial: true}, {Line: strings.Repeat("€", 539)}}},
		{"not UTF-8", "a\xffb\n", []api.LogLine{{Line: "a\xffb"}}},
	} {
		testkit.Write(t, filepath.Join(dir, "stdout.log"), c.file)
		for _, follow := range []bool{false, true} {
			got := drivertest.Logs(t, d, id, api.LogOptions{Tail: -1, Follow: follow})
			for i := range got {
				got[i].Time = time.Time{}
			}
			want := slices.Clone(c.want)
			for i := range want {
				want[i].Stream = "stdout"
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s (follow %v): %d lines %.200v, want %d lines", c.name, follow, len(got), got, len(want))
			}
		}
	}
}

// Logs returns all that was written, in order, and a tail is the end of it.
func TestLogsProperty(t *testing.T) {
	d, id, dir := exited(t)
	rapid.Check(t, func(t *rapid.T) {
		line := rapid.Custom(func(t *rapid.T) string {
			word := rapid.StringMatching(`[a-zä ]{0,8}`).Draw(t, "word")
			return strings.Repeat(word, rapid.SampledFrom([]int{1, 1, 1, 2000, 9000}).Draw(t, "times"))
		})
		files := map[string]string{}
		for _, stream := range []string{"stdout", "stderr"} {
			files[stream] = strings.Join(rapid.SliceOfN(line, 0, 12).Draw(t, stream), "\n")
			if err := os.WriteFile(filepath.Join(dir, stream+".log"), []byte(files[stream]), 0o600); err != nil {
				t.Fatalf("%v", err)
			}
		}
		all := drivertest.Logs(t, d, id, api.LogOptions{Tail: -1})
		got := map[string]string{}
		for i, l := range all {
			got[l.Stream] += l.Line
			if !l.Partial {
				got[l.Stream] += "\n"
			}
			if i > 0 && l.Time.Before(all[i-1].Time) {
				t.Fatalf("line %d is dated before the one before it", i)
			}
		}
		for stream, want := range files {
			if strings.TrimSuffix(got[stream], "\n") != strings.TrimSuffix(want, "\n") {
				t.Fatalf("%s came back as %.300q, want %.300q", stream, got[stream], want)
			}
		}
		n := rapid.IntRange(0, 30).Draw(t, "tail")
		for _, stream := range []string{"stdout", "stderr"} {
			o := api.LogOptions{Tail: -1, Streams: []string{stream}}
			want := drivertest.Texts(t, d, id, o)
			o.Tail = n
			if got := drivertest.Texts(t, d, id, o); !slices.Equal(got, want[max(0, len(want)-n):]) {
				t.Fatalf("tail %d of %s: %.300q, want the end of %.300q", n, stream, got, want)
			}
		}
		word := rapid.StringMatching(`[a-zä]{1,3}`).Draw(t, "searched")
		var found []string
		for line := range strings.SplitSeq(strings.TrimSuffix(files["stdout"], "\n"), "\n") {
			if strings.Contains(line, word) {
				found = append(found, line)
			}
		}
		o := api.LogOptions{Tail: -1, Streams: []string{"stdout"}, Grep: word}
		matching := drivertest.Texts(t, d, id, o)
		if got := strings.Join(matching, ""); got != strings.Join(found, "") {
			t.Fatalf("lines with %q: %.300q, want %.300q", word, got, found)
		}
		o.Tail = n
		if got := drivertest.Texts(t, d, id, o); !slices.Equal(got, matching[max(0, len(matching)-n):]) {
			t.Fatalf("the last %d lines with %q: %.300q, want the end of %.300q", n, word, got, matching)
		}
		if got := drivertest.Logs(t, d, id, api.LogOptions{Tail: n}); len(got) != min(n, len(all)) {
			t.Fatalf("tail %d of %d lines in two streams: %d lines", n, len(all), len(got))
		}
	})
}

func TestLogTimesAndSince(t *testing.T) {
	d, id, dir := exited(t)
	testkit.Write(t, filepath.Join(dir, "stdout.log"), "a\nb\nc\nd\n")
	c := find(t, d, id)
	last := c.StartedAt.Add(40 * time.Second)
	testkit.Must(t, os.Chtimes(filepath.Join(dir, "stdout.log"), last, last))
	for i, l := range drivertest.Logs(t, d, id, api.LogOptions{Tail: -1}) {
		if want := c.StartedAt.Add(time.Duration(i+1) * 10 * time.Second); l.Time.Sub(want).Abs() > time.Millisecond {
			t.Errorf("line %d is dated %s, want %s", i, l.Time, want)
		}
	}
	got := drivertest.Texts(t, d, id, api.LogOptions{Tail: -1, Since: c.StartedAt.Add(25 * time.Second)})
	if want := []string{"c", "d"}; !slices.Equal(got, want) {
		t.Errorf("since: %q, want %q", got, want)
	}
	until := c.StartedAt.Add(35 * time.Second)
	got = drivertest.Texts(t, d, id, api.LogOptions{Tail: 2, Until: until})
	if want := []string{"b", "c"}; !slices.Equal(got, want) {
		t.Errorf("the last two until then: %q, want %q", got, want)
	}
}

func TestLogStreamsOfARunningTask(t *testing.T) {
	d := open(t, t.TempDir())
	c := start(t, d, spec("web", "sh", "-c", "echo out; echo err >&2; printf unfinished; echo $$ >pid; exec sleep 1000"))
	pidFile(t, filepath.Join(d.Dir(), c.ID, "work", "pid"))
	if got, want := drivertest.Texts(t, d, c.ID,
		api.LogOptions{Tail: -1, Streams: []string{"stderr"}}), []string{"err"}; !slices.Equal(got, want) {
		t.Errorf("stderr: %q, want %q", got, want)
	}
	got := drivertest.Logs(t, d, c.ID, api.LogOptions{Tail: -1, Streams: []string{"stdout"}})
	if len(got) != 2 || got[0].Line != "out" || got[0].Partial || got[1].Line != "unfinished" || !got[1].Partial {
		t.Errorf("stdout: %+v, want out, and unfinished as a part", got)
	}
	if err := d.Logs(t.Context(), c.ID, api.LogOptions{Streams: []string{"stdin"}}, nil); err == nil {
		t.Error("stream stdin: nil, want an error")
	}
}

func TestShellMessagesAreNotLogged(t *testing.T) {
	d := open(t, t.TempDir())
	c := drivertest.AwaitExit(t, d, start(t, d, spec("web", "sh", "-c", "kill -9 $$")).ID)
	if c.ExitCode != 137 || c.Reason != "killed by signal 9" {
		t.Errorf("it ended as %+v, want killed by signal 9", c)
	}
	if got := drivertest.Texts(t, d, c.ID, api.LogOptions{Tail: -1}); len(got) != 0 {
		t.Errorf("the log has %q, want nothing", got)
	}
}

// A restart in place continues the log. A reader who follows a run gets none of the next, and can continue after its last line.
func TestLogsSurviveARestart(t *testing.T) {
	d := open(t, t.TempDir())
	crashing := spec("web", "sh", "-c", `n=$(cat runs 2>/dev/null)x; echo $n >runs; echo out $n; printf "err $n" >&2; exit 1`)
	id := drivertest.AwaitExit(t, d, start(t, d, crashing).ID).ID

	var followed []api.LogLine
	testkit.Must(t, d.Logs(t.Context(), id, api.LogOptions{Tail: -1, Follow: true}, func(line api.LogLine) error {
		if len(followed) == 0 {
			drivertest.AwaitExit(t, d, start(t, d, crashing).ID)
		}
		followed = append(followed, line)
		return nil
	}))
	if len(followed) != 2 {
		t.Fatalf("following the first run: got %v, want two lines", followed)
	}

	for name, tt := range map[string]struct {
		o    api.LogOptions
		want []string
	}{
		"stdout":           {api.LogOptions{Tail: -1, Streams: []string{"stdout"}}, []string{"out x", "out xx"}},
		"stderr":           {api.LogOptions{Tail: -1, Streams: []string{"stderr"}}, []string{"err x", "err xx"}},
		"after the reader": {api.LogOptions{Tail: -1, Since: followed[1].Time.Add(1)}, []string{"err xx", "out xx"}},
	} {
		var got []string
		for _, line := range drivertest.Logs(t, d, id, tt.o) {
			got = append(got, line.Line)
		}
		slices.Sort(got)
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
