package scenarios_test

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// TestDockerExportAndTakeBack exports a PostgreSQL under load through another node, and drops a table twice. The table comes back from
// the archive, and from a snapshot.
func TestDockerExportAndTakeBack(t *testing.T) {
	parallel(t)
	volumetest.Postgres.Need(t)
	ctx := deadline(t, 6*patience)
	network := newNetwork(t)
	a, b := network.machine("a", "203.0.113.7/24"), network.machine("b", "203.0.113.8/24")
	a.loadImage(ctx, volumetest.Postgres.Image)
	b.loadImage(ctx, volumetest.Postgres.Image)
	a.agent(ctx, "orch start")
	b.agent(ctx, "orch join 203.0.113.7 --token-file -", a.types(ctx, "orch token").stdout)

	command := volumetest.Postgres.Command
	a.must(`orch volume create pgdata --node a && orch run --name pg --pull never -e SCALE=1 -e REST=0.1 -v pgdata:/data `+
		volumetest.Postgres.Image+" "+strings.Join(command[:len(command)-1], " ")+` "$(cat)"`, command[len(command)-1])
	a.shows(ctx, "orch logs --raw -n all pg.0 | grep -x 30", `30`)

	const psql = "orch exec pg.0 psql -h /tmp -U postgres -Atc "
	b.must(psql + "'create table orders as select generate_series(1, 1000) n; alter table orders add primary key (n)'")
	takeBack := func(line string) {
		t.Helper()
		b.must(psql + "'drop table orders'")
		b.must(line)
		b.shows(ctx, psql+"'select count(*) from orders'", `^1000\n$`)
		b.must("orch exec pg.0 pg_amcheck -h /tmp -U postgres --heapallindexed --install-missing postgres")

		// pgbench changes both tables in each transaction, and the program numbers its rows.
		b.shows(ctx, psql+"'select (select sum(abalance) from pgbench_accounts) = (select sum(bbalance) from pgbench_branches)'", `^t\n$`)
		b.shows(ctx, psql+"'select count(*) = max(n) from rows'", `^t\n$`)
	}

	b.must("cd /var/lib && " + recipe(t, "backup.md", "Export and import a volume", 1))
	takeBack("cd /var/lib && " + recipe(t, "backup.md", "Export and import a volume", 2))

	b.must("orch update pg --copies 1 --copy-every 10s")
	b.shows(ctx, "orch volume history pgdata -q", `Z`)
	snapshot := strings.Fields(b.types(ctx, "orch volume history pgdata -q").stdout)[0]
	takeBack("orch volume restore pgdata --as pgdata --yes --at " + snapshot)
}

// loadImage copies an image from this host's engine.
func (m *machine) loadImage(ctx context.Context, name string) {
	m.t.Helper()
	image, err := dockertest.Client(m.t).ImageSave(ctx, []string{name})
	must(m.t, err)
	defer image.Close()

	load := m.shell(ctx, "docker load")
	load.Stdin = image
	must(m.t, load.Run())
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
			m := newNetwork(b).machine("a", "203.0.113.7/24")
			m.agent(b.Context(), "orch start")
			m.must(tarImage + ` && orch volume create data && cd "$(docker volume inspect -f '{{.Mountpoint}}' data)" && ` + fill)

			const docker = "docker run --rm -i --pull never --network none --log-driver none -v "
			syncDisk := "sync -f " + strings.TrimSpace(m.types(b.Context(), "docker info -f '{{.DockerRootDir}}'").stdout)
			took := map[string][]time.Duration{}
			measure := func(what, line string) {
				m.must(syncDisk)
				start := time.Now()
				m.must("cd /var/lib && " + line)
				took[what] = append(took[what], time.Since(start))
			}
			for i := 0; b.Loop(); i++ {
				n := strconv.Itoa(i)
				measure("tar -c", docker+"data:/data tar -cC /data . >tar.tar")
				measure("export", "orch volume export data >orch.tar")
				measure("tar -x", docker+"tar"+n+":/data tar -xC /data <tar.tar")
				m.must("docker volume rm tar" + n)
				measure("tar -x, sync", docker+"tar"+n+":/data tar -xC /data <tar.tar && "+syncDisk)
				measure("import", "orch volume import orch"+n+" <orch.tar")
				m.must("docker volume rm tar" + n + " && orch volume rm --purge orch" + n + " && rm /var/lib/*.tar")
			}

			ratio := func(ours, theirs string) float64 {
				return median(took[ours]).Seconds() / median(took[theirs]).Seconds()
			}
			b.ReportMetric(ratio("export", "tar -c"), "export/tar")
			b.ReportMetric(ratio("import", "tar -x"), "import/tar")
			b.ReportMetric(ratio("import", "tar -x, sync"), "import/tar+sync")
			b.Logf("times: %v", took)
		})
	}
}
