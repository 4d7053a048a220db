package commands_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

const guardedShop = `
name: shop
services:
  web:
    image: app:${TAG}
    deploy: {replicas: 2, update_config: {monitor: 2s}}
    x-orch-domains: ["shop.lan${OPTIONS:-}"]
secrets:
  users: {environment: USERS}
`

func (r *releaseRig) wantWeb(want string) {
	r.T.Helper()
	j, err := r.Nodes[0].Agent.Job(r.T.Context(), "shop-web")
	testkit.Must(r.T, err)
	if got := fmt.Sprint(j.Image, " ", j.Domains); got != want {
		r.T.Errorf("got %s, want %s", got, want)
	}
}

func TestNoRollbackRemovesAGuard(t *testing.T) {
	for name, tt := range map[string]struct {
		deploy string
		code   int
		back   string
	}{
		"job":       {"TAG=2 deploy", exit.Done, "rollback shop-web"},
		"release":   {"TAG=2 deploy", exit.Done, "rollback -p shop"},
		"canary":    {"TAG=2 deploy --canary 1", exit.Done, "rollback shop-web"},
		"automatic": {"TAG=bad deploy", exit.Failed, ""},
		"atomic":    {"TAG=bad deploy --atomic", exit.Failed, ""},
	} {
		t.Run(name, func(t *testing.T) {
			withReleases(t, 1, guardedShop, func(_ *testing.T, r *releaseRig) {
				r.do("TAG=1 deploy", exit.Done)
				r.do("OPTIONS=,sticky,allow=private "+tt.deploy, tt.code)
				if tt.back != "" {
					r.do(tt.back, exit.Done, "keeps the current access rules")
				}
				r.wantWeb("app:1 [shop.lan,allow=private]")
				r.do("OPTIONS=,allow=all TAG=1 deploy", exit.Done)
				r.wantWeb("app:1 [shop.lan,allow=all]")
			})
		})
	}
}

func TestPasswordsFromAComposeSecret(t *testing.T) {
	withReleases(t, 1, guardedShop, func(t *testing.T, r *releaseRig) {
		hash, err := bcrypt.GenerateFromPassword([]byte("password"), bcrypt.MinCost)
		testkit.Must(t, err)
		as := func(user string) string { return fmt.Sprintf("USERS=%s:%s OPTIONS=,auth=users ", user, hash) }
		r.do("OPTIONS=,auth=typo TAG=1 deploy", exit.NotFound, "nothing was changed", "typo")
		r.do(as("first")+"TAG=1 deploy --dry-run", exit.Done)
		r.wantWords("secret ls --format {{.Name}}", "")
		r.do(as("first")+"TAG=1 deploy", exit.Done)
		r.do(as("first")+"TAG=1 deploy", exit.Done, "shop is up to date")
		r.do(as("other")+"TAG=1 deploy", exit.Done, "Secret shop_users changed", "0 of 1 service changed")
		r.do(as("second")+"TAG=2 deploy", exit.Done)
		r.do("rollback -p shop", exit.Done)
		r.wantWeb("app:1 [shop.lan,auth=shop_users]")
		s, err := r.Nodes[0].Agent.Secret(t.Context(), "shop_users")
		if want := len("second:") + len(hash); err != nil || s.Size != want {
			t.Errorf("got a secret of %d bytes and %v, want the second one, of %d", s.Size, err, want)
		}
		r.do("secret rm shop_users", exit.Refused, "used by shop-web")
		r.do("TAG=1 deploy", exit.Refused, "nothing was changed", "shop.lan is protected by auth=shop_users", "allow=all")
	})
}

func TestChangeThatOpensAPathIsRefused(t *testing.T) {
	peertest.Short(t)
	withReleases(t, 1, "", func(_ *testing.T, r *releaseRig) {
		r.do("run -d --name web -v data:/data --domain a.lan,allow=private app:1", exit.Done)
		r.do("run -d --name api --domain a.lan/api app:1", exit.Done)
		for _, line := range []string{"update web --domain a.lan,allow=all", "update web --domain b.lan", "rm web"} {
			r.do(line+" --dry-run", exit.Refused, "a.lan/api is protected by allow=private")
			r.do(line, exit.Refused, "a.lan/api is protected by allow=private", "give the domain a.lan/api of job api")
		}

		r.do("update -d web --image app:2 -v more:/more", exit.Done)
		r.do("update -d web --domain a.lan,allow=192.0.2.1", exit.Done)
		r.do("rm web api --dry-run", exit.Done)
		r.do("rm web api", exit.Done)
	})
}

// shopWith returns a project whose services a, b and c have the given domains, and start in this order. Redirects stand in for tasks.
func shopWith(domains ...string) string {
	file := "name: shop\nservices:\n"
	for i, texts := range domains {
		var list []string
		for text := range strings.FieldsSeq(strings.ReplaceAll(texts, "guard", "allow=192.0.2.1")) {
			list = append(list, fmt.Sprintf("%q", text+",redirect=inside.org,http"))
		}
		file += fmt.Sprintf("  %c:\n    image: app:${TAG:-1}\n    x-orch-domains: [%s]\n", 'a'+i, strings.Join(list, ", "))
		if i > 0 {
			file += fmt.Sprintf("    depends_on: [%c]\n", 'a'+i-1)
		}
	}
	return file
}

