package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func (f *fake) PlanRebalance(_ context.Context, o api.RebalanceOptions) ([]api.TaskMove, error) {
	f.did("plan %d moves", o.Max)
	return f.taskMoves, f.err
}

func (f *fake) Rebalance(_ context.Context, o api.RebalanceOptions, each func(api.TaskMove) error) error {
	f.did("make %d moves", o.Max)
	for _, m := range f.taskMoves {
		if err := each(m); err != nil {
			return err
		}
	}
	return f.err
}

func moveOf(task string, state api.MoveState, why string) api.TaskMove {
	job, _, _ := strings.Cut(task, ".")
	m := api.TaskMove{Task: task, Job: job, State: state, FromName: "n1", Reason: why}
	if state != api.MoveStays {
		m.FromScore, m.To, m.ToName, m.ToScore = 0.7421, "id3", "n3", 0.98
	}
	return m
}

func TestRebalanceDryRun(t *testing.T) {
	f := &fake{taskMoves: []api.TaskMove{
		moveOf("web.4", api.MovePlanned, ""), moveOf("calc.0", api.MoveStays, "is batch"), moveOf("calc.1", api.MoveStays, "is batch"),
		moveOf("db.0", api.MoveStays, "has data"),
	}}
	orch(f, "rebalance", "--dry-run", "--max", "2").want(t, exit.Done).wantCalls(t, "plan 2 moves").wantOut(t,
		`TASK   FROM  SCORE  TO  SCORE  STATE
web.4  n1    0.742  n3  0.980  planned

Cannot move:
  2 tasks of calc: is batch
  db.0: has data
`)
	f.taskMoves = f.taskMoves[3:]
	orch(f, "rebalance", "--dry-run", "-o", "csv").want(t, exit.Done, "nothing to move").wantOut(t,
		"task,from,from_score,to,to_score,state,reason\ndb.0,n1,,,,stays,has data\n")
}

func TestRebalance(t *testing.T) {
	f := &fake{taskMoves: []api.TaskMove{moveOf("web.4", api.MoveBegun, ""), moveOf("web.4", api.MoveDone, "")}}
	orch(f, "rebalance").want(t, exit.Done).wantCalls(t, "make 0 moves").
		wantErr(t, "web.4: moving from n1 to n3\nweb.4: moved from n1 to n3\n").
		wantOut(t, "TASK   FROM  SCORE  TO  SCORE  STATE\nweb.4  n1    0.742  n3  0.980  moved\n")
	orch(&fake{}, "rebalance").want(t, exit.Done, "nothing to move").wantOut(t, "")
	orch(&fake{}, "rebalance", "-o", "json").want(t, exit.Done).wantOut(t, "[]\n")
	orch(&fake{}, "rebalance", "--max", "0").want(t, exit.Usage, "--max 0")
	orch(&fake{}, "rebalance", "web").want(t, exit.Usage)
	orch(&fake{taskMoves: []api.TaskMove{moveOf("web.4", api.MoveFailed, "code 3")}}, "rebalance").
		want(t, exit.Failed, "web.4: not moved to n3: code 3")
	orch(&fake{taskMoves: f.taskMoves[:1], err: errors.New("the connection broke")}, "rebalance").
		want(t, exit.Error, "the nodes finish the moves that have begun", "the connection broke")
	orch(&fake{err: api.Errorf(api.NotFound, "no such path"), view: api.View{Name: "n1"}, seen: true}, "rebalance").
		want(t, exit.Error, "upgrade orch on n1")
}

func TestStatusSuggestsRebalance(t *testing.T) {
	for name, tt := range map[string]struct {
		empty time.Duration
		moves []api.TaskMove
		want  bool
	}{
		"empty for an hour": {time.Hour, []api.TaskMove{moveOf("web.4", api.MovePlanned, "")}, true},
		"not yet":           {59 * time.Minute, []api.TaskMove{moveOf("web.4", api.MovePlanned, "")}, false},
		"no task can move":  {time.Hour, []api.TaskMove{moveOf("db.0", api.MoveStays, "has data")}, false},
	} {
		a := troubled()
		a.list, a.taskMoves = nil, tt.moves
		a.nodes = []api.Node{{ID: "id3", Name: "n3", Status: api.NodeReady, SeenAt: base, EmptySince: base.Add(-tt.empty)}}
		if got := a.run(t, "status").want(t, exit.Done).out; strings.Contains(got, "node n3 has been empty for") != tt.want {
			t.Errorf("%s: got\n%swant a suggestion: %t", name, got, tt.want)
		}
		a.run(t, "status -o json").want(t, exit.Done).wantOut(t, "[]\n")
	}
}
