package commands_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

const shopWithLogin = `
name: shop
services:
  web:
    image: app:${TAG:-1}
    x-orch-domains: ["shop.lan:80,forward-auth=login:${PORT:-4180}/auth"]
    depends_on: [login]
  login: {image: "login:${LISTENS:-4180}", depends_on: [sessions]}
  sessions: {image: "sessions:1"}
`

// listenByTag has each task of the image login listen on the port in its tag, and all others on port 80.
func (r *releaseRig) listenByTag() {
	r.Play(func(s runtime.Spec) fake.Behaviour {
		port := uint16(80)
		_, _ = fmt.Sscanf(s.Image, "login:%d", &port)
		return fake.Behaviour{Listens: []uint16{port}, Ends: s.Image == "app:bad", RunFor: time.Second, ExitCode: 1}
	})
}

func TestLoginServiceIsCheckedOnItsPort(t *testing.T) {
	withReleases(t, 2, shopWithLogin, func(_ *testing.T, r *releaseRig) {
		r.listenByTag()
		r.do("deploy", exit.Done)
		r.do("LISTENS=9 deploy --atomic", exit.Failed, "0.0.0.0:4180", "forward-auth")
		r.wantWords("ps shop-login --format {{.Image}}", "login:4180")

		r.do("LISTENS=9 PORT=9 deploy", exit.Done)
		r.do("LISTENS=9 PORT=9 deploy", exit.Done, "shop is up to date")

		r.do("LISTENS=9 deploy", exit.Done)
		r.Pass(time.Minute)
		if got, want := r.do("status", exit.Failed).Out, "shop-login does not listen on 0.0.0.0:4180"; !strings.Contains(got, want) {
			r.T.Errorf("got\n%swant %q", got, want)
		}
	})
}

const openShop = `{name: shop, services: {web: {image: "app:0", x-orch-domains: ["shop.lan:80"]}}}`

func TestRollbackKeepsTheLoginService(t *testing.T) {
	for _, atomic := range []bool{false, true} {
		t.Run(fmt.Sprint("atomic=", atomic), func(t *testing.T) {
			withReleases(t, 1, openShop, func(_ *testing.T, r *releaseRig) {
				r.listenByTag()
				r.do("deploy", exit.Done)
				r.file = shopWithLogin + `  extra: {image: "extra:1"}`
				if atomic {
					r.do("TAG=bad deploy --atomic", exit.Failed, "shop-login keeps running")
				} else {
					r.do("deploy", exit.Done)
					r.do("rollback -p shop", exit.Done, "shop-login keeps running")
				}

				r.wantImages("login:4180 sessions:1 app:0")
				r.wantWords("domain ls --format {{.State}}", "ready")
			})
		})
	}
}

func TestEndingALoginServiceWarns(t *testing.T) {
	const warning = "warning: domain shop.lan now rejects all requests, because its login service shop-login is not running"
	withReleases(t, 1, shopWithLogin, func(t *testing.T, r *releaseRig) {
		r.listenByTag()
		warns := map[string]bool{"stop shop-login": true, "rm shop-login": true, "scale shop-login=0": true, "stop -p shop": false}
		for line, want := range warns {
			r.do("deploy", exit.Done)
			if got := r.do(line, exit.Done).Err; strings.Contains(got, warning) != want {
				t.Errorf("%s: got\n%swant a warning: %t", line, got, want)
			}
		}

		r.do("deploy", exit.Done)
		r.file, _, _ = strings.Cut(shopWithLogin, "    depends_on")
		r.do("deploy --prune", exit.Done, warning)
	})
}

// The path /api inherits the guard of web, which is written last. Redirects stand in for the responses of tasks.
const shopWithInheritedGuard = `
name: shop
services:
  migrate: {image: "app:${TAG}"}
  api: {image: "app:${TAG}", x-orch-domains: ["${SITE}/api,redirect=inside.lan,http"]}
  web:
    image: app:${TAG}
    x-orch-domains: ["${SITE},redirect=inside.lan,http${GUARD:-}"]
    depends_on: {api: {condition: service_started}, migrate: {condition: service_completed_successfully}}
`

