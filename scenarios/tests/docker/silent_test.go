package docker_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerDoesNotAnswer has an engine hang while the agent of its node lives. orch says that nobody knows how
// its tasks are, and commands that wait for them end with the reason. What was asked for is done when the engine
// answers.
func TestDockerDoesNotAnswer(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx, lab, second := startWithSecond(t, 2)
	well, hurt := lab.Nodes()[0], lab.Nodes()[1]
	types := rig.Typist(ctx, t, lab, well)
	for _, name := range []string{"db", "cache", "queue"} {
		j := rig.Boxes(t, name, 1)
		j.Volumes = []api.Volume{{Type: "volume", Source: name + "-" + strings.ToLower(hurt.ID().Short()), Target: "/data"}}
		j.Constraints = []string{"node.id==" + string(hurt.ID())}
		rig.Place(ctx, t, lab, well, j, rig.EngineTime)
	}
	second.Freeze()
	idle()
	why := "Docker on " + hurt.Name + " has not responded for"
	awaitOutput(ctx, t, lab, well, rig.Patience, 3, why, "ps")
	rig.Says(t, "ps", types(0, "ps").Stdout, "unknown (was running)")
	rig.Says(t, "nodes", types(0, "nodes").Stdout, "ready (no docker)")
	rig.Says(t, "inspect", types(0, "inspect", "db.0").Stdout, `"state": "running"`, why)
	rig.Says(t, "check", types(5, "check", "--wait", "1s").Stdout, "unknown: "+why)
	for _, args := range [][]string{{"stop", "db"}, {"update", "cache", "-e", "VERSION=2"}, {"node", "drain", hurt.Name}} {
		out := types(5, args...)
		rig.Says(t, strings.Join(args, " "), out.Stderr, why)
		if out.Took > time.Minute {
			t.Errorf("orch %s took %s, want less than a minute", strings.Join(args, " "), out.Took)
		}
	}
	second.Thaw()
	rig.Eventually(ctx, t, "db is stopped, and cache is updated", rig.EngineTime, func(ctx context.Context) error {
		db, cache := rig.TasksOf(ctx, t, well, "db"), rig.TasksOf(ctx, t, well, "cache")
		if len(db) > 0 && db[0].MayRun() || len(cache) != 1 ||
			cache[0].State != api.Running || cache[0].Epoch != 2 || cache[0].Unknown != "" {
			return fmt.Errorf("db is %+v, cache is %+v", db, cache)
		}
		return nil
	})
	types(0, "node", "resume", hurt.Name)
	types(0, "rm", "--volumes", "db", "cache", "queue")
	noneLeft(ctx, t, lab)
}
