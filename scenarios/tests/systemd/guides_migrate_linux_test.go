package systemd_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// The two examples of from-compose.md.
const (
	fromCompose = "Move a project from Compose"
	fromSwarm   = "Move a stack from Swarm"
)

// nodeAndRows prints the node of the guide's database, and the number of its rows.
const nodeAndRows = "orch ps notes-db --format '{{.NodeName}}'; orch exec notes-db psql -U postgres -Atc 'select count(*) from notes'"

// openMigrationGuide boots servers with the images of from-compose.md, and saves its Compose file
// on the laptop. The guide then lacks the skipped example.
func openMigrationGuide(t *testing.T, skipped string) (*fleet, *guide) {
	t.Helper()
	volumetest.Postgres.Need(t)
	f := bootFleet(t, systemdtest.New(t))
	havePostgres(t, f.servers...)
	f.onAll(t, imageOfTiny("nginx:1.27", "site 80"))

	g := openGuide(t, "from-compose.md", f.laptop, "/root/checkout", "&& docker compose", "&& docker-compose")
	g.followNext()
	g.blocks = slices.DeleteFunc(g.blocks, func(b rig.Block) bool { return b.Heading == skipped })
	return f, g
}

// TestGuideFromCompose moves a project that Compose runs on a server.
func TestGuideFromCompose(t *testing.T) {
	rig.ParallelLong(t)
	f, g := openMigrationGuide(t, fromSwarm)

	// On the server, the project has the name of its directory.
	const psql = "cd /srv/notes && docker-compose exec -T db psql -h 127.0.0.1 -U postgres -Atc "
	f.first.Write(t, "/srv/notes/compose.yaml", f.laptop.Must(t, "grep -v ^name: checkout/compose.yaml"))
	f.first.Must(t, "cd /srv/notes && docker-compose up -d")
	f.first.Await(t, psql+"'select 1'", "1")
	f.first.Must(t, psql+"'create table notes as select generate_series(1, 3)'")

	g.follow(fromCompose)

	f.laptop.Await(t, nodeAndRows, `^second\n3\n$`)
	f.laptop.Await(t, "curl -sm 5 http://third:8080/", "notes-web")
}

// TestGuideFromSwarm moves a stack whose database has run on first, and now runs on second.
func TestGuideFromSwarm(t *testing.T) {
	rig.ParallelLong(t)
	f, g := openMigrationGuide(t, fromCompose)

	// The stack uses the host's network, because some kernels lack what an overlay network needs.
	f.first.Must(t, "docker swarm init --advertise-addr "+f.first.Addr)
	token := f.first.Must(t, "docker swarm join-token --quiet worker")
	f.second.Must(t, "docker swarm join --token "+token+" "+f.first.Addr)
	f.first.Write(t, "/root/stack.yml", `version: "3.8"
services:
  db:
    image: ${IMAGE}
    environment: {POSTGRES_PASSWORD: secret}
    volumes: ["data:/var/lib/postgresql/data"]
    networks: [host]
    deploy: {placement: {constraints: ["node.hostname==${NODE}"]}}
networks: {host: {external: true}}
volumes: {data: {}}
`)

	// Swarm pulls a task's image unless it is given by its ID.
	const psql = "docker exec $(docker ps -qf volume=notes_data) psql -h 127.0.0.1 -U postgres -Atc "
	runOn := func(m *systemdtest.Machine, rows string) {
		image := m.Must(t, "docker inspect --format '{{.Id}}' postgres:17")
		f.first.Must(t, "IMAGE="+image+" NODE="+m.Name+" docker stack deploy --resolve-image never -c stack.yml notes")
		m.Await(t, psql+"'select 1'", `^1\n$`)
		m.Must(t, psql+"'create table notes as select generate_series(1, "+rows+")'")
	}
	runOn(f.first, "1")
	runOn(f.second, "3")

	// The test waits where the guide tells the reader to.
	g.followUntil("orch deploy --dry-run")
	f.first.Await(t, "docker ps -qf volume=notes_data", `^$`)
	f.second.Await(t, "docker ps -qf volume=notes_data", `^$`)
	g.followUntil("orch status --dismiss")
	f.laptop.Await(t, "orch status || true", "--dismiss notes_data")
	g.follow(fromSwarm)

	f.laptop.Await(t, nodeAndRows, `^second\n3\n$`)
	f.first.Must(t, "test -f /var/lib/docker/volumes/notes_data/_data/PG_VERSION")
}
