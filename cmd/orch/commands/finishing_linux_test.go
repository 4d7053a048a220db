package commands_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestCommandsBesideFinishingInstances(t *testing.T) {
	onSmallNodes(t, 2, func(_ *testing.T, o *operator) {
		o.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) { cfg.HasBusyConnections = func(string) bool { return true } })
		o.orch("node cordon n1", exit.Done)
		o.orch("run --name large -n 2 --reserve-cpu .8 v1", exit.Done)
		o.orch("run --name small -n 2 --reserve-cpu .1 v1", exit.Done)
		o.orch("node resume n1", exit.Done)

		o.orch("rebalance", exit.Done)
		o.Pass(30 * time.Second)
		o.Holds("both old instances run", o.Exactly(4, o.Nodes[:1]))
		o.orch("check", exit.Done)

		o.orch("run --name next --reserve-cpu .9 --constraint node.name==n0 v1", exit.Done)
		o.Holds("the large instance has made way", peertest.Running(1, "large", o.Nodes[0]))
		o.Pass(30 * time.Second)
		o.Holds("the small one keeps running", peertest.Running(2, "small", o.Nodes[0]))
	})
}
