package docker_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestPortForwardDocker forwards ports of a container that publishes none, with the token of its project, through the node that has
// it and through another.
func TestPortForwardDocker(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartDocker(t, 2, lab.Config{})
	asked, has := l.Nodes()[0], l.Nodes()[1]
	job := ownNetwork(rig.Boxes(t, "shop-db", 1, "repeat", "5432"))
	job.Labels[api.LabelProject], job.Constraints = "shop", []string{"node.hostname==" + has.Name}
	job.Update.Order = api.StopFirst // so that for a moment no task runs
	rig.Place(ctx, t, l, asked, job, rig.EngineTime)
	tokenOf := func(project string) string {
		token, err := asked.Service().CreateToken(ctx, api.TokenRequest{Name: project, Role: api.DeployRole, Projects: []string{project}})
		must(t, err)
		return token.Value
	}

	f := rig.StartForward(ctx, t, asked, tokenOf("shop"), "db", ":5432", ":"+strings.Split(has.APIAddr(), ":")[1])
	rig.RepeatsAtOnce(t, f.At[0], 200)
	rig.RepeatsAtOnce(t, rig.StartForward(ctx, t, has, "", "shop-db.0", ":5432").At[0], 3)
	if got, err := rig.AskOnce(f.At[1], "GET /healthz HTTP/1.0\r\n\r\n"); err == nil {
		t.Errorf("the port of the node's API answers %q, want a reset", got)
	}
	f.Says("does not listen on port")
	rig.ForwardFails(ctx, t, asked, tokenOf("blog"), "shop-db", "belongs to project shop")

	before := rig.TaskAt(ctx, t, asked, "shop-db.0")
	_, err := asked.Service().Restart(ctx, "shop-db", api.WriteOptions{})
	must(t, err)
	rig.AwaitTask(ctx, t, asked, "shop-db.0", rig.EngineTime, func(now api.Task) bool {
		return now.Epoch > before.Epoch && now.State == api.Running
	})
	rig.RepeatsAtOnce(t, f.At[0], 3)
	f.Ends()
}
