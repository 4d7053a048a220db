package api_test

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

func parseDomains(t *testing.T, texts string) (all []api.Domain) {
	t.Helper()
	for text := range strings.FieldsSeq(texts) {
		d, err := api.ParseDomain(text)
		testkit.Must(t, err)
		all = append(all, d)
	}
	return all
}

func TestDomainOptionsSurviveTextAndJSON(t *testing.T) {
	for _, text := range []string{
		"a.lan,allow=private,allow=192.0.2.0/24,allow=2001:db8::1", "a.lan,allow=all", "a.lan,auth=users",
		"a.lan,forward-auth=sso.auth:9091/verify?rd=https://a.lan/,auth-header=Authorization,auth-prefix=/oauth2,auth-signin=/oauth2/in",
		"a.lan/x:8443,tls,strip,sticky", "a.lan,to=https://[fd00::1]:5001/ui,tls", "a.lan/dav,redirect=/Remote.php/dav/",
		"a.lan/x,redirect=b.lan/", `a.lan,"header=Vary:A, B","header=Etag:""x""",header=Server:`,
	} {
		d, err := api.ParseDomain(text)
		testkit.Must(t, err)
		encoded, err := json.Marshal(d)
		testkit.Must(t, err)
		var decoded api.Domain
		testkit.Must(t, json.Unmarshal(encoded, &decoded))
		if decoded != d || d.String() != text {
			t.Errorf("got %s, and %s from JSON, want %s", d, decoded, text)
		}
	}
	for _, bad := range []string{`{"allow": [""]}`, `{"allow": "private"}`, `{"headers": ["A:b\nC:d"]}`} {
		if err := json.Unmarshal([]byte(bad), new(api.Domain)); err == nil {
			t.Errorf("%s: got no error, want one", bad)
		}
	}
}

func TestWrongDomainOptions(t *testing.T) {
	for options, want := range map[string]string{
		"":                                  "an option after each comma",
		"allow=":                            "needs a value",
		"allow=lan":                         "a network such as",
		"allow=all,allow=private":           `"all" on its own`,
		"allow=private,192.0.2.1":           "repeat allow=",
		"auth=a,auth=b":                     "given twice",
		"auth=./htpasswd":                   "not a file",
		"forward-auth=http://sso:80/":       "without a scheme",
		"forward-auth=sso/verify":           "a service in the cluster",
		"forward-auth=sso:80,auth-prefix=/": "does not cover",
		"auth-prefix=/oauth2":               "need forward-auth",
		"strip":                             "requires a path",
		"sticky=no":                         "does not take a value",
		"to=nas:5000":                       "needs a URL",
		"to=http://u:p@nas":                 "needs a URL",
		"to=http://nas,tls":                 "https://",
		"to=http://nas,redirect=b.lan":      "redirect= cannot be combined",
		"redirect=//b.lan":                  "different domain or path",
		"redirect=https://b.lan":            "without a scheme",
		"redirect=/":                        "different domain or path",
		"header=HSTS":                       "NAME:VALUE",
		"header=A B:c":                      "not a valid header name",
		"header=Content-Length:0":           "connection-specific",
		`"header=A:b,allow=private`:         "quote an option",
	} {
		if _, err := api.ParseDomain("a.lan," + options); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", options, err, want)
		}
	}
}

func TestPrivateClients(t *testing.T) {
	networks := api.Domain{Allow: api.AllowPrivate}.AllowedNetworks()
	for want, texts := range map[bool]string{
		true:  "10.1.1.1 172.31.0.1 192.168.0.1 100.127.0.1 127.0.0.2 169.254.1.1 ::1 fe80::1 fd00::1",
		false: "172.32.0.1 100.128.0.1 192.0.2.1 2001:db8::1",
	} {
		for text := range strings.FieldsSeq(texts) {
			ip := netip.MustParseAddr(text)
			if got := slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(ip) }); got != want {
				t.Errorf("%s: got %t, want %t", text, got, want)
			}
		}
	}
}

func TestKeepGuards(t *testing.T) {
	for _, tt := range []struct{ current, next, want string }{
		{"a.lan:81,sticky,auth=new", "a.lan:80,auth=old,allow=private", "a.lan:80,allow=private,auth=new"},
		{"a.lan:81 a.lan/admin:81,auth=u", "a.lan:80", "a.lan:80 a.lan/admin:80,auth=u"},
		{"a.lan,auth=u a.lan/hook", "a.lan a.lan/hook a.lan/hooks", "a.lan,auth=u a.lan/hook a.lan/hooks,auth=u"},
		{"new.lan,auth=u old.lan,redirect=new.lan", "old.lan", "old.lan,auth=u"},
		{"a.lan,auth=u b.lan", "c.lan", "c.lan"},
		{"a.lan,auth=u", "", ""},
		{"a.lan", "a.lan,allow=all", "a.lan"},
		{"a.lan,auth=u a.lan/hook", "a.lan/hook", "a.lan/hook,auth=u"},
		{"a.lan,auth=u a.lan/hook", "a.lan a.lan/hook,allow=all", "a.lan,auth=u a.lan/hook"},
		{"a.lan,auth=u a.lan/hook,allow=all", "a.lan/hook,allow=all", "a.lan/hook,allow=all"},
	} {
		if got := fmt.Sprint(api.KeepGuards(parseDomains(t, tt.next), parseDomains(t, tt.current))); got != "["+tt.want+"]" {
			t.Errorf("from %s to %s: got %s, want %s", tt.current, tt.next, got, tt.want)
		}
	}
}

func TestNoRequestLosesAGuard(t *testing.T) {
	names, paths := []string{"a.lan", "b.lan", "*.lan"}, []string{"", "/x", "/x/y", "/z"}
	guards := parseDomains(t, "a.lan a.lan,auth=u a.lan,auth=v a.lan,allow=private a.lan,allow=all a.lan,forward-auth=sso:80")
	one := rapid.Custom(func(t *rapid.T) api.Domain {
		d := rapid.SampledFrom(guards).Draw(t, "guard")
		d.Name = rapid.SampledFrom(names).Draw(t, "name")
		d.Path = rapid.SampledFrom(paths).Draw(t, "path")
		return d
	})
	some := rapid.SliceOfNDistinct(one, 0, 5, func(d api.Domain) string { return d.Name + d.Path })
	rapid.Check(t, func(t *rapid.T) {
		current, next := some.Draw(t, "current"), some.Draw(t, "next")
		kept := api.KeepGuards(next, current)
		for _, name := range names {
			for _, path := range paths {
				was, _ := api.MatchDomain(current, name, path)
				if is, served := api.MatchDomain(kept, name, path); served && is.WithGuards(was) != is {
					t.Fatalf("%s%s: got %v of %v, want the guards of %v", name, path, is, kept, was)
				}
			}
		}
		if same := api.KeepGuards(current, current); !slices.Equal(same, current) {
			t.Fatalf("got %v, want %v unchanged", same, current)
		}
	})
}
