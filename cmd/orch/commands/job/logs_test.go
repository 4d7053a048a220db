package job_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// writes is a cluster with logs. It stores what it was asked for in names and asked.
func writes(end error, lines ...api.LogLine) (f *clitest.Fake, names *[]string, asked *api.LogOptions) {
	f, names, asked = &clitest.Fake{}, new([]string), new(api.LogOptions)
	f.OnLogs = func(ctx context.Context, of []string, o api.LogOptions, each func(api.LogLine) error) error {
		*names, *asked = of, o
		for _, l := range lines {
			if err := each(l); err != nil {
				return err
			}
		}
		if o.Follow && end == nil {
			<-ctx.Done()
			return ctx.Err()
		}
		return end
	}
	return f, names, asked
}

func line(task, text string) api.LogLine {
	return api.LogLine{Time: clitest.Base, Task: task, Epoch: 1, Node: "n1", Stream: "stdout", Line: text}
}

func missing(task, node string, code api.Code, why string) api.LogLine {
	return api.LogLine{Task: task, Node: node, Fault: api.Errorf(code, "%s", why)}
}

func TestLogsOfAJob(t *testing.T) {
	f, names, asked := writes(nil,
		line("web.0", "one"), line("web.10", "two"), missing("web.1", "n2", api.NodeUnreachable, "node unreachable"),
		missing("web.10", "n1", api.NodeUnreachable, "node unreachable"), missing("web.2", "", api.TaskNotFound,
			"it is pending"), line("web.0", "three"))
	got := clitest.Orch(f, "logs", "web")
	got.Want(t, exit.Done).WantOut(t, "web.0 | one\nweb.10 | two\nweb.0  | three\n")
	got.WantErr(t, "n2: no logs (node unreachable): web.1\nn1: logs are missing (node unreachable): web.10\n"+
		"web.2: no logs (it is pending)\n")
	if asked.Tail != -1 || !slices.Equal(*names, []string{"web"}) {
		t.Errorf("asked for %v with %+v", *names, *asked)
	}
	got = clitest.Orch(f, "logs", "--no-prefix", "web.0", "db")
	if want := "one\ntwo\nthree\n"; got.Out != want || !slices.Equal(*names, []string{"web.0", "db"}) {
		t.Errorf("of several without prefixes: got %s, asked for %v", got.Text(), *names)
	}
}

func TestLogsOfOneTask(t *testing.T) {
	half := line("web.0", "half ")
	half.Partial = true
	f, _, asked := writes(nil, half, line("web.0", "whole\t\x1b[31mred\x1b[0m\x1b[H\r"), half, line("web.1", "\xffx"))
	got := clitest.Orch(f, strings.Fields("logs -t -n 7 --since 2026-01-02T00:00:00Z --until 6s web.0")...)
	got.Want(t, exit.Done).WantOut(t,
		"2026-01-02T18:40:06Z half whole\tred\\x1b[H\n2026-01-02T18:40:06Z half \n2026-01-02T18:40:06Z \ufffdx\n")
	if asked.Tail != 7 || asked.Follow || !asked.Since.Equal(time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)) ||
		!asked.Until.Equal(clitest.Base.Add(-6*time.Second)) {
		t.Errorf("asked with %+v", *asked)
	}
	got = clitest.Orch(f, strings.Fields("logs --since 0 --until 0s web.0")...)
	if got.Code != 0 || !asked.Since.IsZero() ||
		!asked.Until.Equal(clitest.Base) {
		t.Errorf("from the beginning until now: got %s, asked with %+v", got.Text(), *asked)
	}
	got = clitest.Orch(f, strings.Fields("logs --raw -n all web.0@1")...)
	if want := "half whole\t\x1b[31mred\x1b[0m\x1b[H\r\nhalf \n\xffx\n"; got.Out != want || asked.Tail != -1 {
		t.Errorf("--raw: got %q, asked with %+v", got.Out, *asked)
	}
}

func TestLogsWithAText(t *testing.T) {
	f, _, asked := writes(nil, line("web.0", "an ERROR"))
	got := clitest.Orch(f, "logs", "--grep", "an err", "web.0")
	if got.Code != 0 || got.Out != "an ERROR\n" || got.Err != "" || asked.Grep != "an err" || asked.Tail != -1 {
		t.Errorf("got %s, asked with %+v", got.Text(), *asked)
	}
	f, _, _ = writes(nil)
	got = clitest.Orch(f, "logs", "--grep", "warn|err", "web.0")
	got.Want(t, exit.Done).WantOut(t, "").WantErr(t, "no lines contain warn|err; --grep does not support regular expressions\n")
}

func TestLogsThatCannotBeRead(t *testing.T) {
	for _, c := range []struct {
		end  error
		line string
		code int
		says string
	}{
		{api.Errorf(api.NodeUnreachable, "node unreachable"), "logs web.0", exit.Incomplete, "cannot read logs of web.0: node unreachable"},
		{api.Errorf(api.JobNotFound, "no job is named nosuch"), "logs nosuch db", exit.NotFound, "cannot read logs of nosuch, db: no job"},
		{nil, "logs", exit.Usage, "missing job or task"},
		{nil, "logs web. db", exit.Usage, "invalid job or task name"},
		{nil, "logs web --grep " + strings.Repeat("x", api.MaxGrep+1), exit.Usage, "bytes; the limit is"},
		{nil, "logs web --until soon", exit.Usage, "--until"},
		{nil, "logs web -n -1", exit.Usage, "expected a number of lines, or all"},
	} {
		f, _, _ := writes(c.end)
		clitest.Orch(f, strings.Fields(c.line)...).Want(t, c.code, c.says).WantOut(t, "")
	}
}

func TestFollowedLogsEndWithCtrlC(t *testing.T) {
	f, _, asked := writes(nil, line("web.0", "one"))
	got := clitest.InTime(t, f, clitest.Setup{Interrupt: 10 * time.Millisecond, Args: []string{"logs", "-f", "web"}})
	const note = "following from the last 100 lines of each log; for all lines, add -n all\n"
	if got.Out != "web.0 | one\n" || got.Err != note || got.Code != exit.Interrupted || !asked.Follow || asked.Tail != 100 {
		t.Errorf("got %s, asked with %+v", got.Text(), *asked)
	}
}

func TestLogsOfAProject(t *testing.T) {
	f, names, asked := writes(nil, line("shop-web.0", "one"))
	f.JobList = []api.Job{{Name: "shop-web", Labels: map[string]string{api.LabelProject: "shop"}}}

	got := clitest.Orch(f, "logs", "-p", "shop")
	if got.Out != "shop-web.0 | one\n" && got.Out != "one\n" || len(*names) > 0 || asked.Project != "shop" {
		t.Errorf("all services: got %s, asked for %v with %+v", got.Text(), *names, *asked)
	}

	got = clitest.Orch(f, "logs", "-p", "shop", "web")
	if got.Code != 0 || !slices.Equal(*names, []string{"shop-web"}) || asked.Project != "" {
		t.Errorf("one service: got %s, asked for %v with %+v", got.Text(), *names, *asked)
	}
}
