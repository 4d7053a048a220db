package commands_test

import (
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestJobFileNamesNetworks(t *testing.T) {
	peertest.Short(t)
	asOperator(t, func(t *testing.T, o *operator) {
		apply := func(fields string) string {
			return "apply -f " + clitest.Save(t, "name: report\nimage: v1\nlabels: {orch.project: stats}\n"+fields)
		}
		o.orch("network isolate --yes", exit.Done)
		o.orch("run --project shop --name shop-db v1", exit.Done)
		o.orch(apply(""), exit.Done)
		o.orch("explain report --to db.shop", exit.Refused)

		began := o.Now()
		o.orch(apply("networks: [shop_default, default]"), exit.Done, "shop_default,stats_default")
		o.answers("explain report --to db", exit.Done, "both are on shop_default")
		o.orch(apply("networks: [stats_default, shop_default]"), exit.Done, "report is up to date")
		o.orch("apply -f "+clitest.Save(t, o.orch("inspect report", exit.Done).Out), exit.Done, "report is up to date")
		o.orch(apply("networks: [shop default]"), exit.Usage, "line 4: networks/0: invalid network name")

		o.orch(apply(""), exit.Done)
		o.orch("explain report --to db.shop", exit.Refused)
		o.WantStarts(began, 0, "changes of networks")

		o.orch("run --name other --network default,proxy --project shop v1", exit.Done)
		o.answers("explain other --to db", exit.Done, "both are on shop_default")
		o.orch("run --network proxy,host v1", exit.Usage, "invalid --network")
	})
}
