package systemd_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerDeletedDatabaseComesBack deletes a PostgreSQL with compose down -v, and runs the printed command after a power cut.
func TestDockerDeletedDatabaseComesBack(t *testing.T) {
	rig.Parallel(t)
	volumetest.Postgres.Need(t)
	project := "shop" + strings.ToLower(rand.Text()[:8])
	ctx, cluster := rig.StartDocker(t, 1, lab.Config{VolumePrefix: project})
	node := cluster.Nodes()[0]
	types := rig.Typist(ctx, t, cluster, node)

	file := filepath.Join(t.TempDir(), "compose.yaml")
	testkit.Write(t, file, fmt.Sprintf(`name: %s
services:
  db:
    image: %s
    pull_policy: never
    entrypoint: [sh, -c, %q]
    environment: {POSTGRES_PASSWORD: secret}
    volumes: ["data:/var/lib/postgresql/data"]
volumes: {data: }
`, project, volumetest.Postgres.Image, "touch /tmp/recovered\n"+strings.ReplaceAll(postgresStart, "$", "$$")))

	startAndQuery := func(statement string) string {
		types(0, "compose", "-f", file, "up", "-d")
		rig.PollCommand(ctx, t, "the database answers", rig.EngineTime, func(ctx context.Context) error {
			out, err := cluster.Orch(ctx, "exec", "--api", node.APIAddr(), project+"-db.0", "pg_isready")
			if err == nil && out.Code != 0 {
				err = fmt.Errorf("pg_isready: %s%s", out.Stdout, out.Stderr)
			}
			return err
		})
		return types(0, "exec", project+"-db.0", "psql", "-U", "postgres", "-Atqc", statement).Stdout
	}

	startAndQuery("create table orders as select generate_series(1, 1000) n")
	printed := types(0, "compose", "-f", file, "down", "-v").Stderr
	restore := regexp.MustCompile(`volume restore .*`).FindString(printed)
	if restore == "" {
		t.Fatalf("got\n%swant a command that restores the volume", printed)
	}
	rig.AwaitNoVolume(ctx, t, cluster.Engine(), project+"_data")
	must(t, cluster.PowerCut(ctx))
	rig.BringBack(ctx, t, cluster, node)

	rig.Says(t, "the deleted volumes", types(0, "volume", "ls", "--deleted").Stdout, project+"_data@")
	types(0, strings.Fields(restore)...)
	if got, want := startAndQuery("select count(*), sum(n) from orders"), "1000|500500\n"; got != want {
		t.Errorf("the count and the sum of the orders: got %q, want %q", got, want)
	}
	types(0, "compose", "-f", file, "down", "-v")
	rig.AwaitNoVolume(ctx, t, cluster.Engine(), project+"_data")
}
