package mesh_test

import (
	"net/netip"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/network/mesh"
)

// A port stays open for a moment after its last ready task.
func TestGap(t *testing.T) {
	start := time.Unix(1000, 0)
	for _, udp := range []bool{false, true} {
		got := mesh.Bridge(udp, start, start, start.Add(9*time.Second), start.Add(10*time.Second))
		if want := [][]int{{80, 443}, {80, 443}, {80, 443}, {443}}; !reflect.DeepEqual(got, want) {
			t.Errorf("the ports are %v, want %v (UDP: %t)", got, want, udp)
		}
	}
}

// An agent has to go on when it proxies as many connections as it can.
func TestMostConnections(t *testing.T) {
	for files, want := range map[uint64]int{4096: 512, 20000: 2500, 1 << 20: 16384, 1 << 63: 16384} {
		if got := mesh.ConnectionsWith(files); got != want {
			t.Errorf("with %d files: %d connections, want %d", files, got, want)
		}
	}
}

func TestNames(t *testing.T) {
	services := []api.NamedService{
		{Job: "shop-db", Project: "shop", Name: "db"},
		{Job: "blog-db", Project: "blog", Name: "db", Aliases: []string{"Store.local", "web-2"}},
		{Job: "web", Project: "shop", Name: "web"},
		{Job: "cache", Name: "cache"},
		{Job: "blog-web-2", Project: "blog", Name: "web-2"},
		{Job: "a-b", Project: "a", Name: "b"},
		{Job: "a-b-c", Project: "a-b", Name: "c"},
		{Job: "a-x-b-c", Project: "a", Name: "b-c"},
	}
	for _, c := range []struct{ project, name, want string }{
		{"shop", "db", "shop-db"},
		{"blog", "db", "blog-db"},
		{"", "db", ""},
		{"shop", "DB", "shop-db"},
		{"blog", "store.LOCAL", "blog-db"},
		{"shop", "store.local", ""},
		{"blog", "web-2", "blog-web-2"},
		{"Shop", "db", "shop-db"},
		{"blog", "db.shop", "shop-db"},
		{"", "db.shop", "shop-db"},
		{"blog", "shop-db", "shop-db"},
		{"blog", "shop-db.shop", "shop-db"},
		{"blog", "shop_db", "shop-db"},
		{"blog", "shop-db-1", "shop-db"},
		{"blog", "shop_db_1", "shop-db"},
		{"shop", "shop_db_12", "shop-db"},
		{"blog", "shop-db1", ""},
		{"blog", "web", ""},
		{"blog", "web.shop", "web"},
		{"blog", "shop-web", "web"},
		{"blog", "shop-web-1", "web"},
		{"blog", "blog-web-2", "blog-web-2"},
		{"", "cache", "cache"},
		{"default", "cache", "cache"},
		{"shop", "cache", ""},
		{"shop", "cache.default", "cache"},
		{"shop", "default-cache", "cache"},
		{"shop", "a-b-c", "a-b-c"}, // the job of that name, and not b-c of the project a
		{"a", "b-c", "a-x-b-c"},
		{"shop", "db.example.com", ""},
		{"shop", "tasks.db", "shop-db"},
		{"blog", "tasks.shop_db", "shop-db"},
		{"shop", "tasks.example.com", ""},
		{"shop", "", ""},
		{"shop", "-1", ""},
		{"shop", ".", ""},
	} {
		if got := mesh.Find(services, mesh.Task{Project: c.project}, c.name); got != c.want {
			t.Errorf("a task of the project %q that asks for %q gets %q, want %q", c.project, c.name, got, c.want)
		}
	}
}

