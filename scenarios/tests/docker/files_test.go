package docker_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerFiles runs a task that counts its starts in two files: one in a directory for which its image wants a
// volume, and one that is in no volume at all. Both have to be there after a crash, after orch restart --in-place and after a
// restart of the engine, with the host name and the log, as with Docker. Only the first is there after orch restart and an update.
func TestDockerFiles(t *testing.T) {
	rig.Parallel(t)
	ctx, lab, second := startWithSecond(t, 1)
	asked, engine := lab.Nodes()[0], second.Client()
	types := rig.Typist(ctx, t, lab, asked)
	db := ownNetwork(rig.Boxes(t, "db", 1, "count", "/data/runs", "count", "/notes", "env", "HOSTNAME", "sleep"))
	plain, err := engine.ContainerCreate(ctx, &container.Config{Image: db.Image}, nil, nil, nil, "")
	must(t, err)
	_, err = engine.ContainerCommit(ctx, plain.ID,
		container.CommitOptions{Reference: db.Image + "-data", Changes: []string{"VOLUME /data"}})
	must(t, err)
	must(t, engine.ContainerRemove(ctx, plain.ID, container.RemoveOptions{}))
	db.Image += "-data"
	rig.Submit(ctx, t, asked, db)
	wrote := func(want ...string) {
		t.Helper()
		rig.Eventually(ctx, t, fmt.Sprintf("the log is %q", want), rig.EngineTime, func(ctx context.Context) error {
			var all []string
			err := asked.Service().Logs(ctx, []string{"db"}, api.LogOptions{Tail: -1}, func(l api.LogLine) error {
				all = append(all, l.Line)
				return nil
			})
			if err == nil && !slices.Equal(all, want) {
				err = fmt.Errorf("it is %q", all)
			}
			return err
		})
	}
	rig.Settle(ctx, t, lab, "db", 1, rig.EngineTime)
	first := rig.TaskAt(ctx, t, asked, "db.0").ContainerID
	host := inspect(ctx, t, engine, first).Config.Hostname
	log := []string{"run 1", "run 1", host}
	wrote(log...)
	for i, again := range []func(){
		func() { must(t, engine.ContainerKill(ctx, first, "SIGKILL")) },
		func() { types(0, "restart", "--in-place", "db") },
		func() { second.Stop(); second.Start() },
	} {
		again()
		run := fmt.Sprint("run ", i+2)
		log = append(log, run, run, host)
		wrote(log...)
	}
	for i, replace := range [][]string{{"restart", "db"}, {"update", "db", "-e", "VERSION=2"}} {
		types(0, replace...)
		host = inspect(ctx, t, engine, rig.TaskAt(ctx, t, asked, "db.0").ContainerID).Config.Hostname
		log = append(log, fmt.Sprint("run ", i+5), "run 1", host)
		wrote(log...)
	}
	listed := types(0, "volume", "ls")
	rig.Says(t, "the list", listed.Stdout, "/data of db.0")
	types(0, "rm", "--volumes", "db")
	if left := types(0, "volume", "ls", "-q"); left.Stdout != "" {
		t.Errorf("after orch rm --volumes there is still %q", left.Stdout)
	}
}
