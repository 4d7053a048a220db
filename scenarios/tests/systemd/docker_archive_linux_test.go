package systemd_test

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerExportAndTakeBack exports a PostgreSQL under load through another node, and drops a table twice. The table comes back from
// the archive, and from a snapshot.
func TestDockerExportAndTakeBack(t *testing.T) {
	rig.Parallel(t)
	volumetest.Postgres.Need(t)
	ctx := rig.Deadline(t, 6*rig.Patience)
	network := rig.NewNetwork(t)
	a, b := network.Machine("a", "203.0.113.7/24"), network.Machine("b", "203.0.113.8/24")
	loadImage(a, ctx, volumetest.Postgres.Image)
	loadImage(b, ctx, volumetest.Postgres.Image)
	a.Agent(ctx, "orch start")
	b.Agent(ctx, "orch join 203.0.113.7 --token-file -", a.Types(ctx, "orch token").Stdout)

	command := volumetest.Postgres.Command
	a.Must(`orch volume create pgdata --node a && orch run --name pg --pull never -e SCALE=1 -e REST=0.1 -v pgdata:/data `+
		volumetest.Postgres.Image+" "+strings.Join(command[:len(command)-1], " ")+` "$(cat)"`, command[len(command)-1])
	a.Shows(ctx, "orch logs --raw -n all pg.0 | grep -x 30", `30`)

	const psql = "orch exec pg.0 psql -h /tmp -U postgres -Atc "
	b.Must(psql + "'create table orders as select generate_series(1, 1000) n; alter table orders add primary key (n)'")
	takeBack := func(line string) {
		t.Helper()
		b.Must(psql + "'drop table orders'")
		b.Must(line)
		b.Shows(ctx, psql+"'select count(*) from orders'", `^1000\n$`)
		b.Must("orch exec pg.0 pg_amcheck -h /tmp -U postgres --heapallindexed --install-missing postgres")

		// pgbench changes both tables in each transaction, and the program numbers its rows.
		b.Shows(ctx, psql+"'select (select sum(abalance) from pgbench_accounts) = (select sum(bbalance) from pgbench_branches)'", `^t\n$`)
		b.Shows(ctx, psql+"'select count(*) = max(n) from rows'", `^t\n$`)
	}

	b.Must("cd /var/lib && " + rig.Recipe(t, "backup.md", "Export a volume", 1))
	takeBack("cd /var/lib && " + rig.Recipe(t, "recovery.md", "Import an archive", 1))

	b.Must("orch update pg --copies 1 --copy-every 10s")
	b.Shows(ctx, "orch volume history pgdata -q", `Z`)
	snapshot := strings.Fields(b.Types(ctx, "orch volume history pgdata -q").Stdout)[0]
	takeBack("orch volume restore pgdata --as pgdata --yes --at " + snapshot)
}

// loadImage copies an image from this host's engine.
func loadImage(m *rig.Machine, ctx context.Context, name string) {
	m.T.Helper()
	image, err := dockertest.Client(m.T).ImageSave(ctx, []string{name})
	must(m.T, err)
	defer image.Close()

	load := m.Shell(ctx, "docker load")
	load.Stdin = image
	must(m.T, load.Run())
}

// tarImage is a line that makes the image tar of the machine's own tar.
const tarImage = `tar=$(command -v tar) && tar -ch $tar $(ldd $tar | grep -o '/[^ ]*') | docker import -c "ENTRYPOINT [\"$tar\"]" - tar`

// BenchmarkArchive exports and imports a volume that is not in use, and does the same with tar through docker run. It reports how many
// times as long orch takes. An import is on the disk when it ends, so tar is also measured together with sync.
func BenchmarkArchive(b *testing.B) {
	for name, fill := range map[string]string{
		"large": "for i in 1 2 3 4; do head -c 256M /dev/urandom >$i; done",
		"small": "for i in $(seq 100); do mkdir $i && head -c 1000000 /dev/urandom | split -b 2000 - $i/; done",
	} {
		b.Run(name, func(b *testing.B) {
			m := rig.NewNetwork(b).Machine("a", "203.0.113.7/24")
			m.Agent(b.Context(), "orch start")
			m.Must(tarImage + ` && orch volume create data && cd "$(docker volume inspect -f '{{.Mountpoint}}' data)" && ` + fill)

			const docker = "docker run --rm -i --pull never --network none --log-driver none -v "
			syncDisk := "sync -f " + strings.TrimSpace(m.Types(b.Context(), "docker info -f '{{.DockerRootDir}}'").Stdout)
			took := map[string][]time.Duration{}
			measure := func(what, line string) {
				m.Must(syncDisk)
				start := time.Now()
				m.Must("cd /var/lib && " + line)
				took[what] = append(took[what], time.Since(start))
			}
			for i := 0; b.Loop(); i++ {
				n := strconv.Itoa(i)
				measure("tar -c", docker+"data:/data tar -cC /data . >tar.tar")
				measure("export", "orch volume export data >orch.tar")
				measure("tar -x", docker+"tar"+n+":/data tar -xC /data <tar.tar")
				m.Must("docker volume rm tar" + n)
				measure("tar -x, sync", docker+"tar"+n+":/data tar -xC /data <tar.tar && "+syncDisk)
				measure("import", "orch volume import orch"+n+" <orch.tar")
				m.Must("docker volume rm tar" + n + " && orch volume rm --purge orch" + n + " && rm /var/lib/*.tar")
			}

			ratio := func(ours, theirs string) float64 {
				return rig.Median(took[ours]).Seconds() / rig.Median(took[theirs]).Seconds()
			}
			b.ReportMetric(ratio("export", "tar -c"), "export/tar")
			b.ReportMetric(ratio("import", "tar -x"), "import/tar")
			b.ReportMetric(ratio("import", "tar -x, sync"), "import/tar+sync")
			b.Logf("times: %v", took)
		})
	}
}
