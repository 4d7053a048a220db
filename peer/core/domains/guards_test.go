package domains_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestAnotherJobUndercutsNoGuard(t *testing.T) {
	for _, tt := range []struct{ guarding, other, want string }{
		{"a.lan,auth=u", "a.lan", "a.lan,auth=u"},
		{"a.lan,auth=u", "a.lan/api,allow=private", "a.lan/api,allow=private,auth=u"},
		{"a.lan,auth=u", "a.lan/api,auth=own", "a.lan/api,auth=own"},
		{"a.lan,auth=u", "a.lan/api,allow=all", "a.lan/api,allow=all"},
		{"a.lan,auth=u a.lan/pub", "a.lan/pub/img", "a.lan/pub/img,auth=u"},
		{"a.lan,auth=u a.lan/pub,allow=all", "a.lan/pub/img", "a.lan/pub/img"},
		{"a.lan/admin,auth=u", "a.lan", "a.lan"},
	} {
		for _, stopped := range []bool{false, true} {
			c := newCluster(t)
			c.job("other", "", tt.other)
			c.job("guarding", "", strings.Fields(tt.guarding)...).Stopped = stopped
			c.job("foreign", "blog", "a.lan,allow=192.0.2.1")
			got := map[string]string{}
			for _, r := range domains.Sites(c.world("a"))[0].Routes {
				got[r.Job] = r.Domain.String()
			}
			if got["other"] != tt.want {
				t.Errorf("%s beside %s, stopped %t: got %s, want %s", tt.other, tt.guarding, stopped, got["other"], tt.want)
			}
		}
	}
}

