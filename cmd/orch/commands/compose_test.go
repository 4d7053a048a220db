package commands_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// composeIn saves the Compose file of the project shop, and returns the start of a command line for it.
func composeIn(t *testing.T, yaml string) string {
	file := clitest.Save(t, "name: shop"+yaml)
	return "compose -f " + file + " "
}

func TestComposeFindsItsDataAfterDown(t *testing.T) {
	compose := composeIn(t, `
services:
  db: {image: v1, volumes: ["data:/data"], x-orch-copies: 1, configs: [conf]}
  web: {image: "v${TAG}", depends_on: [db], deploy: {replicas: 2}}
volumes: {data: }
configs: {conf: {content: x}}
`)
	asOperator(t, func(t *testing.T, o *operator) {
		const listVolumes = "volume ls --format {{.Name}}:{{.NodeName}}:{{.Copy}}:{{.CreatedAt}}"
		o.orch(compose+"run --rm web migrate", exit.Done).WantOut(t, "")
		o.orch(compose+"ps -a --services", exit.Done).WantOut(t, "db\n")
		o.orch(compose+"up -d --wait", exit.Done).WantOut(t, "")
		o.runs("shop-web", "v17 v17")
		o.orch(compose+"exec web false", 1).WantOut(t, "false\n")
		o.Pass(time.Minute)
		before := o.orch(listVolumes, exit.Done).Out
		if strings.Count(before, "shop_data") != 2 {
			t.Fatalf("got\n%swant the volume and its copy", before)
		}

		o.orch(compose+"down", exit.Done)
		o.orch(compose+"down", exit.Done, "Nothing to remove")
		o.orch("jobs -q", exit.Done).WantOut(t, "")
		o.Pass(time.Minute)
		o.node = o.Nodes[1]
		o.orch(compose+"up -d", exit.Done)
		o.orch(listVolumes, exit.Done).WantOut(t, before)

		o.orch(compose+"stop", exit.Done)
		o.orch(compose+"ps -q", exit.Done).WantOut(t, "")
		o.orch(compose+"start web", exit.Done)
		o.runs("shop-db", "v1")

		o.orch(compose+"down", exit.Done)
		o.orch(compose+"down -v", exit.Done)
		o.orch("volume ls -q", exit.Done).WantOut(t, "")
		o.orch("secret ls -q", exit.Done).WantOut(t, "")
	})
}

func TestComposeUpWithoutDetach(t *testing.T) {
	compose := composeIn(t, `
services:
  db: {image: db}
  setup: {image: passes-soon, profiles: [test]}
  passes-soon: {image: passes-soon, profiles: [test], depends_on: {setup: {condition: service_completed_successfully}}}
  passes: {image: passes, profiles: [test]}
  batch: {image: passes-soon, profiles: [test], deploy: {mode: replicated-job}}
  fails-soon: {image: fails-soon, profiles: [test]}
  fails: {image: fails, profiles: [test], depends_on: [db]}
`)
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker", Silent: true}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			b := fake.Behaviour{Ends: s.Image != "db", RunFor: 20 * time.Second, Output: []string{"I am " + s.Image}}
			if strings.HasSuffix(s.Image, "-soon") {
				b.RunFor = time.Second / 4
			}
			if strings.HasPrefix(s.Image, "fails") {
				b.ExitCode = 9
			}
			return b
		})
		dial := c.Nodes[0].Agent.ServeAPI()
		for _, want := range []struct {
			line         string
			code         int
			out, running string
		}{
			{"up --no-log-prefix", exit.Done, "I am db\n", ""}, // until Ctrl-C
			{"up --no-log-prefix --exit-code-from fails fails", 9, "I am fails\n", "db\n"},
			{"up --no-log-prefix --exit-code-from fails fails", 9, "I am fails\n", "db\n"},
			{"up --no-log-prefix --abort-on-container-failure fails-soon db", 9, "I am fails-soon\n", ""},
			{"up --no-log-prefix --exit-code-from passes-soon passes-soon", exit.Done, "I am passes-soon\n", ""},
			{"up --no-log-prefix batch", exit.Done, "I am passes-soon\n", ""},
			{"up --no-log-prefix --attach batch --exit-code-from batch batch db", exit.Done, "I am passes-soon\n", ""},
			{"up --no-log-prefix passes", exit.Done, "I am passes\n", ""},
			{"up --no-attach db --no-attach passes --exit-code-from db db passes", 143, "", ""},
			{"up --no-attach db --abort-on-container-exit", exit.Interrupted, "", ""},
		} {
			ctx, interrupt := context.WithCancel(t.Context())
			timer := time.AfterFunc(time.Minute, interrupt)
			var out, errs strings.Builder
			code := commands.Run(ctx, commands.Call{Args: strings.Fields(compose + want.line), Stdout: &out, Stderr: &errs, Dial: dial})
			timer.Stop()
			interrupt()
			if strings.Contains(errs.String(), "in the background") {
				t.Errorf("%s: got\n%swant no word of a deploy that was cut short", want.line, errs.String())
			}
			clitest.Result{Line: want.line, Code: code, Out: out.String(), Err: errs.String()}.Want(t, want.code).WantOut(t, want.out)
			runOn(t, dial, compose+"ps --services").WantOut(t, want.running)
		}

		runOn(t, dial, compose+"up -d passes").Want(t, exit.Done)
		runOn(t, dial, compose+"wait passes").Want(t, exit.Done).WantOut(t, "shop-passes.0 exited with code 0\n")
		runOn(t, dial, compose+"logs -f -n 1 --no-log-prefix passes").Want(t, exit.Done).WantOut(t, "I am passes\n")
	})
}

// After a down no job says where ./data is, and the next up may come from another machine.
func TestComposeFindsItsDirectoryAfterDown(t *testing.T) {
	compose := composeIn(t, `
services:
  db: {image: v1, volumes: ["./data:/data"]}
`)
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker", Silent: true}, func(t *testing.T, c *peertest.Cluster) {
		dial := c.Nodes[0].Agent.ServeAPI()
		dir := t.TempDir() // the nodes create ./data in the real file system
		runOn(t, dial, compose+"--node-directory n0:"+dir+" up -d").Want(t, exit.Done)
		runOn(t, dial, compose+"down").Want(t, exit.Done)
		runOn(t, dial, compose+"--node-directory n1:"+dir+" up -d").Want(t, exit.Done)
		runOn(t, dial, compose+"ps --format {{.Node}}").WantOut(t, "n0\n")
	})
}

func TestComposeStartsNoScheduledRun(t *testing.T) {
	compose := composeIn(t, `
services:
  bills: {image: v1, command: send, x-orch-schedule: "*/5 * * * *"}
`)
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch(compose+"up -d", exit.Done)
		for _, again := range []string{"start", "up -d"} {
			o.orch(compose+"stop", exit.Done)
			o.Pass(time.Until(o.Now().Truncate(5 * time.Minute).Add(6 * time.Minute))) // a run is missed
			began := o.Now()
			o.orch(compose+again, exit.Done)
			o.Pass(time.Minute)
			o.WantStarts(began, 0, "a run right after "+again)
		}
		began := o.Now()
		o.Pass(4 * time.Minute)
		o.WantStarts(began, 1, "the next run of the schedule")
	})
}
