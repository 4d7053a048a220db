package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

const shopWithNetworks = `
services:
  web: {image: v1, networks: [front, back]}
  side: {image: v1, network_mode: "service:db"}
  db: {image: v1, networks: [back], pre_start: [{command: send}]}
networks: {front: {}, back: {internal: true}}
`

// answers runs a command, which has to end with that code and to print these things, whatever the spaces.
func (o *operator) answers(line string, code int, wants ...string) {
	o.T.Helper()
	got := o.orch(line, code).Out
	for _, want := range wants {
		if !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
			o.T.Errorf("orch %s: got\n%swant %q", line, got, want)
		}
	}
}

func TestIsolateAndOpen(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("network ls", exit.Done, "the cluster is isolated")
		o.orch("network open", exit.Done)
		if got := o.orch("deploy -p shop "+clitest.Save(t, shopWithNetworks), exit.Done).Err; strings.Contains(got, "not enforced") {
			t.Errorf("got %q, want no warning in a cluster that its operator has opened", got)
		}
		o.orch("run --name blog v1", exit.Done)
		began := o.Now()
		o.answers("explain blog --to db.shop", exit.Done, "only because network isolation is off")
		o.answers("network isolate --dry-run", exit.Done, "would lose its egress: shop-db ", "would lose its egress: shop-side")
		o.orch("network isolate", exit.Usage, "--yes")
		o.orch("network create proxy", exit.Usage, "networks are managed automatically")
		o.orch("network ls", exit.Done, "the cluster is open")

		o.orch("network isolate --yes", exit.Done)
		for _, n := range o.Nodes {
			if !n.Agent.Enforces() {
				t.Errorf("%s is open after the command has ended, want it isolated", n.Name)
			}
		}
		o.answers("network ls", exit.Done, "shop_back shop-db shop-db,", "shop_front - shop-web")
		o.answers("network ls -o json", exit.Done, `"isolated":true`)
		o.answers("explain blog --to db.shop", exit.Refused, "blog (default_default) shares no network with shop-db (shop_back)")
		o.answers("explain shop-web.0 --to side", exit.Done, "shop-web may connect to shop-side: both are on shop_back")
		o.answers("explain shop-side", exit.Done, "no egress", "shop_back by job shop-db")
		o.orch("explain blog --to nothing", exit.NotFound, `service "nothing" not found`)
		o.orch("update blog --network shop_back", exit.Done)
		o.answers("explain blog --to db", exit.Done, "both are on shop_back")
		o.answers("explain blog", exit.Done, "no egress")
		o.orch("rollback blog", exit.Done)
		o.answers("explain blog --to db -o json", exit.Refused, `"allowed":false`)
		o.WantStarts(began, 0, "the switch, and changes of networks")

		o.Crash(o.Nodes[2])
		time.Sleep(time.Minute)
		o.orch("network open", exit.Done)
		o.orch("network isolate --yes", exit.Refused, o.Nodes[2].Name+" is not responding")
		o.orch("network ls", exit.Done, "the cluster is open")
	})
}

func TestStepsAndOneOffsHaveTheNetworksOfTheirService(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		file := clitest.Save(t, shopWithNetworks)
		o.orch("deploy -p shop "+file, exit.Done)
		o.orch("run -d --name once --like shop-db -- send", exit.Done)
		o.answers("explain once --to db", exit.Done, "both are on shop_back")
		o.answers("explain once", exit.Done, "no egress")
		testkit.Write(t, file, strings.Replace(shopWithNetworks, "internal: true", "", 1))
		o.orch("deploy -p shop "+file, exit.Done)
		o.answers("network ls", exit.Done, "shop_back - ")
		o.orch("rollback -p shop", exit.Done)
		o.answers("network ls", exit.Done, "shop_back shop-db ")
		testkit.Write(t, file, strings.Replace(shopWithNetworks, "front: {}", "front: {internal: true}", 1))
		o.orch("deploy -p shop "+file, exit.Done, "job shop-web can no longer reach the LAN")

		o.orch("rm once", exit.Done)
		testkit.Write(t, file, strings.Replace(shopWithNetworks, "command: send", "image: bad", 1)) // only a step that fails is kept
		o.orch("deploy -p shop "+file, exit.Failed)
		step := strings.TrimSpace(o.orch("jobs -q -f type=batch", exit.Done).Out)
		o.answers("explain "+step+" --to db", exit.Done, "both are on shop_back")
		o.answers("explain "+step, exit.Done, "no egress")
	})
}

