package compose_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestOptionsOfDomains(t *testing.T) {
	for value, want := range map[string]string{
		`[a.lan/x:80,strip,allow=private, b.lan,auth=staff]`:         "[a.lan/x:80,strip,allow=private b.lan,auth=staff]",
		`{name: a.lan, path: /x, port: 80, strip: true, tls: false}`: "[a.lan/x:80,strip]",
		`[{name: a.lan, allow: [private, 192.0.2.1]}, b.lan]`:        "[a.lan,allow=private,allow=192.0.2.1 b.lan]",
		`[{name: a.lan, header: {Vary: "A, B", Server: ""}}]`:        `[a.lan,header=Server:,"header=Vary:A, B"]`,
		`[{name: a.lan, forward_auth: "sso:80", auth_headers: [A]}]`: "[a.lan,forward-auth=sso:80,auth-header=A]",
		`[{name: a.lan, allow: []}]`:                                 "allow has no value",
		`[{name: a.lan, auth: }]`:                                    "auth has no value",
		`[{name: a.lan, auth: ""}]`:                                  "needs a value",
		`[{name: a.lan, alow: private}]`:                             "unknown option",
		`[{name: a.lan, sticky: cookie}]`:                            "true or false",
	} {
		plan := planOf(t, "services: {a: {image: x, x-orch-domains: "+value+"}}")
		got := fmt.Sprint(plan.Services[0].Job.Domains)
		if len(plan.Findings) > 0 {
			got = fmt.Sprint(plan.Refused())
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s and %v, want %s", value, got, plan.Findings, want)
		}
	}
}

func TestDomainsInheritGuardsOfOtherServices(t *testing.T) {
	for name, tt := range map[string]struct{ own, other, want string }{
		"a longer path":          {`a.lan/api`, `x-orch-domains: "a.lan,auth=users"`, "[a.lan/api,auth=users]"},
		"a service left out":     {`a.lan/api`, `x-orch-domains: "a.lan,auth=users", profiles: [later]`, "[a.lan/api,auth=users]"},
		"a guard of its own":     {`a.lan/api,auth=bots`, `x-orch-domains: "a.lan,auth=users"`, "[a.lan/api,auth=bots]"},
		"public on purpose":      {`a.lan/api,allow=all`, `x-orch-domains: "a.lan,auth=users"`, "[a.lan/api,allow=all]"},
		"a guard further in":     {`a.lan`, `x-orch-domains: "a.lan/admin,auth=users"`, "[a.lan]"},
		"another name":           {`a.lan/api`, `x-orch-domains: "b.lan,auth=users"`, "[a.lan/api]"},
		"an exempted subpath":    {`a.lan/hook/x`, `x-orch-domains: ["a.lan,auth=users", "a.lan/hook,allow=all"]`, "[a.lan/hook/x]"},
		"a subpath of a subpath": {`a.lan/hook/x`, `x-orch-domains: ["a.lan,auth=users", a.lan/hook]`, "[a.lan/hook/x,auth=users]"},
	} {
		plan := planOf(t, fmt.Sprintf(`services: {api: {image: x, x-orch-domains: "%s"}, web: {image: x, %s}}`, tt.own, tt.other))
		if got := fmt.Sprint(plan.Services[0].Job.Domains); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
