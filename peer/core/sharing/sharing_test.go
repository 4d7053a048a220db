package sharing_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/sharing"
)

const pgData = "db:/var/lib/postgresql/data"

// job builds a job from its image, followed by variables (NAME=value) and mounts (source:target[:ro]), and from its command.
func job(description string, command ...string) api.Job {
	words := strings.Fields(description)
	spec := api.Job{Image: words[0], Command: command, Env: map[string]string{}}
	for _, word := range words[1:] {
		if name, value, isVariable := strings.Cut(word, "="); isVariable {
			spec.Env[name] = value
			continue
		}

		parts := strings.Split(word, ":")
		mount := api.Volume{Type: "volume", Source: parts[0], Target: parts[1], ReadOnly: len(parts) > 2}
		if strings.HasPrefix(mount.Source, "/") {
			mount.Type = "bind"
		}
		spec.Volumes = append(spec.Volumes, mount)
	}
	return spec
}

func asBatch(spec api.Job) api.Job {
	spec.Type = api.BatchJob
	return spec
}

func TestClassify(t *testing.T) {
	scratch := job("web v:/d")
	scratch.Scratch = []string{"/d"}
	bound := api.Job{Image: "web", Volumes: []api.Volume{api.NamedVolume("v", "/srv/a")}}
	bound.Volumes[0].Target = "/d"
	sameProgram := func(data, database string) sharing.Overlap {
		return sharing.Overlap{Data: data, SameSource: true, SameImage: true, SameProgram: true, Database: database}
	}
	sameImage := sharing.Overlap{Data: "v", SameSource: true, SameImage: true}

	for name, tt := range map[string]struct {
		a, b api.Job
		want sharing.Overlap
	}{
		"other volume":     {a: job("web v:/d"), b: job("web w:/d")},
		"read-only":        {a: job("web v:/d"), b: job("web v:/d:ro")},
		"scratch":          {a: job("web v:/d"), b: scratch},
		"socket":           {a: job("web /run/a.sock:/a"), b: job("web /run/a.sock:/a")},
		"nested directory": {job("web /srv/a:/d"), job("tar /srv:/d"), sharing.Overlap{Data: "/srv/a"}},
		"other image":      {job("web v:/d"), job("tar v:/d"), sharing.Overlap{Data: "v", SameSource: true}},
		"other command":    {job("web v:/d"), job("web v:/d", "work"), sameImage},
		"other target":     {job("web v:/d"), job("web v:/e"), sameImage},
		"logs":             {job("web v:/var/log/web"), job("web v:/var/log/web"), sameImage},
		"other tag":        {job("web:1 v:/d"), job("web:2 v:/d"), sameProgram("v", "")},
		"bound volume":     {bound, job("web /srv/a:/d"), sameProgram("/srv/a", "")},
		"database":         {job("postgres:16 " + pgData), job("postgres:17 " + pgData), sameProgram("db", "db")},
		"two data directories": {
			job("postgres PGDATA=/v/a db:/v"), job("postgres PGDATA=/v/b db:/v"), sameProgram("db", ""),
		},
		"one data directory at two paths": {
			job("postgres PGDATA=/v/a /srv:/v"), job("postgis /srv/a:/var/lib/postgresql/data"),
			sharing.Overlap{Data: "/srv", Database: "/srv"},
		},
	} {
		if got := sharing.Classify(tt.a, tt.b); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestDatabaseOfReplicas(t *testing.T) {
	const postgres = "postgres:17 " + pgData
	for _, tt := range []struct {
		spec api.Job
		want string
	}{
		{job(postgres), "db"},
		{job(postgres, "-c", "fsync=off"), "db"},
		{job(postgres, "postgres", "-c", "fsync=off"), "db"},
		{job(postgres, "sh", "-c", "chown postgres /x; exec gosu postgres postgres -D \"$PGDATA\""), "db"},
		{job(postgres, "/init.sh"), "db"},
		{job(postgres, "sh", "-c", "TZ=UTC postgres"), "db"},
		{job(postgres, "sh", "-c", "pg_ctl -w start && sleep infinity"), "db"},
		{asBatch(job(postgres)), "db"},
		{job("example.com:5000/library/postgres@sha256:00 " + pgData), "db"},
		{job("postgres:18 db:/var/lib/postgresql"), "db"},
		{job("postgres PGDATA=/pg/data backups:/b db:/pg"), "db"},
		{job("postgres /srv/pg:/var/lib/postgresql/data"), "/srv/pg"},
		{job("shop-db POSTGRES_PASSWORD=x " + pgData), "db"},
		{job("bitnami/postgresql db:/bitnami/postgresql"), "db"},
		{job("mysql:8 db:/var/lib/mysql"), "db"},
		{job("mariadb db:/d", "mariadbd", "--datadir=/d/x"), "db"},
		{job("mongo db:/data/db", "mongod", "--replSet", "rs"), "db"},

		{job(postgres, "pg_dump", "postgres"), ""},
		{job(postgres, "psql", "-U", "postgres"), ""},
		{job(postgres, "pgbouncer", "/etc/pgbouncer.ini"), ""},
		{job(postgres, "gosu", "postgres", "/usr/bin/pg_dump", "postgres"), ""},
		{job(postgres, "sh", "-c", "while sleep 1; do pg_dump -Fc postgres > /b/x; done"), ""},
		{job(postgres, "docker-entrypoint.sh", "sleep", "9"), ""},
		{job(postgres, "/scripts/backup.sh"), ""},
		{job(postgres, "sh", "-c", "while true; do PGHOST=postgres PGUSER=postgres pg_dump app; sleep 1d; done"), ""},
		{job(postgres, "sh", "-c", "until nc -z postgres 5432; do sleep 1; done; mkdir -p /b/postgres; rsync -a . /b/postgres"), ""},
		{job(postgres, "pg_ctl", "status"), ""},
		{job(postgres, "postgres", "--version"), ""},
		{job(postgres, "--help"), ""},
		{asBatch(job(postgres, "/migrate.sh")), ""},
		{job(postgres, "sh", "-c", "PGDATA=/var/lib/postgresql/data/$HOSTNAME exec postgres"), ""},
		{job(postgres, "sh", "-c", "exec postgres -D $PGDATA/$HOSTNAME"), ""},
		{job(postgres + " PGDATA=/tmp/pg"), ""},
		{job(postgres + ":ro"), ""},
		{job("postgres:17 db:/var/lib/postgresql"), ""},
		{job("postgres run:/var/run/postgresql init:/docker-entrypoint-initdb.d backups:/backups"), ""},
		{job("postgres db-{{.Task.Slot}}:/var/lib/postgresql/data backups:/backups"), ""},
		{job("postgres PGDATA=/own db-{{.Task.Slot}}:/own " + pgData), ""},
		{job("mysql db:/var/lib/mysql", "mysqldump", "mysqld"), ""},
		{job("mongo db:/data/db", "mongos"), ""},
		{job("postgres-exporter " + pgData), ""},
		{job("wordpress MYSQL_ROOT_PASSWORD=x uploads:/var/www/html"), ""},
	} {
		got := sharing.Classify(sharing.Task(&tt.spec, 0), sharing.Task(&tt.spec, 1)).Database
		if got != tt.want {
			t.Errorf("%s %q with %v and %v: got %q, want %q", tt.spec.Image, tt.spec.Command, tt.spec.Env, tt.spec.Volumes, got, tt.want)
		}
	}
}
