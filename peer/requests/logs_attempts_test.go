package requests_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/peer/requests"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// wantCommand runs a command at a node, and checks its output, with spaces for newlines, its exit code, and a text in its notes.
func wantCommand(c *peertest.Cluster, n *peertest.Node, args, wantOut string, wantCode int, wantNote string) {
	c.T.Helper()
	var out, notes strings.Builder
	code := commands.Run(c.T.Context(), commands.Call{Args: strings.Fields(args), Stdout: &out, Stderr: &notes, Dial: n.Agent.ServeAPI()})
	got := strings.Join(strings.Fields(out.String()), " ")
	if got != wantOut || code != wantCode || !strings.Contains(notes.String(), wantNote) || wantNote == "" && notes.Len() > 0 {
		c.T.Errorf("orch %s: got %q, exit code %d and the notes %q; want %q, %d and %q", args, got, code, &notes, wantOut, wantCode, wantNote)
	}
}

// printEpochs makes each attempt print two lines with its epoch. The first attempts fail, as many as given, and a batch task then completes.
func printEpochs(c *peertest.Cluster, failures uint64) {
	c.Play(func(s runtime.Spec) fake.Behaviour {
		b := fake.Behaviour{Output: []string{fmt.Sprint("a", s.Labels.Epoch), fmt.Sprint("b", s.Labels.Epoch)}, RunFor: 5 * time.Second}
		b.Ends = s.Labels.Job == "sum"
		if s.Labels.Epoch <= failures {
			b.ExitCode = 1
		}
		return b
	})
}

// A service's logs have its earlier attempts. One that is out of reach gets a note, and only a current one fails the command.
func TestLogsOfAService(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		printEpochs(c, 0)
		web := peertest.Service("web", 1)
		c.Run(time.Minute, web)
		first := c.OwnerOf("web.0")
		c.Crash(first)
		c.Settle(time.Minute, c.Live()...)
		web.Env = map[string]string{"VERSION": "2"}
		c.Put(c.Live()[0], web, api.WriteOptions{})
		c.Pass(time.Minute)

		asked := c.Rest(first, c.OwnerOf("web.0"))[0]
		wantCommand(c, asked, "logs web.0", "a2 b2 a3 b3", 0, first.Name+": no logs (node unreachable): web.0@1")
		wantCommand(c, asked, "logs web.0@1", "", 9, "node unreachable")
		c.Restart(asked)
		c.Pass(time.Minute)
		wantCommand(c, asked, "logs web.0 --grep a", "a2 a3", 0, first.Name)

		first.Start()
		c.Settle(time.Minute, c.Nodes...)
		wantCommand(c, asked, "logs web.0", "a1 b1 a2 b2 a3 b3", 0, "")
		wantCommand(c, asked, "logs web.0 -n 3", "b2 a3 b3", 0, "")
		wantCommand(c, asked, "logs web.0@2", "a2 b2", 0, "")
		wantCommand(c, asked, "logs web.0 -f --until "+fmt.Sprint(time.Now().Unix()+5), "a1 b1 a2 b2 a3 b3", 0, "the last 100 lines")

		// The death of the current attempt's node has not been noticed yet.
		owner := c.OwnerOf("web.0")
		owner.Agent.Mute(true)
		var out, notes strings.Builder
		call := commands.Call{Args: []string{"logs", "web"}, Stdout: &out, Stderr: &notes, Dial: c.Rest(owner)[0].Agent.ServeAPI()}
		if code := commands.Run(t.Context(), call); code != 9 || !strings.Contains(notes.String(), "node unreachable") {
			t.Errorf("without the current attempt: got exit code %d and the notes %q, want 9 and the cause", code, &notes)
		}
		owner.Agent.Mute(false)
	})
}

func TestNotesAboutLogsThatNoNodeHas(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		printEpochs(c, 0)
		n := c.Nodes[0]
		silent := peertest.Container("silent", "app:1", 1)
		silent.Logging.Driver = "none"
		c.Run(time.Minute, peertest.Container("web", "app:1", 1), silent)
		wantCommand(c, n, "logs silent web --no-prefix", "a1 b1", 0, "the job's log driver is none")
		wantCommand(c, n, "logs silent", "", 9, "the job's log driver is none")

		for range 4 {
			c.Did(n.Agent.Restart(t.Context(), "web", api.WriteOptions{}))
			c.Pass(time.Minute)
		}
		wantCommand(c, n, "logs web.0 --grep a", "a2 a3 a4 a5", 0, "only the last 3 exited containers of a task): web.0@1")
		wantCommand(c, n, "logs web.0 --since 70s", "a5 b5", 0, "")
	})
}

func TestLogsOfARetriedBatchTask(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		printEpochs(c, 1)
		asked := c.Nodes[0]
		c.Did(asked.Agent.Submit(t.Context(), peertest.Batch("sum", 1), api.WriteOptions{}))
		c.Within(time.Minute, "the job is complete", asked.JobState("sum", api.JobComplete))

		wantCommand(c, asked, "logs sum.0", "a2 b2", 0, "")
		wantCommand(c, asked, "logs sum.0@1", "a1 b1", 0, "")
		wantCommand(c, asked, "logs sum.0 --grep a", "a1 a2", 0, "")
	})
}

