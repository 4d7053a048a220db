package httpproxy

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// describeRouting lists the proxy's routes, backends and counters.
func describeRouting(p *Proxy) (lines []string) {
	for name, s := range p.routing.Load().sites.All() {
		for _, r := range s.routes {
			lines = append(lines, fmt.Sprint(name, r.Path, r.Job, r.Tasks, r.distrust, r.counter == p.counters[r.Job]))
		}
	}
	for key, b := range p.backends {
		lines = append(lines, fmt.Sprint(key, b.routes))
	}
	lines = slices.AppendSeq(lines, maps.Keys(p.counters))
	slices.Sort(lines)
	return lines
}

func TestChangesAddUpToTheWholeTable(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func() string { return string(rune('a' + random.IntN(4))) }
	cfg := Config{MaxConnections: 8, Log: testkit.Quiet()}
	patched := New(cfg)
	sites := map[string]Site{}

	for step := range 300 {
		s := Site{Name: pick()}
		for _, path := range []string{"", "/api"}[:random.IntN(3)] {
			r := to(path, pick(), pick())
			r.Job = pick()
			if random.IntN(4) == 0 {
				r.Guards.Login = &Login{Tasks: to("", pick()).Tasks, Headers: []string{pick()}, Prefix: "/login"}
			}
			s.Routes = append(s.Routes, r)
		}

		change := Table{Links: map[api.NodeID]int{"a": step / 20}, Gone: func(id api.NodeID) bool { return id == "b" }}
		if len(s.Routes) == 0 {
			change.Removed = []string{s.Name}
			delete(sites, s.Name)
		} else {
			change.Sites = []Site{s}
			sites[s.Name] = s
		}
		patched.Set(change)

		whole := New(cfg)
		whole.Set(Table{Sites: slices.Collect(maps.Values(sites)), Links: change.Links})
		if got, want := describeRouting(patched), describeRouting(whole); !slices.Equal(got, want) {
			t.Fatalf("step %d: got %q, want %q", step, got, want)
		}
	}
}
