package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestParseDomain(t *testing.T) {
	for text, want := range map[string]string{
		"shop.example.org":                     "shop.example.org authority",
		" Shop.Example.ORG./API/:8080 , h2c ":  "shop.example.org/API:8080,h2c authority",
		"*.example.org,cert=wild":              "*.example.org,cert=wild secret",
		"www.example.org,redirect=Example.org": "www.example.org,redirect=example.org authority",
		"wiki.lan/":                            "wiki.lan cluster",
		"*.dev.localhost":                      "*.dev.localhost cluster",
		"plan":                                 "no certificate authority",
		"nas.local":                            "no certificate authority",
		"nas,http":                             "nas,http none",
		"*.example.org":                        "wildcard",
		"a.*.example.org":                      "letters, digits",
		"https://example.org":                  "must not include a scheme",
		"example.org:8080/api":                 "must come last",
		"example.org:0":                        "must come last",
		"a.org,b.org":                          "each domain separately",
		"bücher.example":                       "Punycode",
		"192.0.2.1":                            "cannot be an IP address",
		"example.org/api/*":                    "the path is a prefix",
		"example.org,cert=/etc/ssl/a.pem":      "not a file",
		"example.org,cert=a,http":              "http and cert cannot be combined",
		"example.org,redirect=example.org":     "different domain",
		"":                                     "letters, digits",
	} {
		d, err := api.ParseDomain(text)
		if got := fmt.Sprint(d, " ", d.Source()); err == nil && got != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %s and %v, want %s", text, got, err, want)
		}
	}
}

func FuzzParseDomain(f *testing.F) {
	f.Add("shop.example.org/api:8080,h2c,cert=a,redirect=b.org")
	f.Fuzz(func(t *testing.T, text string) {
		d, err := api.ParseDomain(text)
		if again, failed := api.ParseDomain(d.String()); err == nil && (failed != nil || again != d) {
			t.Errorf("%q is %+v, and written again %+v and %v", text, d, again, failed)
		}
	})
}

func TestDomainsOfAJob(t *testing.T) {
	plain := api.NewJob()
	plain.Name, plain.Image = "web", "web:1"
	with := func(texts ...string) api.Job {
		j := plain
		for _, text := range texts {
			d, err := api.ParseDomain(text)
			if err != nil {
				t.Fatal(err)
			}
			j.Domains = append(j.Domains, d)
		}
		return j
	}
	j := with("a.example.org", "a.example.org/api:81")
	if j.Validate() != nil || j.TemplateHash(0) != plain.TemplateHash(0) {
		t.Errorf("got %v or another template, want a valid job with the same tasks", j.Validate())
	}
	batch, publishing := with("a.example.org"), with("a.example.org")
	batch.Type, publishing.Ports = api.BatchJob, []api.Port{{Published: 80, Target: 80}}
	for want, bad := range map[string]api.Job{
		"given twice": with("a.lan/x", "a.lan/x/:81"), "the same cert and http options": with("a.lan", "a.lan/x,http"),
		"batch job": batch, "the job's published ports": publishing, "to each other": with("a.lan,redirect=b.lan", "b.lan,redirect=a.lan"),
	} {
		if got := fmt.Sprintf("%+v", bad.Validate()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestMayServe(t *testing.T) {
	who := api.Token{Role: api.DeployRole, Domains: []string{"*.shop.org", "blog.org"}}
	for name, want := range map[string]bool{
		"a.shop.org": true, "a.b.shop.org": true, "*.shop.org": true, "blog.org": true,
		"shop.org": false, "myshop.org": false, "a.blog.org": false, "*.org": false,
	} {
		if got := who.MayServe(name) == nil; got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
	}
}