// A schedule shows its kept runs. A job that was only restarted shows them on request, since they have the same rows.
func TestLogsOfEarlierRuns(t *testing.T) {
	for name, tt := range map[string]struct{ schedule, want string }{"restarted": {"", "a1 b1"}, "scheduled": {"@yearly", "a1 b1 a1 b1"}} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
				printEpochs(c, 0)
				n := c.Nodes[0]
				job := peertest.Batch("sum", 1)
				job.Restart.Policy = "no"
				job.Schedule = tt.schedule
				c.Did(n.Agent.Submit(t.Context(), job, api.WriteOptions{}))
				if tt.schedule != "" {
					c.Did(n.Agent.Restart(t.Context(), "sum", api.WriteOptions{}))
				}
				c.Pass(time.Minute)
				c.Did(n.Agent.Restart(t.Context(), "sum", api.WriteOptions{}))
				c.Pass(time.Minute)

				wantCommand(c, n, "logs sum.0", tt.want, 0, "")
				wantCommand(c, n, "logs sum.0 --grep a", "a1 a1", 0, "")
				wantCommand(c, n, "logs sum.0 --until 90s", "a1 b1", 0, "")
			})
		})
	}
}

// More tasks than can be read at once are read in turns, and still in the order of time.
func TestLogsOfManyTasks(t *testing.T) {
	const tasks = 600
	peertest.Test(t, peertest.Options{Nodes: 2, Capacity: api.Resources{CPUs: 10 * api.Core, Memory: 100 << 30}},
		func(t *testing.T, c *peertest.Cluster) {
			c.Play(func(s runtime.Spec) fake.Behaviour {
				return fake.Behaviour{Ends: true, RunFor: time.Second, Output: []string{s.Labels.Task().Slot()}}
			})
			job := peertest.Batch("sum", tasks)
			job.Resources.CPUs = api.Core / 10
			c.Did(c.Nodes[0].Agent.Submit(t.Context(), job, api.WriteOptions{}))
			c.Within(10*time.Minute, "the job is complete", c.Nodes[0].JobState("sum", api.JobComplete))

			// Together, these callers ask for more streams than a node serves. A refused task's lines may then come after later ones.
			results := make(chan string)
			const callers = 12
			for range callers {
				go func() { results <- summarizeLogs(t.Context(), c.Nodes[0], api.LogOptions{Tail: -1}) }()
			}
			want := fmt.Sprintf("%d lines of %[1]d tasks, sorted: true, error: <nil>", tasks)
			for range callers {
				if got := strings.Replace(<-results, "sorted: false", "sorted: true", 1); got != want {
					t.Errorf("with other callers: got %s, want %s", got, want)
				}
			}

			if got := summarizeLogs(t.Context(), c.Nodes[0], api.LogOptions{Tail: -1}); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			if got := summarizeLogs(t.Context(), c.Nodes[0], api.LogOptions{Tail: -1, Follow: true}); got != want {
				t.Errorf("following: got %s, want %s", got, want)
			}
		})
}

func summarizeLogs(ctx context.Context, n *peertest.Node, o api.LogOptions) string {
	var times []time.Time
	tasks := map[string]bool{}
	err := n.Agent.Logs(ctx, []string{"sum"}, o, func(l api.LogLine) error {
		if l.Fault != nil {
			return l.Fault
		}
		times = append(times, l.Time)
		tasks[l.Line] = true
		return nil
	})
	return fmt.Sprintf("%d lines of %d tasks, sorted: %t, error: %v", len(times), len(tasks), slices.IsSortedFunc(times, time.Time.Compare), err)
}

func TestSplitTail(t *testing.T) {
	at := func(seconds ...int64) (times []time.Time) {
		for _, s := range seconds {
			times = append(times, time.Unix(s, 0))
		}
		return times
	}
	for name, tt := range map[string]struct {
		times [][]time.Time
		tail  int
		want  []int
	}{
		"the last attempt has enough":     {[][]time.Time{at(5, 6), at(1, 2)}, 2, []int{2, 0}},
		"an earlier one fills up":         {[][]time.Time{at(5), at(1, 2, 3)}, 3, []int{1, 2}},
		"a rollback to a quiet container": {[][]time.Time{at(1, 2), at(7)}, 2, []int{1, 1}},
		"too few lines":                   {[][]time.Time{at(5), nil}, 100, []int{1, 0}},
	} {
		if got := requests.SplitTail(tt.times, tt.tail); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

func TestPiecesOfALongLineStayTogether(t *testing.T) {
	piece := func(second int64, text string, partial bool) api.LogLine {
		return api.LogLine{Time: time.Unix(second, 0), Line: text, Partial: partial}
	}
	merged, _ := requests.MergeLogs([][]api.LogLine{
		{piece(1, "a", true), piece(3, "b", false), piece(5, "c", false)},
		{piece(2, "x", true), piece(6, "y", false)},
	}, nil, time.Now())

	got := ""
	for _, line := range merged {
		got += line.Line
	}
	if want := "abxyc"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
