package job_test

import (
	"errors"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestTaskByNode gives the task of a global job the name of its node.
func TestTaskByNode(t *testing.T) {
	f := &clitest.Fake{NodeList: []api.Node{{ID: "12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo", Name: "n1"}}}
	clitest.Orch(f, "exec", "agent.n1", "0").Want(t, exit.Done).WantCalls(t, `agent.QYhTNQdm ["0"] map[]`)
	clitest.Orch(f, "exec", "agent.n2", "sh").Want(t, exit.NoExec, "invalid job or task name")
}

// The exit code is that of the command, and 125 for all errors of orch.
func TestExec(t *testing.T) {
	for _, c := range []struct {
		words          []string
		fails          error
		code           int
		out, err, call string
	}{
		{[]string{"-e", "A=b", "web.0", "sh", "-c", "0"}, nil, 0, "out", "err", `web.0 ["sh" "-c" "0"] map[A:b]`},
		{[]string{"web", "--", "sh", "2"}, nil, 2, "out", "err", `web ["sh" "2"] map[]`},
		{[]string{"web", "nosuch"}, nil, 127, "", "error: cannot run it\n", `web ["nosuch"] map[]`},
		{[]string{"web", "sh"}, errors.New("broken"), 125, "", "error: cannot run the command in web: broken\n", ""},
		{[]string{"web", "sh"}, api.Errorf(api.NotRunning, "it is pending").
			WithHint("wait"), 125, "", "error: cannot run the command in web: it is pending\nhint: wait\n", ""},
		{[]string{"web"}, nil, 125, "", "error: missing task or command; usage: orch exec [flags] JOB|TASK CMD [ARG...]\nhint: for usage, run: orch exec --help\n", ""},
		{[]string{"-it", "web", "sh"}, nil, 125, "",
			"error: stdin is not a terminal, which -it requires: omit -t\nhint: for usage, run: orch exec --help\n", ""},
		{[]string{"--nosuch", "web", "sh"}, nil, 125, "",
			"error: unknown flag: --nosuch\nhint: for usage, run: orch exec --help\n", ""},
	} {
		got := clitest.Orch(&clitest.Fake{Err: c.fails}, append([]string{"exec"}, c.words...)...)
		got.Want(t, c.code).WantOut(t, c.out).WantErr(t, c.err).WantCalls(t, c.call)
	}
}
