package commands_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// An operator runs commands against one node of three. Tasks of the image bad crash, and the command send succeeds.
type operator struct {
	*peertest.Cluster
	node *peertest.Node
}

func asOperator(t *testing.T, test func(*testing.T, *operator)) {
	peertest.Test(t, peertest.Options{Nodes: 3, Volumes: true}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			if s.Image == "bad" {
				return fake.Behaviour{Ends: true, RunFor: time.Second / 2, ExitCode: 1}
			}
			return fake.Behaviour{Ends: strings.Join(s.Command, " ") == "send", RunFor: time.Second}
		})
		test(t, &operator{c, c.Nodes[0]})
	})
}

// orch runs a command, which has to end with that code and to say these things.
func (o *operator) orch(line string, code int, says ...string) clitest.Result {
	o.T.Helper()
	return runOn(o.T, o.node.Agent.ServeAPI(), line).Want(o.T, code, says...)
}

// runs waits until the good tasks of the job have these images, of which those of canaries have a star.
func (o *operator) runs(job, want string) {
	o.T.Helper()
	const format = "{{.Image}}{{if(.Canary)}}*{{end}}{{if(.Unproven)}}?{{end}}{{.Unknown}}"
	o.Within(time.Minute, "the tasks run "+want, func() string {
		got := strings.Fields(o.orch("ps -f state=running --format "+format+" "+job, exit.Done).Out)
		if n := peertest.Runs(job, o.Live()...); strings.Join(got, " ") != want || n != len(got) {
			time.Sleep(time.Second)
			return fmt.Sprintf("got %q in %d containers", got, n)
		}
		return ""
	})
}

func TestCanariesOutlastFaults(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("run --name web --replicas 3 --update-monitor 2s v1", exit.Done)
		o.orch("update web --image v2 --canary 3", exit.Usage, "would replace every task")
		o.orch("update web --image v2 --canary 1 -v data:/data", exit.Usage, "where the job stores data")
		o.orch("update web --image v2 --canary 1", exit.Done, "orch promote web")
		if got := o.orch("ps web", exit.Done).Out; strings.Count(got, "running (canary)") != 1 {
			t.Errorf("got\n%swant one canary", got)
		}
		o.orch("scale web=6", exit.Done)
		o.orch("restart web", exit.Usage, "orch promote web")
		o.runs("web", "v2* v1 v1 v1 v1 v1")

		victim := o.OwnerOf("web.0")
		o.node = o.Rest(victim)[0]
		o.Crash(victim)
		o.runs("web", "v2* v1 v1 v1 v1 v1")
		o.orch("node drain "+o.OwnerOf("web.1").Name, exit.Done)
		o.orch("stop web", exit.Done)
		o.orch("restart web", exit.Done)
		o.runs("web", "v2* v1 v1 v1 v1 v1")

		o.orch("promote web", exit.Done)
		o.runs("web", "v2 v2 v2 v2 v2 v2")
		o.orch("promote web", exit.Refused, "no canaries")
	})
}

func TestCanariesGoBack(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("run --name web --replicas 3 --update-monitor 2s v1", exit.Done)
		for _, step := range []struct {
			line string
			code int
			runs string
		}{
			{"update web --image v2 --canary 2", exit.Done, "v2* v2* v1"},
			{"update web --canary 1", exit.Done, "v2* v1 v1"},
			{"update web --image v3", exit.Done, "v3* v1 v1"},
			{"rollback web", exit.Done, "v1 v1 v1"},
			{"update web --image v4 --canary 1", exit.Done, "v4* v1 v1"},
			{"update web --image bad", exit.Failed, "v1 v1 v1"},
			{"update web --image v5 --canary 1", exit.Done, "v5* v1 v1"},
			{"promote web", exit.Done, "v5 v5 v5"},
			{"rollback web", exit.Done, "v1 v1 v1"},
			{"rollback web 2", exit.Done, "v2 v2 v2"},
		} {
			o.orch(step.line, step.code)
			o.runs("web", step.runs)
		}
	})
}

func TestCanariesOfAProject(t *testing.T) {
	file := func(image string) string {
		return clitest.Save(t, strings.ReplaceAll(`
services:
  web: {image: IMAGE, x-orch-canary: 1, x-orch-domains: ["shop.test:80,http"], deploy: {replicas: 3, update_config: {monitor: 2s}}}
  each: {image: IMAGE, deploy: {mode: global, update_config: {monitor: 2s}}}
  lone: {image: IMAGE, deploy: {update_config: {monitor: 2s}}}
  proxy: {image: nginx, configs: [site], deploy: {replicas: 3, update_config: {monitor: 2s}}}
configs:
  site: {content: IMAGE}
`, "IMAGE", image))
	}
	const deploy = "deploy --take-over -p shop "
	v1, v2 := file("v1"), file("v2")
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch(deploy+v1, exit.Done)
		o.orch(deploy+"--canary 2 "+v2, exit.Done, "all tasks of shop-lone", "failed requests of shop-web: canaries",
			"orch promote -p shop")
		o.runs("shop-web", "v2* v2* v1")
		o.runs("shop-each", "v2* v2* v1")
		o.orch("scale shop-proxy=4", exit.Done)
		o.runs("shop-proxy", "nginx* nginx* nginx nginx")
		o.orch("scale shop-proxy=3", exit.Done)
		o.orch("promote -p shop", exit.Done)
		o.runs("shop-each", "v2 v2 v2")
		o.orch(deploy+v2, exit.Done, "is up to date")
		o.orch(deploy+v1, exit.Done)
		o.runs("shop-web", "v1* v2 v2")
		o.runs("shop-each", "v1 v1 v1")
	})
}