func TestFailedRestartKeepsTheChangeBeforeIt(t *testing.T) {
	for change, want := range map[string]string{"update r --network n1": "1/n1/", "scale r=2": "2/back,n1/"} {
		t.Run(change, func(t *testing.T) {
			asOperator(t, func(_ *testing.T, o *operator) {
				o.orch("run --name r --network back,n1 --update-monitor 2s v1", exit.Done)
				o.orch(change, exit.Done)
				time.Sleep(time.Minute)
				o.Play(func(runtime.Spec) fake.Behaviour {
					return fake.Behaviour{Ends: true, RunFor: time.Second / 2, ExitCode: 1}
				})
				o.orch("restart r", exit.Failed, "Rolled back")
				o.answers("jobs --format {{.Replicas}}/{{range(.Labels)}}{{.}}/{{end}}", exit.Done, want)
			})
		})
	}
}

func TestChangesOfEgressAreNamed(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.answers("network isolate --yes", exit.Done, "must be deployed again for internal networks")
		unmarked := strings.Replace(shopWithNetworks, "internal: true", "", 1)
		file := clitest.Save(t, unmarked)
		o.orch("deploy -p shop "+file, exit.Done)
		testkit.Write(t, file, shopWithNetworks)
		o.orch("deploy -p shop "+file, exit.Done, "shop-db can no longer reach the LAN", "shop-side can no longer")
		o.orch("rollback -p shop 1", exit.Done, "shop-db can now reach the LAN")

		o.orch("run --name edge --network proxy v1", exit.Done)
		o.orch("run --name mark --network proxy -l orch.internal-networks=proxy v1", exit.Done, "edge can no longer reach the LAN")
		o.orch("update edge --network proxy,out", exit.Done, "edge can now reach")
		o.orch("rollback edge", exit.Done, "edge can no longer")
		o.orch("stop mark", exit.Done, "edge can now reach")
		o.orch("network open", exit.Done)
		if got := o.orch("restart mark", exit.Done).Err; strings.Contains(got, "reach the LAN") {
			t.Errorf("got %q, want no warning in an open cluster", got)
		}
	})
}

func TestExplainToKnowsNames(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("network open", exit.Done)
		o.orch("deploy -p shop "+clitest.Save(t, shopWithNetworks), exit.Done)
		o.orch("run -d --name blog --ingress 8080:80 --domain blog.lan:80 v1", exit.Done)
		o.answers("explain blog --to db", exit.Done, "use db.shop")
		o.answers("explain blog --to tasks.db", exit.Done, "use tasks.db.shop")
		o.answers("explain blog --to 0.tasks.db", exit.Done, "use 0.tasks.db.shop")
		for _, args := range []string{"blog --to tasks.db.shop", "blog --to shop-db", "shop-web --to db"} {
			if got := o.orch("explain "+args, exit.Done).Out; strings.Contains(got, "hint") {
				t.Errorf("%s: got %q, want no hint", args, got)
			}
		}
		o.orch("explain shop-db --to example.lan", exit.NotFound)
		o.orch("network isolate --yes", exit.Done)
		for _, outside := range []string{"example.lan", "192.0.2.1", "2001:db8::1"} {
			o.answers("explain shop-db --to "+outside, exit.Refused, "shop-db has no egress")
		}
		o.orch("explain shop-db --to webb.shop", exit.NotFound, "did you mean")
		o.answers("explain shop-web --to blog", exit.Refused, "still reachable by any job", "ingress port 8080, domain blog.lan")
	})
}

func TestCanariesHaveTheNetworksOfBothVersions(t *testing.T) {
	asOperator(t, func(_ *testing.T, o *operator) {
		o.orch("run --name db --network old v1", exit.Done)
		o.orch("run --name shared-db --project shared --network new v1", exit.Done)
		o.orch("run --name web --network old --replicas 2 --update-monitor 2s v1", exit.Done)
		o.orch("update web --image v2 --network new --canary 1", exit.Done)
		o.answers("explain web --to db", exit.Done, "both are on old")
		o.answers("explain web --to db.shared", exit.Done, "both are on new")
		o.orch("promote web", exit.Done)
		o.orch("explain web --to db.default", exit.Refused)
		o.answers("explain web --to db", exit.Done, "web may connect to shared-db")
	})
}
