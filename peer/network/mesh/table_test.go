package mesh

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

func TestChangesAddUpToTheWholeTable(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func() string { return string(rune('a' + random.IntN(4))) }
	describe := func(t *table) string {
		return fmt.Sprint(maps.Collect(t.names.All()), maps.Collect(t.shared.All()), maps.Collect(t.hosts.names.All()),
			maps.Collect(t.ingress.All()), slices.Collect(t.jobs.Keys()))
	}

	patched := &table{}
	services := map[string]*api.NamedService{}
	for step := range 300 {
		job := pick()
		services[job] = &api.NamedService{
			Job: job, Name: pick(), Aliases: []string{pick(), pick()}, CreatedAt: time.Unix(random.Int64N(3), 0),
			Hostname: strings.Repeat("www.test", random.IntN(2)), Ingress: make([]api.Port, random.IntN(2)),
		}
		if random.IntN(4) == 0 {
			services[job] = nil
		}

		patched = patched.with(map[string]*api.NamedService{job: services[job]}, nil, time.Time{})
		whole := new(table).with(services, nil, time.Time{})
		if got, want := describe(patched), describe(whole); got != want {
			t.Fatalf("step %d: got %s, want %s", step, got, want)
		}
	}
}
