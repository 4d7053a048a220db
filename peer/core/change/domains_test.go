package change_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func TestWhoMayHaveADomain(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	job := func(name, project, domain string, ingress int) api.Job {
		j := api.NewJob()
		j.Name, j.Driver, j.Labels = name, "fake", map[string]string{api.LabelProject: project}
		if domain != "" {
			d, err := api.ParseDomain(domain)
			testkit.Must(t, err)
			j.Domains = []api.Domain{d}
		}
		if ingress != 0 {
			j.Ports = []api.Port{{Published: ingress, Target: 80, Mode: api.PortIngress}}
		}
		return j.Spec()
	}
	tries := func(ch change.Change, want string) {
		t.Helper()
		if _, err := c.Editor().Next(ch, c.Now); !strings.Contains(fmt.Sprint(err), want) {
			t.Fatalf("%s: got %v, want %s", ch.Name, err, want)
		} else if err == nil {
			c.Write(ch)
		}
	}
	put := func(j api.Job) change.Change { return change.Replace(j, api.WriteOptions{}) }
	const fine = "<nil>"
	c.Pass(1)
	tries(put(job("proxy", "", "", 443)), fine)
	tries(put(job("shop", "shop", "shop.lan", 0)), "port 443 on all nodes, which is in use by proxy")
	tries(put(job("shop", "shop", "shop.lan,http", 0)), fine)
	tries(change.Stop("proxy", api.WriteOptions{}), fine)
	tries(put(job("shop", "shop", "shop.lan,cert=typo", 0)), "typo")
	tries(put(job("shop", "shop", "shop.lan", 0)), fine)
	tries(change.Restart("proxy", api.WriteOptions{}), "the port serves the domains of job shop")
	tries(put(job("api", "shop", "shop.lan/api", 0)), fine)
	tries(change.Stop("shop", api.WriteOptions{}), fine)
	tries(put(job("blog", "blog", "shop.lan/blog", 0)), "already in use by project shop (job")
	tries(put(job("api", "blog", "shop.lan/api", 0)), "already in use by project shop")

	tries(put(job("early", "blog", "early.shop.lan/x,http", 0)), fine)
	tries(put(job("tenants", "shop", "*.shop.lan,http", 0)), fine)
	tries(put(job("early", "blog", "early.shop.lan/y,http", 0)), fine)
	tries(put(job("late", "blog", "a.shop.lan/x,http", 0)), "would take all of a.shop.lan from project shop, whose job tenants")
	tries(put(job("own", "shop", "b.shop.lan/x,http", 0)), fine)
	tries(put(job("whole", "blog", "a.shop.lan,http", 0)), fine)
	tries(put(job("late", "blog", "a.shop.lan/x,http", 0)), fine)
}
