package systemd_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// TestVolumeRecipesAndBackups follows the manual's page on volumes with a PostgreSQL on three servers, and then backs up their cluster.
func TestVolumeRecipesAndBackups(t *testing.T) {
	rig.ParallelLong(t)
	volumetest.Postgres.Need(t)
	f := bootFleet(t, systemdtest.New(t))
	f.laptop.Must(t, "orch install --env ORCH_API=0.0.0.0:7070 --env ORCH_ALLOW=host-mounts "+allServers)
	t.Run("volumes", func(t *testing.T) {
		steps := inTurn{t}
		steps.run("the database starts", f.startOrders)
		steps.run("it moves", f.moveOrders)
		steps.run("it gets copies", f.copyOrders)
		steps.run("a damaged copy is repaired", f.repairCopy)
		steps.run("a dropped table comes back", f.restoreOrders)
		steps.run("a directory is moved by hand", f.moveByHand)
	})
	t.Run("commands act on the named cluster", f.actOnNamedCluster)
	t.Run("a node that is cut off keeps a newer backup", f.backUpCutOff)
}

// postgresStart starts PostgreSQL with the data directory and the password of the official image. A recovery after a crash lasts
// until the test makes the file /tmp/recovered.
const postgresStart = `export PGDATA=/var/lib/postgresql/data
as="setpriv --reuid postgres --regid postgres --init-groups"
mkdir -p /var/run/postgresql
chown postgres $PGDATA /var/run/postgresql
if [ ! -f $PGDATA/PG_VERSION ]; then
	echo "$POSTGRES_PASSWORD" >/tmp/password
	$as initdb --no-sync -A trust --pwfile /tmp/password
	echo 'host all all all scram-sha-256' >>$PGDATA/pg_hba.conf
fi
while [ -f $PGDATA/postmaster.pid ] && [ ! -f /tmp/recovered ]; do sleep 0.2; done
exec $as postgres -c 'listen_addresses=*'`

// inPostgres returns a line that runs a statement in the database pg.
func inPostgres(statement string) string {
	return `orch exec pg.0 psql -U postgres -Atqc "` + statement + `"`
}

// wantOrders waits until the database answers, and checks that it has all rows.
func (f *fleet) wantOrders(t *testing.T) {
	t.Helper()
	f.first.Await(t, inPostgres("select 1"), "1")
	if got, want := f.first.Must(t, inPostgres("select count(*), sum(n) from orders")), "1000|500500"; got != want {
		t.Fatalf("the count and the sum of the orders: got %s, want %s", got, want)
	}
}

// beginRecipe runs commands in the background on m, with their output in the file recipe.log. The function that it returns waits for
// their end, and wants the exit code 0.
func beginRecipe(t *testing.T, m *systemdtest.Machine, commands string) (wait func()) {
	t.Helper()
	m.Write(t, "/root/recipe.log", "")
	cmd := m.Command(t.Context(), "exec >recipe.log 2>&1\n"+commands)
	must(t, cmd.Start())
	return func() {
		t.Helper()
		if err := cmd.Wait(); err != nil {
			t.Fatalf("%s: %v\n%s", commands, err, m.Must(t, "cat recipe.log"))
		}
	}
}

// havePostgres gives the machines an image postgres:17 that starts as the official one does.
func havePostgres(t *testing.T, machines ...*systemdtest.Machine) {
	t.Helper()
	const readPassword = `[ -z "$POSTGRES_PASSWORD_FILE" ] || read -r POSTGRES_PASSWORD <"$POSTGRES_PASSWORD_FILE"` + "\n"
	for _, m := range machines {
		image, err := dockertest.Client(t).ImageSave(t.Context(), []string{volumetest.Postgres.Image})
		must(t, err)
		load := m.Command(t.Context(), "docker load")
		load.Stdin = image
		must(t, load.Run())
		must(t, image.Close())
		m.Write(t, "/root/start", readPassword+postgresStart)
		m.Must(t, `docker create --name base --stop-signal TERM --entrypoint sh postgres:17 -c "$(cat start)" &&
			docker commit base postgres:17 && docker rm -v base`)
	}
}

