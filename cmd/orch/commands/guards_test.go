package commands_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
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
				r.do("TAG=1 deploy", exit.Done)
				r.wantWeb("app:1 [shop.lan]")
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
		r.do("TAG=1 deploy", exit.Done, "warning: with this deploy, shop.lan is no longer protected by auth=shop_users")
	})
}

func TestUpdateNamesLostGuards(t *testing.T) {
	withReleases(t, 1, "", func(t *testing.T, r *releaseRig) {
		r.do("run -d --name web app:1", exit.Done)
		r.do("run -d --name other --domain b.lan,allow=private --domain a.lan/pub,allow=all app:1", exit.Done)
		for _, tt := range []struct{ from, to, want string }{
			{"a.lan,allow=private", "a.lan:80", "a.lan is no longer protected by allow=private"},
			{"a.lan/admin,allow=private", "a.lan,allow=all", "a.lan/admin is no longer protected by allow=private"},
			{"a.lan,allow=private", "a.lan/x", "a.lan/x is no longer protected by allow=private"},
			{"a.lan,allow=private,forward-auth=other:80", "a.lan,allow=private", "a.lan is no longer protected by forward-auth=other:80"},
			{"a.lan,allow=private", "a.lan,allow=192.0.2.1", ""},
			{"a.lan,allow=private", "c.lan,allow=private", ""},
			{"b.lan/x,allow=private", "b.lan/x", ""},
		} {
			r.do("update -d web --domain "+tt.from, exit.Done)
			said := r.do("update -d web --domain "+tt.to, exit.Done).Err
			if got := strings.Join(regexp.MustCompile(`\S+ is no longer protected.*`).FindAllString(said, -1), "; "); got != tt.want {
				t.Errorf("%s to %s: got %q, want %q", tt.from, tt.to, got, tt.want)
			}
		}
	})
}

func TestJobWithOnlyDomains(t *testing.T) {
	withReleases(t, 1, "", func(_ *testing.T, r *releaseRig) {
		r.do("run --name nas --domain nas.lan", exit.Usage, "missing image")
		r.do("run --name nas --domain nas.lan,to=nas", exit.Usage, "needs a URL")
		r.do("run --name nas --domain nas.lan,to=http://192.0.2.1", exit.Done, "no tasks needed", "serving https://nas.lan")
		r.do("update nas --domain nas.lan,to=http://192.0.2.2,allow=private", exit.Done)
		r.wantWords("domain ls --format {{.State}}", "ready")
		r.do("scale nas=1", exit.Usage, "only domains")
		r.do("status", exit.Done)
		r.do("run -d --name files --domain nas.lan/files app:1", exit.Done,
			"warning: route nas.lan/files of job files inherits the access rules of job nas")
		r.do("domain ls", exit.Done, "warning: route nas.lan/files")
		r.do("run --name door --domain box.lan,to=http://192.0.2.2,allow=private", exit.Done)
		r.do("update -d files --domain box.lan/files", exit.Done)
		r.do("rm door", exit.Done, "warning: box.lan/files is no longer protected by allow=private")
		r.do("rm files", exit.Done)
		r.do("stop nas", exit.Done)
		r.wantWords("domain ls --format {{.State}}", "idle")
		r.do("restart nas", exit.Done, "serving")
		r.do("rm nas", exit.Done)
		r.do("run --name ports --domain ports.lan,redirect=example.org", exit.Done, "serving")
	})
}