func (r *releaseRig) wantVisit(url string, want int) {
	r.T.Helper()
	r.Pass(time.Second)
	if got := r.Nodes[0].Agent.Visit("http://" + url); got != want {
		r.T.Errorf("%s: got the status %d, want %d", url, got, want)
	}
}

func TestDeployIsJudgedByItsResult(t *testing.T) {
	const closed, open, gone, refused = http.StatusForbidden, http.StatusPermanentRedirect, http.StatusNotFound, 0
	for name, tt := range map[string]struct {
		before, after []string
		want          int // at x.lan/admin
	}{
		"subpath of the same service": {[]string{"y.lan"}, []string{"x.lan,guard x.lan/admin"}, closed},
		"rule moves":                  {[]string{"x.lan x.lan/admin,guard", ""}, []string{"x.lan", "x.lan/admin,guard"}, closed},
		"rule moves to the parent":    {[]string{"x.lan/admin,guard", "x.lan"}, []string{"", "x.lan,guard"}, closed},
		"rule moves to a wildcard":    {[]string{"x.lan,guard", "*.lan"}, []string{"", "*.lan,guard"}, closed},
		"path moves and opens":        {[]string{"x.lan x.lan/admin,guard", ""}, []string{"x.lan", "x.lan/admin,allow=all"}, open},
		"wildcard is pruned":          {[]string{"x.lan,guard", "*.lan"}, []string{""}, gone},
		"both are pruned":             {[]string{"", "x.lan,guard", "*.lan"}, []string{""}, gone},
		"path moves without its rule": {[]string{"x.lan,guard", ""}, []string{"", "x.lan"}, refused},
		"name falls to a wildcard":    {[]string{"x.lan,guard", ""}, []string{"", "*.lan"}, refused},
	} {
		t.Run(name, func(t *testing.T) {
			withReleases(t, 1, shopWith(tt.before...), func(_ *testing.T, r *releaseRig) {
				r.do("deploy", exit.Done)
				r.file = shopWith(tt.after...)
				if tt.want == refused {
					r.do("TAG=2 deploy --prune --dry-run", exit.Refused, "x.lan is protected")
					r.do("TAG=2 deploy --prune", exit.Refused, "x.lan is protected", "nothing was changed")
					r.wantImages("app:1 app:1")
					return
				}

				r.do("deploy --prune --dry-run", exit.Done)
				r.do("deploy --prune", exit.Done)
				r.wantVisit("x.lan/admin", tt.want)
				r.do("deploy --prune", exit.Done, "up to date")
			})
		})
	}
}

func TestWholeProjectCanBeRemoved(t *testing.T) {
	withReleases(t, 1, shopWith("x.a.lan,guard *.b.lan", "x.b.lan,guard *.a.lan"), func(_ *testing.T, r *releaseRig) {
		for _, line := range []string{"compose -p shop down", "rm -p shop"} {
			r.do("deploy", exit.Done)
			r.do("rm shop-a", exit.Refused)
			r.do("compose -p shop down --dry-run a", exit.Refused)
			r.do(line, exit.Done)
			r.wantWords("domain ls --format {{.Name}}", "")
		}
	})
}

func TestAtomicRollbackKeepsADomainThatProtectsAPath(t *testing.T) {
	withReleases(t, 1, shopWith("", "*.lan"), func(_ *testing.T, r *releaseRig) {
		r.do("deploy", exit.Done)
		r.file = shopWith("x.lan,guard", "*.lan") + "  migrate: {image: 'app:typo'}\n" +
			"  last: {image: 'app:1', depends_on: {migrate: {condition: service_completed_successfully}}}\n"
		r.do("TAG=2 deploy --atomic", exit.Failed, "shop keeps its current domains")
		r.wantWords("ps shop-a --format {{.Image}}", "app:1")
		r.wantVisit("x.lan", http.StatusForbidden)
	})
}

func TestJobWithOnlyDomains(t *testing.T) {
	withReleases(t, 1, "", func(_ *testing.T, r *releaseRig) {
		r.do("run --name nas --domain nas.lan", exit.Usage, "missing image")
		r.do("run --name nas --domain nas.lan,to=nas", exit.Usage, "needs a URL")
		r.do("run --name nas --domain nas.lan,to=http://192.0.2.1", exit.Done, "no tasks needed", "serving https://nas.lan")
		if got, want := r.do("domain ls", exit.Done).Out, "(private)"; !strings.Contains(got, want) {
			r.T.Errorf("got\n%swant %q", got, want)
		}
		r.do("update nas --domain nas.lan,to=http://192.0.2.2,allow=private", exit.Done)
		r.wantWords("domain ls --format {{.State}}", "ready")
		r.do("scale nas=1", exit.Usage, "only domains")
		r.do("status", exit.Done)
		r.do("stop nas", exit.Done)
		r.wantWords("domain ls --format {{.State}}", "idle")
		r.do("restart nas", exit.Done, "serving")
		r.do("rm nas", exit.Done)
		r.do("run --name ports --domain ports.lan,redirect=example.org", exit.Done, "serving")
	})
}