func (f *fleet) startOrders(t *testing.T) {
	havePostgres(t, f.servers...)
	f.first.Must(t, "orch volume create pgdata --node first")
	f.first.Must(t, rig.Recipe(t, "volumes.md", "Volumes", 1))
	f.first.Await(t, inPostgres("select 1"), "1")
	f.first.Must(t, inPostgres("create table orders as select generate_series(1, 999) n"))
}

// moveOrders adds the last row in a session that delays the end of the database, after the first transfer of its volume.
func (f *fleet) moveOrders(t *testing.T) {
	f.first.Must(t, `docker exec -d $(docker ps -qf volume=pgdata) psql -U postgres \
		-c '\! while pg_isready; do sleep 0.1; done' -c 'insert into orders values (1000)'`)
	f.first.Await(t, inPostgres("select count(*) from pg_stat_activity where application_name = 'psql'"), "2")
	f.first.Must(t, "set -e\n"+rig.Recipe(t, "volumes.md", "Move a service with its data", 1))
	exitsWith(t, f.first, "orch ps pg --format '{{.NodeName}}'", 0, "second")
	f.wantOrders(t)
	f.first.Must(t, "orch node resume first")
}

func (f *fleet) copyOrders(t *testing.T) {
	f.first.Must(t, "set -e\n"+rig.Recipe(t, "volumes.md", "Replicate a volume", 1))
	f.first.Await(t, "orch volume ls", `(?s)copy, \w+ old.*copy, \w+ old`)
}

func (f *fleet) repairCopy(t *testing.T) {
	const findFile = "grep -rl '^# PostgreSQL User Name Maps' /var/lib/docker/volumes/pgdata" // a copy has its own names for files
	f.third.Must(t, "file=$("+findFile+") && cp -p $file whole && printf rot 1<>$file && touch -r whole $file")
	exitsWith(t, f.first, rig.Recipe(t, "volumes.md", "Checksums", 1), 0, "pg_ident.conf", "repaired")
	f.third.Must(t, "cmp whole $("+findFile+")")
}

// restoreOrders first makes the database part of a project, on an internal network that a new job does not share.
func (f *fleet) restoreOrders(t *testing.T) {
	f.first.Must(t, "orch update pg --project shop --network shop_back -l orch.internal-networks=shop_back")
	exitsWith(t, f.first, "orch network ls -o json", 0, `"isolated":true`)

	before := f.first.Must(t, "date -u +%FT%T.%NZ")
	f.first.Must(t, inPostgres("drop table orders"))
	wait := beginRecipe(t, f.first, strings.Replace(rig.Recipe(t, "recovery.md", "Restore a snapshot", 1), "03:00", before, 1))
	f.first.Await(t, "cat recipe.log", "no response")
	f.first.Must(t, "orch exec pg-old.0 sh -c ': >/tmp/recovered'")
	wait()
	f.wantOrders(t)
	f.first.Await(t, "orch volume ls | grep -c pgdata-old || true", `^0\n$`)
}

// moveByHand moves a service that writes its last file while it stops, which takes long. The first copy fails.
func (f *fleet) moveByHand(t *testing.T) {
	f.first.Must(t, `mkdir -p /srv/files && orch node cordon second third &&
		orch run --name files --stop-timeout 300 -v /srv/files:/files --entrypoint sh postgres:17 -c '
			trap ": >/files/stopping; until [ -f /files/go ]; do sleep 0.1; done; echo saved >/files/last; exit" TERM INT
			: >/files/started
			while :; do sleep 0.1; done' && orch node resume second third`)
	f.first.Await(t, "ls /srv/files", "started")
	commands := "export ORCH_API=ssh://root@first\n" + rig.Recipe(t, "volumes.md", "Move data by hand", 1)

	f.second.Write(t, "/srv/files", "in the way")
	wait := beginRecipe(t, f.laptop, "! {\n"+commands+"}")
	f.first.Await(t, "ls /srv/files", "stopping")
	f.first.Write(t, "/srv/files/go", "")
	wait()
	exitsWith(t, f.first, "orch jobs | grep files", 0, "stopped")

	f.second.Must(t, "rm /srv/files")
	f.laptop.Must(t, commands)
	exitsWith(t, f.first, "orch ps files --format '{{.NodeName}}'", 0, "second")
	exitsWith(t, f.first, `orch exec files.0 sh -c 'read last </files/last; echo $last'`, 0, "saved")
}
