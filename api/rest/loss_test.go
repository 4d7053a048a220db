package rest_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func oneLoss() api.NodeLoss {
	move := oneMove(api.MovePlanned)
	return api.NodeLoss{
		Node: move.From, NodeName: move.FromName,
		Tasks: []api.TaskFate{{
			Task: "web.0", Job: "web", Type: api.ServiceJob, Fate: api.FateDown, Lacks: api.LackRoom,
			Reason: "no node that may run it has 2 cpus and 64MiB free",
		}},
		Overfilled: []api.Overfill{{Node: move.To, NodeName: move.ToName, Use: 5 << 30, Capacity: 4 << 30}},
	}
}

func (f *fake) NodeLoss(_ context.Context, node string) (api.NodeLoss, error) {
	return reply(f, oneLoss(), "nodeloss ", node)
}

func (f *fake) RiskyLosses(context.Context) ([]api.NodeLoss, error) {
	return reply(f, []api.NodeLoss{oneLoss()}, "risky losses")
}

func TestContractLoss(t *testing.T) {
	both(t, func(t *testing.T, _ *fake, svc api.Service) {
		one, err := svc.NodeLoss(t.Context(), "n1")
		equal(t, "loss", one, oneLoss())
		equal(t, "error of the loss", err, nil)
		all, err := svc.RiskyLosses(t.Context())
		equal(t, "risky losses", all, []api.NodeLoss{oneLoss()})
		equal(t, "error of the risky losses", err, nil)
	})
}