func TestServiceOfForwardAuth(t *testing.T) {
	for name, want := range map[string]string{
		"sso": "shop-sso", "shop-sso": "shop-sso", "sso.auth": "auth-sso", "auth-sso": "auth-sso", "login": "", "login.blog": "login",
	} {
		c := newCluster(t)
		c.job("auth-sso", "auth")
		c.job("login", "blog")
		c.job("shop-sso", "shop")
		c.job("shop-web", "shop", "a.lan,forward-auth="+name+":80")
		if got := domains.Sites(c.world("a"))[0].Routes[0].AuthJob; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestOutsideServerNeedsNoTask(t *testing.T) {
	for stopped, want := range map[bool]int{false: 2, true: 0} {
		c := newCluster(t)
		j := c.job("nas", "", "nas.lan,to=http://192.0.2.1")
		j.Spec.Replicas, j.Stopped = 0, stopped
		if got := domains.Ports(domains.Sites(c.world("a"))); len(got) != want || j.HasDomainPort(api.HTTPSPort) == stopped {
			t.Errorf("stopped %t: got the ports %v, want %d", stopped, got, want)
		}
	}
}

func TestJobWithoutTasksKeepsThePortsOpen(t *testing.T) {
	c := newCluster(t)
	c.job("web", "", "a.lan").Stopped = true
	if got := domains.Ports(domains.Sites(c.world("a"))); len(got) != 0 {
		t.Errorf("got the ports %v, want none", got)
	}
	j := c.job("ports", "", "ports.lan,redirect=example.org")
	j.Spec.Image, j.Spec.Driver = "", "docker"
	j.Spec.Replicas = 0
	if got := domains.Ports(domains.Sites(c.world("a"))); len(got) != 2 {
		t.Errorf("got the ports %v, want 80 and 443", got)
	}
}

func TestWhyOptionsServeNobody(t *testing.T) {
	for texts, want := range map[string]string{
		"a.lan,redirect=/admin/":                           "a.lan redirects in a loop unless a job has the domain a.lan/admin/",
		"a.lan,redirect=/admin/ a.lan/admin,to=http://nas": "",
		"a.lan,to=http://nas,forward-auth=web:80":          "",
		"a.lan,to=http://nas,forward-auth=web:81":          "all requests are rejected because no ready task of web is listening on port 81 for forward-auth",
	} {
		c := newCluster(t)
		c.job("web", "", strings.Fields(texts)...)
		if got := domains.WhyUnserved(domains.Sites(c.world("a"))[0], map[string]api.NamedService{"web": {Ports: []int{80}}}); got != want {
			t.Errorf("%s: got %q, want %q", texts, got, want)
		}
	}
}

func listeningOn(ports string) func(record.SlotKey) *record.Assignment {
	var a record.Assignment
	a.OpenPorts = ports
	return func(record.SlotKey) *record.Assignment { return &a }
}

func TestWarningOfAWayAroundAGuard(t *testing.T) {
	for texts, want := range map[string]string{
		"a.lan/admin:80,auth=u a.lan/api:80,strip": "a.lan/api/admin exposes path /admin of job web " +
			"without the access rules of a.lan/admin",
		"a.lan/admin,auth=u b.lan:3000": "b.lan/admin exposes path /admin of job web without the access rules of a.lan/admin",

		"a.lan,auth=u b.lan/x":                           "b.lan/x exposes path /x of job web without the access rules of a.lan/x",
		"a.lan/admin,strip,auth=u a.lan":                 "a.lan exposes path / of job web without the access rules of a.lan/admin",
		"a.lan,auth=u,allow=private b.lan,allow=private": "b.lan exposes path / of job web without the access rules of a.lan",
		"a.lan,auth=u,to=http://nas b.lan,to=http://nas": "b.lan exposes path / of job web without the access rules of a.lan",

		"a.lan/admin,auth=u a.lan/api,strip,allow=all": "",
		"a.lan/admin,auth=u a.lan/api:81,strip":        "",
		"a.lan/admin,auth=u a.lan b.lan/administer":    "",
		"a.lan/admin,auth=u b.lan b.lan/admin,auth=u":  "",
		"a.lan,auth=u a.lan/hook,strip":                "",
		"a.lan,auth=u a.lan/hook,allow=all b.lan/hook": "",
		"a.lan,auth=u b.lan,allow=private":             "",
		"a.lan,auth=u b.lan,redirect=a.lan":            "",
		"a.lan,auth=u b.lan,to=http://nas":             "",
	} {
		c := newCluster(t)
		for _, n := range c.nodes {
			n.ReadsFormat = api.FormatFive
		}
		c.job("web", "", strings.Fields(texts)...)
		c.job("other", "", "c.lan")
		w := c.world("a")
		w.AssignmentOf = listeningOn("3000")
		got := ""
		for _, s := range domains.Sites(w) {
			for _, warning := range domains.ExposureOf(w).Warnings(s) {
				finding, _, _ := strings.Cut(warning, ":")
				got += finding
			}
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", texts, got, want)
		}
	}
}

func TestWarningOfAPublishedPort(t *testing.T) {
	for portOn, want := range map[string]string{"127.0.0.1": "[]", "": "also publishes port 8080"} {
		c := newCluster(t)
		c.job("web", "", "a.lan,auth=u").Spec.Ports = []api.Port{{Published: 8080, HostIP: portOn}}
		w := c.world("a")
		w.AssignmentOf = listeningOn("")
		if got := fmt.Sprint(domains.ExposureOf(w).Warnings(domains.Sites(w)[0])); !strings.Contains(got, want) {
			t.Errorf("port on %q: got %s, want %q", portOn, got, want)
		}
	}
}

func TestRulesWithinOneJob(t *testing.T) {
	for texts, want := range map[string]string{ // of the last path
		"a.lan,auth=u a.lan/api":                            "a.lan/api,auth=u",
		"a.lan,auth=u a.lan/api,allow=private a.lan/api/v1": "a.lan/api/v1,allow=private,auth=u",
		"a.lan,auth=u a.lan/api,allow=all":                  "a.lan/api,allow=all",
		"a.lan,auth=u a.lan/api,allow=all a.lan/api/v1":     "a.lan/api/v1",
		"a.lan/a,auth=u a.lan/api":                          "a.lan/api private",
		"a.lan,allow=all a.lan/api":                         "a.lan/api",

		"a.lan": "a.lan private", "*.internal": "*.internal private", "nas,http": "nas,http private", "nas.local,http": "nas.local,http private",
		"a.lan,cert=own": "a.lan,cert=own private", "a.home.arpa,redirect=b.lan": "a.home.arpa,redirect=b.lan private", shop: shop,
	} {
		c := newCluster(t)
		c.job("web", "", strings.Fields(texts)...)
		routes := domains.Sites(c.world("a"))[0].Routes
		last := routes[len(routes)-1]
		got := last.Domain.String()
		if last.Private {
			got += " private"
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", texts, got, want)
		}
	}
}
