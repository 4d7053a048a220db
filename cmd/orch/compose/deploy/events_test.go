package deploy_test

import (
	"context"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/deployview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// An eventLog is an observer that keeps the events about a project as a whole.
type eventLog struct {
	deploy.Observer
	events []deploy.Event
}

func (l *eventLog) Observe(event deploy.Event) {
	switch e := event.(type) {
	case deploy.PlanApplied, deploy.RollbackStarted:
		l.events = append(l.events, e)
	case deploy.Summary:
		l.events = append(l.events, deploy.Summary{Current: e.Current, RollbackTarget: e.RollbackTarget})
	}
}

// A caller needs no command line, and nothing but the observer prints the progress.
func TestDeployAndRollBackWithValues(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker", Silent: true}, func(t *testing.T, c *peertest.Cluster) {
		client, err := rest.NewClientWithDialers([]string{"n0"}, "", map[string]rest.DialFunc{"n0": c.Nodes[0].Agent.ServeAPI()})
		testkit.Must(t, err)
		defer client.Close()

		var printed strings.Builder
		env := console.NewEnv(nil)
		env.Stdout, env.Stderr = &printed, &printed
		connect := func(ctx context.Context, do func(context.Context, console.Client) error) error {
			return do(ctx, client)
		}
		silent := deployview.NewDeployer(console.Session{Env: console.NewEnv(nil)}, output.NamesTo(io.Discard))
		log := &eventLog{Observer: silent.Observer}
		deployer := deploy.Deployer{Session: console.Session{Env: env, Connect: connect}, Observer: log}

		file := clitest.Save(t, `{name: shop, services: {web: {image: "app:${TAG}"}, cache: {image: "cache:1"}}}`)
		for _, tag := range []string{"TAG=1", "TAG=2"} {
			source := compose.Source{Files: []string{file}, Environ: []string{tag}}
			testkit.Must(t, deployer.Deploy(t.Context(), deploy.Request{Source: source}))
		}
		testkit.Must(t, deployer.RollBack(t.Context(), "shop", 0, deploy.Options{}))

		want := []deploy.Event{
			deploy.PlanApplied{Project: "shop", Changed: 2, Services: 2}, deploy.Summary{Current: 1},
			deploy.PlanApplied{Project: "shop", Changed: 1, Services: 2}, deploy.Summary{Current: 2, RollbackTarget: 1},
			deploy.RollbackStarted{Project: "shop", Release: 1},
			deploy.PlanApplied{Project: "shop", Changed: 1, Services: 2, Rollback: true}, deploy.Summary{Current: 3},
		}
		if !reflect.DeepEqual(log.events, want) || printed.Len() > 0 {
			t.Errorf("got %+v and the output %q, want %+v and none", log.events, &printed, want)
		}
	})
}
