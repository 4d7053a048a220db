package rest_test

import (
	"context"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func oneMove(state api.MoveState) api.TaskMove {
	return api.TaskMove{
		Task: "web.3", Job: "web", State: state, From: nodeA, FromName: "n1", FromScore: 0.742, To: nodeB, ToName: "n2", ToScore: 0.981,
	}
}

func (f *fake) PlanRebalance(_ context.Context, o api.RebalanceOptions) ([]api.TaskMove, error) {
	return []api.TaskMove{oneMove(api.MovePlanned)}, f.call("planrebalance ", o.Max)
}

// Rebalance fails before its first move if the limit is 7, and after it if that is 8.
func (f *fake) Rebalance(_ context.Context, o api.RebalanceOptions, each func(api.TaskMove) error) error {
	tooOld := api.Errorf(api.NewerRelease, "orch on n3 is too old")
	if o.Max == 7 {
		return tooOld
	}
	err := f.call("rebalance ", o.Max)
	for _, state := range []api.MoveState{api.MoveBegun, api.MoveDone} {
		if err == nil {
			err = each(oneMove(state))
		}
	}
	if o.Max == 8 {
		return tooOld
	}
	return err
}

func TestContractRebalance(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		got, err := svc.PlanRebalance(t.Context(), api.RebalanceOptions{})
		equal(t, "plan", got, []api.TaskMove{oneMove(api.MovePlanned)})
		equal(t, "error of the plan", err, nil)
		run := func(limit int) error {
			got = nil
			return svc.Rebalance(t.Context(), api.RebalanceOptions{Max: limit}, func(m api.TaskMove) error {
				got = append(got, m)
				return nil
			})
		}
		equal(t, "error", run(3), nil)
		equal(t, "moves", got, []api.TaskMove{oneMove(api.MoveBegun), oneMove(api.MoveDone)})
		equal(t, "asked", f.called(), []string{"planrebalance 0", "rebalance 3"})
		equal(t, "an error before the first move", api.CodeOf(run(7)), api.NewerRelease)
		if err := run(8); err == nil || !strings.Contains(err.Error(), "n3 is too old") {
			t.Errorf("got %v, want the error that came after a move", err)
		}
	})
}
