package node_test

import (
	"errors"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestRebalanceDryRun(t *testing.T) {
	f := &clitest.Fake{TaskMoves: []api.TaskMove{
		clitest.MoveOf("web.4", api.MovePlanned, ""), clitest.MoveOf("calc.0", api.MoveStays, "is batch"), clitest.MoveOf("calc.1", api.MoveStays, "is batch"),
		clitest.MoveOf("db.0", api.MoveStays, "has data"),
	}}
	clitest.Orch(f, "rebalance", "--dry-run", "--max", "2").Want(t, exit.Done).WantCalls(t, "plan 2 moves").WantOut(t,
		`TASK   FROM  SCORE  TO  SCORE  STATE
web.4  n1    0.742  n3  0.980  planned

Cannot move:
  2 tasks of calc: is batch
  db.0: has data
`)
	f.TaskMoves = f.TaskMoves[3:]
	clitest.Orch(f, "rebalance", "--dry-run", "-o", "csv").Want(t, exit.Done, "nothing to move").WantOut(t,
		"task,from,from_score,to,to_score,state,reason\ndb.0,n1,,,,stays,has data\n")
}

func TestRebalance(t *testing.T) {
	f := &clitest.Fake{TaskMoves: []api.TaskMove{clitest.MoveOf("web.4", api.MoveBegun, ""), clitest.MoveOf("web.4", api.MoveDone, "")}}
	clitest.Orch(f, "rebalance").Want(t, exit.Done).WantCalls(t, "make 0 moves").
		WantErr(t, "web.4: moving from n1 to n3\nweb.4: moved from n1 to n3\n").
		WantOut(t, "TASK   FROM  SCORE  TO  SCORE  STATE\nweb.4  n1    0.742  n3  0.980  moved\n")
	clitest.Orch(&clitest.Fake{}, "rebalance").Want(t, exit.Done, "nothing to move").WantOut(t, "")
	clitest.Orch(&clitest.Fake{}, "rebalance", "-o", "json").Want(t, exit.Done).WantOut(t, "[]\n")
	clitest.Orch(&clitest.Fake{}, "rebalance", "--max", "0").Want(t, exit.Usage, "--max 0")
	clitest.Orch(&clitest.Fake{}, "rebalance", "web").Want(t, exit.Usage)
	clitest.Orch(&clitest.Fake{TaskMoves: []api.TaskMove{clitest.MoveOf("web.4", api.MoveFailed, "code 3")}}, "rebalance").
		Want(t, exit.Failed, "web.4: not moved to n3: code 3")
	clitest.Orch(&clitest.Fake{TaskMoves: f.TaskMoves[:1], Err: errors.New("the connection broke")}, "rebalance").
		Want(t, exit.Error, "Moves in progress will finish", "the connection broke")
}
