package world_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestAwaitedAnonymous(t *testing.T) {
	const pgData = "/var/lib/postgresql/data"
	for name, tt := range map[string]struct {
		image, named, pgData string
		command, scratch     []string
		anonymous            []string
		nodeUp, givenUp      bool
		want                 string
	}{
		"postgres":                   {image: "postgres:17", anonymous: []string{pgData}, want: pgData},
		"its node is up":             {image: "postgres:17", anonymous: []string{pgData}, nodeUp: true},
		"its transfer has failed":    {image: "postgres:17", anonymous: []string{pgData}, nodeUp: true, givenUp: true, want: pgData},
		"postgres 18":                {image: "postgres:18", anonymous: []string{"/var/lib/postgresql"}, want: "/var/lib/postgresql"},
		"a named volume further up":  {image: "postgres:17", named: "/var/lib/postgresql", anonymous: []string{pgData}, want: pgData},
		"PGDATA below the VOLUME":    {image: "postgres:17", pgData: pgData + "/17", anonymous: []string{pgData}, want: pgData},
		"PGDATA in a named volume":   {image: "postgres:17", pgData: "/pg/17", named: "/pg", anonymous: []string{pgData}},
		"scratch":                    {image: "postgres:17", named: "/var/lib", scratch: []string{"/var/lib"}, anonymous: []string{pgData}},
		"a client":                   {image: "postgres:17", command: []string{"psql"}, anonymous: []string{pgData}},
		"mariadb":                    {image: "mariadb", anonymous: []string{"/var/lib/mysql"}, want: "/var/lib/mysql"},
		"mongo":                      {image: "mongo", anonymous: []string{"/data/configdb", "/data/db"}, want: "/data/db"},
		"mongo with a named volume":  {image: "mongo", named: "/data/db", anonymous: []string{"/data/configdb"}},
		"a server that is not known": {image: "redis", anonymous: []string{"/data"}},
	} {
		job := nodetest.Job("db", 2) // a single task would wait for any data
		job.Spec.Image = tt.image
		job.Spec.Command = tt.command
		job.Spec.Scratch = tt.scratch
		job.Spec.Env = map[string]string{"PGDATA": tt.pgData}
		if tt.named != "" {
			job.Spec.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: tt.named}}
		}

		set := &record.AnonymousSet{Node: "a", Incarnation: job.Incarnation(), GivenUp: tt.givenUp}
		for _, path := range tt.anonymous {
			set.Volumes = append(set.Volumes, record.AnonymousVolume{Path: path, Name: "volume", DeclaredByImage: true})
		}
		w := &world.World{
			Nodes:           map[api.NodeID]*world.Node{"a": {ID: "a", Member: true, Alive: tt.nodeUp, State: world.StateReady}},
			AssignmentOf:    func(record.SlotKey) *record.Assignment { return nil },
			AnonymousRecord: func(record.PinKey) *record.AnonymousSet { return set },
		}

		var got string
		if database := w.AwaitedAnonymous(job, job.Slot(0)); database != nil {
			got = database.Volumes[0].Path
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
