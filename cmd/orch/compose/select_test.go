package compose_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// TestSelect wants a service with what it needs, as in a plan for all of them. The faults of the others do not count.
func TestSelect(t *testing.T) {
	const content = `services:
  web: {image: "shop:1", depends_on: [db], secrets: [key]}
  db: {image: postgres}
  proxy: {image: nginx, links: ["web:shop"], runtime: strange, secrets: [cert]}
  base: {image: "shop:1", build: {dockerfile_inline: FROM scratch}}
  admin: {image: admin, profiles: [tools]}
  shell: {image: shell, profiles: [tools], depends_on: [db]}
secrets: {key: {environment: HOME}, cert: {environment: HOME}}
`
	for _, c := range []struct{ names, want, disabled string }{
		{"db", "db", "shop-admin shop-base shop-proxy shop-shell shop-web"},
		{"web", "base db web", "shop-admin shop-proxy shop-shell"},
		{"admin db", "admin db", "shop-base shop-proxy shop-shell shop-web"},
	} {
		names := strings.Fields(c.names)
		p := read(t, write(t, "compose.yaml", content), compose.Source{Services: names, Environ: []string{"HOME=/"}})
		all, got := compose.Make(p), compose.Make(p)
		testkit.Must(t, got.Select(names))
		var kept []string
		for _, s := range got.Services {
			kept = append(kept, s.Name)
			if at := slices.IndexFunc(all.Services,
				func(o compose.Service) bool { return o.Name == s.Name }); !reflect.DeepEqual(all.Services[at].Job, s.Job) {
				t.Errorf("%s: the job of %s is another one than in the whole plan", c.names, s.Name)
			}
		}
		slices.Sort(kept)
		slices.Sort(got.Disabled)
		if strings.Join(kept, " ") != c.want || strings.Join(got.Disabled, " ") != c.disabled || len(all.Refused()) == 0 ||
			len(got.Refused()) > 0 {
			t.Errorf("%s: got %q without %q and the errors %v, want %q without %q", c.names, kept, got.Disabled, got.Refused(), c.want,
				c.disabled)
		}
		if secrets := len(got.Values); (secrets == 1) != slices.Contains(kept, "web") {
			t.Errorf("%s: got %d secrets", c.names, secrets)
		}
		if err := got.Select([]string{"wbe"}); err == nil || !strings.Contains(err.Error(), "services of shop: "+strings.Join(kept, ", ")) {
			t.Errorf("got %v, want that there is no wbe", err)
		}
	}
}
