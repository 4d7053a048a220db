package rights_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

func TestTokenStaysOnItsNetworks(t *testing.T) {
	internal := func(j *api.Job) { j.SetInternalNetworks(j.Networks()) }
	var c rights.Cluster
	for _, j := range []*api.Job{job("shop", "web", on("proxy")), job("shop", "db", on("vault"), internal), job("shop_eu", "db")} {
		c.Jobs = append(c.Jobs, rights.Job{Versions: []*api.Job{j}})
	}
	for name, tt := range map[string]struct {
		next *api.Job
		want string
	}{
		"its default":            {job("shop", "new"), ""},
		"its own, as internal":   {job("shop", "new", on("shop_back"), internal), ""},
		"one that it uses":       {job("shop", "new", on("proxy")), ""},
		"a mark that it has":     {job("shop", "new", on("vault"), internal), ""},
		"a mark on a shared one": {job("shop", "new", on("proxy"), internal), "make network proxy internal"},
		"of another project":     {job("shop", "web", on("blog_default")), "join network blog_default"},
		"of a longer project":    {job("shop", "new", on("shop_eu_back")), "join network shop_eu_back"},
		"of a project to come":   {job("shop", "new", on("shop_us_default")), "join network shop_us_default"},
		"of nobody":              {job("shop", "new", on("edge")), "join network edge"},
	} {
		c.Isolated = true
		want(t, name, c.CheckStore(ci, *tt.next), tt.want)
		c.Isolated = false
		want(t, name+", in an open cluster", c.CheckStore(ci, *tt.next), "")
	}
}
