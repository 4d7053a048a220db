package rights_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

func TestTokenAndOptionsOfDomains(t *testing.T) {
	domains := func(texts string) func(*api.Job) {
		return func(j *api.Job) {
			for text := range strings.FieldsSeq(texts) {
				d, err := api.ParseDomain(text)
				testkit.Must(t, err)
				j.Domains = append(j.Domains, d)
			}
		}
	}
	const nas = "a.lan,to=http://nas"
	for _, tt := range []struct{ from, to, want string }{
		{"a.lan", nas, "outside the cluster"},
		{"a.lan,allow=private", nas, "not allowed to route a.lan to a server"},
		{nas, nas, ""},
		{nas + ",allow=private", nas, "outside the cluster"},
		{nas + " a.lan/admin,to=http://nas,allow=private", nas, "remove the access rules"},
		{"a.lan", "a.lan,auth=shop_users", ""},
		{"a.lan", "a.lan,auth=staff", "secret staff"},
		{"a.lan", "a.lan,auth=shop_lent", "blog-db uses"},
		{"a.lan,auth=staff", "a.lan:81,auth=staff", ""},
		{"a.lan", "a.lan,forward-auth=new:80", ""},
		{"a.lan", "a.lan,forward-auth=sso.auth:80", ""},
		{"a.lan", "a.lan,forward-auth=db.blog:80", "shares no network"},
		{"a.lan", "a.lan,forward-auth=blog-later:80", "shares no network"},
		{"a.lan,forward-auth=blog-db:80", "a.lan,forward-auth=blog-db:80", ""},
		{"a.lan,forward-auth=blog-db:80", "a.lan,forward-auth=blog-db:80,auth-prefix=/x", "shares no network"},
	} {
		c := rights.Cluster{Isolated: true}
		for _, j := range []*api.Job{
			job("shop", "web", on("front"), domains(tt.from)), job("auth", "sso", on("front")),
			job("blog", "db", domains("b.lan,auth=shop_lent")),
		} {
			c.Jobs = append(c.Jobs, rights.Job{Versions: []*api.Job{j}})
		}
		next := job("shop", "web", on("front"), domains(tt.to))
		next.Image = "next:1"
		want(t, tt.from+" to "+tt.to, c.CheckStore(ci, *next), tt.want)
	}
}
