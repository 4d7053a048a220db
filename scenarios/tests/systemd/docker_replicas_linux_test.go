package systemd_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerReplicasOnOneVolume scales a PostgreSQL, whose second task has to wait, and a service that shares its uploads.
func TestDockerReplicasOnOneVolume(t *testing.T) {
	rig.Parallel(t)
	volumetest.Postgres.Need(t)
	prefix := "shop" + strings.ToLower(rand.Text()[:8])
	ctx, cluster := rig.StartDocker(t, 1, lab.Config{VolumePrefix: prefix})
	node := cluster.Nodes()[0]
	types := rig.Typist(ctx, t, cluster, node)

	run := func(name, mount, script string) {
		types(0, "run", "--name", name, "--pull", "never", "--stop-timeout", "1s", "-e", "POSTGRES_PASSWORD=secret",
			"-v", prefix+mount, "--entrypoint", "sh", volumetest.Postgres.Image, "-c", script)
	}
	query := func(statement string) string {
		rig.PollCommand(ctx, t, "the database answers", rig.EngineTime, func(ctx context.Context) error {
			out, err := cluster.Orch(ctx, "exec", "--api", node.APIAddr(), "pg.0", "pg_isready")
			if err == nil && out.Code != 0 {
				err = fmt.Errorf("pg_isready: %s%s", out.Stdout, out.Stderr)
			}
			return err
		})
		return types(0, "exec", "pg.0", "psql", "-U", "postgres", "-Atqc", statement).Stdout
	}

	// The script then ignores the lock file of another server, as the official image does.
	run("pg", "_db:/var/lib/postgresql/data", ": >/tmp/recovered\n"+postgresStart)
	query("create table orders as select generate_series(1, 1000) n")
	rig.Says(t, "orch scale", types(5, "scale", "pg", "2").Stderr, "task pg.0 runs a database server", "--copies", "{{.Task.Slot}}")
	query("insert into orders values (1001)")
	if got, want := types(0, "ps", "pg", "--format", "{{.State}}").Stdout, "running\naccepted\n"; got != want {
		t.Errorf("the states of the tasks: got %q, want %q", got, want)
	}

	types(0, "scale", "pg", "1")
	types(0, "restart", "pg")
	if got, want := query("select count(*), sum(n) from orders"), "1001|501501\n"; got != want {
		t.Errorf("the count and the sum of the orders: got %q, want %q", got, want)
	}

	run("web", "_uploads:/uploads", `echo >"/uploads/$(read -r id </proc/sys/kernel/random/uuid; echo "$id")"; exec sleep 600`)
	rig.Says(t, "orch scale", types(0, "scale", "web", "3").Stderr, "share the volume "+prefix+"_uploads")
	types(0, "exec", "web.2", "sh", "-c", "until set -- /uploads/*; [ $# = 3 ]; do sleep 0.1; done")
	types(0, "rm", "--volumes", "pg", "web")
}
