package requests_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestClusterTokenAndDeployedValues(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		ci, n, o := deployer(t), c.Nodes[0].Agent, api.WriteOptions{}
		shop, blog := api.ValueOptions{Project: "shop"}, api.ValueOptions{Project: "blog"}
		send := func(name, value string, o api.ValueOptions) []api.SecretFile {
			v, err := n.SendValue(t.Context(), name, []byte(value), o)
			testkit.Must(t, err)
			return []api.SecretFile{{Secret: name, Version: v.Version}}
		}
		web := inProject("shop", "shop-web")
		web.Secrets = send("blog_key", "theirs", blog)
		c.Refused(api.Forbidden)(n.Put(ci, web, o))
		c.Refused(api.Forbidden)(n.SendValue(ci, "blog_key", nil, shop))
		c.Refused(api.Forbidden)(n.SendValue(ci, "shop_key", nil, blog))
		c.Refused(api.Invalid)(n.SendValue(t.Context(), "shop_key", nil, api.ValueOptions{Project: "a/b"}))

		cron := inProject("shop", "shop-cron")
		cron.Secrets, cron.Privileged = send("shop_script", "date", shop), true
		c.Run(10*time.Second, cron)
		c.Did(n.SendValue(ci, "shop_script", []byte("date"), shop)) // as in a deploy that changes nothing
		c.Did(n.Put(ci, cron, o))
		c.Refused(api.Forbidden, "requires privileged")(n.SendValue(ci, "shop_script", []byte("id"), shop))

		web.Secrets = send("shop_script", "theirs", blog)
		if got, err := n.Plan(ci, web, true, o); err != nil || got.Secrets[0].Version != cron.Secrets[0].Version {
			t.Errorf("a job that names the value of another project: got %v and %v, want the current value", got.Secrets, err)
		}
		cron.Secrets = send("shop_script", "id", shop)
		c.Refused(api.Forbidden, "requires privileged")(n.Put(ci, cron, o))
	})
}