var guardSeeds = flag.Uint64("guards.seeds", 12, "how many orders TestNoOrderOfCommandsOpensAPath tries")

func TestNoOrderOfCommandsOpensAPath(t *testing.T) {
	const guarded = "SITE=shop.lan GUARD=,allow=192.0.2.1 "
	lines := []string{
		guarded + "TAG=1 deploy", guarded + "TAG=2 deploy", guarded + "TAG=typo deploy", guarded + "TAG=bad deploy --atomic",
		guarded + "TAG=typo deploy --atomic", "SITE=other.lan TAG=3 deploy", "rollback -p shop", "rollback -p shop 1",
		"rollback shop-api", "rollback shop-web 1", "rm shop-web", "rm shop-api", "stop shop-web",
	}
	for seed := range *guardSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withReleases(t, 1, shopWithInheritedGuard, func(t *testing.T, r *releaseRig) {
				if seed%2 == 1 { // so that rollbacks have an open release to return to
					r.do("SITE=shop.lan TAG=0 deploy", exit.Done)
					if got := r.Nodes[0].Agent.Visit("http://shop.lan/api"); got != http.StatusPermanentRedirect {
						t.Fatalf("got the status %d without a guard, want a redirect", got)
					}
					r.do(lines[0], exit.Done)
				}

				random := rand.New(rand.NewPCG(seed, 0))
				for range 8 {
					result := r.begin(t.Context(), r.dials[0], lines[random.IntN(len(lines))])()
					t.Logf("%s: exit code %d", result.Line, result.Code)
					r.Pass(time.Second)
					for _, url := range []string{"http://shop.lan/", "http://shop.lan/api"} {
						if got := r.Nodes[0].Agent.Visit(url); got != http.StatusForbidden && got != http.StatusNotFound {
							t.Fatalf("%s: got the status %d, want 403 or 404 after\n%s", url, got, result.Err)
						}
					}
				}
			})
		})
	}
}

func TestLongerPathStaysClosedWithoutItsService(t *testing.T) {
	const web = `
name: shop
services:
  migrate: {image: "app:${TAG:-1}"}
  web: {image: "app:1", x-orch-domains: ["${SITE:-shop.lan},redirect=inside.lan,http"]}
`
	const admin = `  admin:
    image: app:1
    x-orch-domains: ["${SITE:-shop.lan}/admin,redirect=inside.lan,http,allow=192.0.2.1"]
    depends_on: {migrate: {condition: service_completed_successfully}}
`
	withReleases(t, 1, web+admin, func(t *testing.T, r *releaseRig) {
		visit := func(after clitest.Result, want int) {
			t.Helper()
			r.Pass(time.Second)
			if got := r.Nodes[0].Agent.Visit("http://shop.lan/admin/users"); got != want {
				t.Errorf("after %s: got the status %d, want %d", after.Line, got, want)
			}
		}
		visit(r.do("TAG=typo deploy", exit.Failed), http.StatusForbidden)
		r.do("deploy", exit.Done)
		r.do("SITE=new.lan deploy", exit.Done)
		visit(r.do("rollback shop-web", exit.Done), http.StatusForbidden)
		r.do("deploy", exit.Done)

		r.file = web
		visit(r.do("deploy", exit.Done), http.StatusForbidden)
		r.do("deploy --prune --dry-run", exit.Refused, "shop.lan/admin is protected")
		visit(r.do("deploy --prune", exit.Refused, "shop.lan/admin is protected"), http.StatusForbidden)
		r.file = strings.Replace(web, ",http", ",http,allow=all", 1)
		visit(r.do("deploy --prune", exit.Done), http.StatusPermanentRedirect)
	})
}

func TestPruneKeepsAnInheritedGuard(t *testing.T) {
	withReleases(t, 1, shopWithInheritedGuard, func(_ *testing.T, r *releaseRig) {
		const deploy = "SITE=shop.lan GUARD=,allow=192.0.2.1 TAG=1 deploy"
		r.do(deploy, exit.Done)
		r.file, _, _ = strings.Cut(r.file, "  web:")
		r.do(deploy, exit.Done)
		r.do(deploy+" --prune", exit.Refused, "shop.lan/api is protected by allow=192.0.2.1")
	})
}