// Tasks on a network find services of other projects there.
func TestNamesOnNetworks(t *testing.T) {
	service := func(job, project, name string, age int, networks ...string) api.NamedService {
		return api.NamedService{
			Job: job, Project: project, Name: name, Networks: networks, Aliases: []string{name + "-alias", "Www.Example.org"},
			CreatedAt: time.Unix(1000-int64(age), 0),
		}
	}
	services := []api.NamedService{
		service("wiki-app", "wiki", "app", 1, "proxy", "wiki_default"),
		service("blog-app", "blog", "app", 3, "other", "proxy"),
		service("a-app", "a", "app", 2, "proxy"),
		service("edge-own", "edge", "own", 1, "edge_default"),
		service("wiki-own", "wiki", "own", 9, "proxy"),
		service("old-app", "old", "app", 9), // it is stopped
		service("a-b", "a", "b", 1, "a_default"),
		service("c-a-b", "c", "a-b", 1, "proxy"),
	}
	for _, c := range []struct{ project, network, name, want string }{
		{"edge", "proxy", "app", "blog-app"},
		{"edge", "proxy", "APP-alias", "blog-app"},
		{"edge", "proxy", "own", "edge-own"},
		{"wiki", "proxy", "app", "wiki-app"},
		{"edge", "wiki_default", "app", "wiki-app"},
		{"edge", "wiki_default", "www.example.org", "edge-own"},
		{"x", "wiki_default", "www.example.org", "wiki-app"},
		{"x", "x_default", "www.example.org", ""},
		{"x", "x_default", "app", ""},
		{"x", "x_default", "a-b", "a-b"},
		{"x", "proxy", "a-b", "c-a-b"},
		{"x", "proxy", "app.wiki", "wiki-app"},
	} {
		if got := mesh.Find(services, mesh.Task{Project: c.project, Networks: []string{"none", c.network}}, c.name); got != c.want {
			t.Errorf("a task of the project %s on the network %s that asks for %s gets %q, want %q",
				c.project, c.network, c.name, got, c.want)
		}
	}
}

func TestNoAliasHidesAServiceOfAProject(t *testing.T) {
	services := []api.NamedService{
		{Job: "shop-web", Project: "shop", Name: "web", Networks: []string{"proxy"}, Aliases: []string{"api.ledger"}},
		{Job: "ledger-api", Project: "ledger", Name: "api", Networks: []string{"ledger_default"}},
	}
	for _, project := range []string{"shop", "ledger", "edge"} {
		if got := mesh.Find(services, mesh.Task{Project: project, Networks: []string{"proxy"}}, "api.ledger"); got != "ledger-api" {
			t.Errorf("to a task of %s, api.ledger is %q, want ledger-api", project, got)
		}
	}
}

// TestAddressesStay lets jobs and projects come and go in a network with few addresses.
func TestAddressesStay(t *testing.T) {
	all := netip.MustParsePrefix("10.7.8.0/28")
	const usable = 14
	rapid.Check(t, func(t *rapid.T) {
		b := mesh.NewBook()
		now := time.Unix(1e9, 0)
		last := map[netip.Addr]string{} // who had an address last
		used := map[string]time.Time{}  // when an owner was last in use
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			now = now.Add(time.Duration(rapid.IntRange(0, 50).Draw(t, "minutes")) * time.Minute)
			wanted := rapid.SliceOfNDistinct(rapid.IntRange(0, 25), 0, 18, rapid.ID[int]).Draw(t, "wanted")
			jobs, projects := map[string]bool{}, map[string]bool{}
			for _, i := range wanted {
				if name := string(rune('a' + i)); i < 20 {
					jobs[name] = true
				} else {
					projects[name] = true
				}
			}
			// An owner is in use from one update to the next.
			before := b.Addresses()
			without := b.Update(all, jobs, projects, now)
			addresses := b.Addresses()
			if err := b.Check(); err != nil {
				t.Fatal(err)
			}
			got := 0
			for owner, address := range addresses {
				if !address.IsValid() {
					continue
				}
				got++
				if !all.Contains(address) || address == all.Addr() || !all.Contains(address.Next()) {
					t.Fatalf("%s has the address %s", owner, address)
				}
				if old := last[address]; old != "" && old != owner && now.Sub(used[old]) < time.Hour {
					t.Fatalf("%s got the address %s, which %s had %s ago", owner, address, old, now.Sub(used[old]))
				}
				last[address] = owner
			}
			for kind, owners := range map[string]map[string]bool{"job ": jobs, "project ": projects} {
				for name := range owners {
					owner := kind + name
					if old := before[owner]; old.IsValid() && addresses[owner] != old {
						t.Fatalf("%s had the address %s, and now %s", owner, old, addresses[owner])
					}
					if !addresses[owner].IsValid() {
						without--
					}
				}
			}
			for owner := range addresses {
				if kind, name := owner[:len(owner)-1], owner[len(owner)-1:]; kind == "job " && jobs[name] ||
					kind == "project " && projects[name] {
					used[owner] = now
				} else if before[owner].IsValid() && used[owner].IsZero() {
					t.Fatalf("%s was never in use", owner)
				}
			}
			if without > 0 && got < usable {
				t.Fatalf("%d owners more have no address, and only %d of %d are handed out", without, got, usable)
			}
		}
	})
}
