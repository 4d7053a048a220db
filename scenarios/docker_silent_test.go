package scenarios_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// TestDockerDoesNotAnswer has an engine hang while the agent of its node lives. orch says that nobody knows how
// its tasks are, and commands that wait for them end with the reason. What was asked for is done when the engine
// answers.
func TestDockerDoesNotAnswer(t *testing.T) {
	idle := parallelLong(t)
	ctx, lab, second := startWithSecond(t, 2)
	well, hurt := lab.Nodes()[0], lab.Nodes()[1]
	types := typist(ctx, t, lab, well)
	for _, name := range []string{"db", "cache", "queue"} {
		j := boxes(t, name, 1)
		j.Volumes = []api.Volume{{Type: "volume", Source: name + "-" + strings.ToLower(hurt.ID().Short()), Target: "/data"}}
		j.Constraints = []string{"node.id==" + string(hurt.ID())}
		place(ctx, t, lab, well, j, engineTime)
	}
	second.Freeze()
	idle()
	why := "Docker on " + hurt.Name + " has not responded for"
	awaitOutput(ctx, t, lab, well, patience, 3, why, "ps")
	says(t, "ps", types(0, "ps").Stdout, "unknown (was running)")
	says(t, "nodes", types(0, "nodes").Stdout, "ready (no docker)")
	says(t, "inspect", types(0, "inspect", "db.0").Stdout, `"state": "running"`, why)
	says(t, "check", types(5, "check", "--wait", "1s").Stdout, "unknown: "+why)
	for _, args := range [][]string{{"stop", "db"}, {"update", "cache", "-e", "VERSION=2"}, {"node", "drain", hurt.Name}} {
		out := types(5, args...)
		says(t, strings.Join(args, " "), out.Stderr, why)
		if out.Took > time.Minute {
			t.Errorf("orch %s took %s, want less than a minute", strings.Join(args, " "), out.Took)
		}
	}
	second.Thaw()
	eventually(ctx, t, "db is stopped, and cache is updated", engineTime, func(ctx context.Context) error {
		db, cache := tasksOf(ctx, t, well, "db"), tasksOf(ctx, t, well, "cache")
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
