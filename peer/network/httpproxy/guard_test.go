package httpproxy

import (
	"bufio"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/network/htpasswd"
)

const (
	insider = "192.168.1.7"
	upgrade = "Connection: Upgrade\r\nUpgrade: websocket"
)

var onlyInside = Guards{Allow: []netip.Prefix{netip.MustParsePrefix("192.168.0.0/16"), netip.MustParsePrefix("10.0.0.0/8")}}

func guarded(r Route, g Guards) Route {
	r.Guards = g
	return r
}

// routes makes shop.test, without TLS, the only site.
func (r *rig) routes(routes ...Route) { r.set(Site{"shop.test", true, routes}) }

// mirror answers with the request that it has got, and accepts any upgrade.
func mirror(w http.ResponseWriter, r *http.Request) {
	if to := r.Header.Get("Upgrade"); to != "" {
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", to)
		w.WriteHeader(http.StatusSwitchingProtocols)
		return
	}
	body, _ := io.ReadAll(r.Body)
	fmt.Fprintf(w, "<%s> at %s with %q\n", r.RequestURI, r.Host, body)
	r.Header.Write(w)
}

// literal sends a stranger's GET exactly as it is spelled, and returns status, header and body of the answer.
func (r *rig) literal(host, target string, header ...string) string {
	c := r.dial(stranger, false)
	defer c.Close()
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\n%s\r\n\r\n", target, strings.Join(append(header, "Host: "+host), "\r\n"))
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	testkit.Must(r.t, err)
	var out strings.Builder
	fmt.Fprintln(&out, resp.Status)
	resp.Header.Write(&out)
	io.Copy(&out, resp.Body)
	return out.String()
}

func (r *rig) lacks(what, got, unwanted string) {
	r.t.Helper()
	if strings.Contains(got, unwanted) {
		r.t.Errorf("%s: got %q, want no %q", what, got, unwanted)
	}
}

func TestAllow(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", nil)
		r.routes(guarded(to("", "web"), onlyInside), Route{Path: "/old", RedirectPath: "/new", Guards: onlyInside})
		for _, tt := range []struct{ from, chain, want string }{
			{insider, "", "200 web"}, {"::ffff:" + insider, "", "200 web"}, {stranger, "", "403"}, {stranger, insider, "403"},
			{"10.0.0.1", insider, "200 web"}, {"10.0.0.1", "", "200 web"}, {"10.0.0.1", stranger, "403"},
			{"10.0.0.1", insider + ", " + stranger, "403"}, {"10.0.0.1", "unknown", "403"},
		} {
			r.is(tt.from+" for "+tt.chain, r.send(tt.from, "GET", shop, nil, "X-Forwarded-For", tt.chain), tt.want)
		}
		r.is("a WebSocket", r.literal("shop.test", "/", upgrade), "403 Forbidden")
		r.is("a redirect", r.get(shop+"old"), "403")
		r.is("a redirect from inside", r.send(insider, "GET", shop+"old", nil), "308 "+shop+"new")
		r.is("a challenge", r.get(shop+"challenge"), "200 answer")
	})
}

func TestPrivateName(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		own := "2001:db8:1:2::5"
		r.private.addresses = func() ([]net.Addr, error) {
			return []net.Addr{
				&net.IPNet{IP: net.ParseIP(own), Mask: net.CIDRMask(128, 128)},
				&net.IPNet{IP: net.ParseIP(stranger), Mask: net.CIDRMask(24, 32)},
			}, nil
		}
		private := Guards{Private: true}
		r.task("web", nil)
		r.routes(guarded(to("", "web"), private), Route{Path: "/old", RedirectPath: "/new", Guards: private})

		const neighbour = "2001:db8:1:2:aaaa::1"
		for _, tt := range []struct{ from, chain, want string }{
			{insider, "", "200 web"}, {"100.64.0.1", "", "200 web"}, {"fd00::1", "", "200 web"}, {neighbour, "", "200 web"},
			{stranger, "", "403 this name is served only to private"}, {stranger, insider, "403"}, {"2001:db8:1:3::5", "", "403"},
			{"10.0.0.1", insider, "200 web"}, {"10.0.0.1", neighbour, "200 web"}, {"10.0.0.1", stranger, "403"}, {"10.0.0.1", "unknown", "403"},
		} {
			r.is(tt.from+" for "+tt.chain, r.send(tt.from, "GET", shop, nil, "X-Forwarded-For", tt.chain), tt.want)
		}
		r.is("a redirect", r.get(shop+"old"), "403")
		r.is("a redirect from inside", r.send(insider, "GET", shop+"old", nil), "308 "+shop+"new")
		r.is("an odd path from inside", r.send(insider, "GET", shop+"x/../y", nil), "200 web")

		own = "2001:db8:9::5"
		time.Sleep(ownNetworksAge)
		r.is("the former network", r.send(neighbour, "GET", shop, nil), "403")

		r.routes(guarded(to("", "web"), private), to("/public", "web"))
		r.is("a public path", r.get(shop+"public"), "200 web")
		r.is("a way out of it", r.literal("shop.test", "/public/../admin"), "400 Bad")
	})
}

func TestGuardHoldsForEachSpelling(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", mirror)
		r.set(Site{"*.test", true, []Route{to("", "web")}},
			Site{"shop.test", true, []Route{to("", "web"), guarded(to("/admin", "web"), onlyInside), to("/admin/öffen", "web")}})
		for want, paths := range map[string]string{
			"403 Forbidden": "/admin /admin/ /admin%2Fx /admin/%C3%96ffen /admin//öffen http://shop.test/admin",
			"400 Bad": `//admin /./admin /x/../admin /x/%2e%2E/admin /x/..;/admin /x/..%2Fadmin /x\..\admin /\admin /ADMIN /admın /admin;x
				/;x/admin /;x%2Fy/admin /admin. /admin%20 /admin%00 /admin#x /admin%3F /%2561dmin /%2561dmin/%25 /%2Fadmin //admin/öffen
				/admin/öffen/.. /admin/öffen/%252e%252e/x /admin%2Föffen /admin/ö%66fen /%61dmin`,
			"200 OK": "/ /administrator /x//y /x/admin /a%2Fb /a;b /a..b /100%25 /?to=/../admin /admin/%C3%B6ffen /admin/%c3%b6ffen/a%2Fb",
		} {
			for path := range strings.FieldsSeq(paths) {
				r.is(path, r.literal("shop.test", path), want)
			}
		}
		for host, want := range map[string]string{
			"SHOP.test": "403 F", "shop.test.": "403 F", "shop.test.:81": "403 F", "shop.test:": "403 F",
			"shop.test..": "404 N", "%73hop.test": "404 N", "x,shop.test": "404 N", "open.test:1,shop.test": "400 B",
		} {
			r.is(host, r.literal(host, "/admin"), want)
		}
		r.lacks("a path in a header", r.literal("shop.test", "/", "X-Original-URL: /admin", "X_Rewrite_URL: /admin"), "/admin")
		r.ready("web")
		r.is("without a guard", r.literal("shop.test", "/x/..//y"), "</x/..//y>")
	})
}

func TestWaitingRequestDoesNotPassANewGuard(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", nil)
		r.ready()
		answer := r.later("GET", "")
		r.routes(guarded(to("", "web"), onlyInside))
		r.is("the request", <-answer, "503")
	})
}

func TestBasicAuth(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		var guesses int
		r.cfg.Observe = func(_ *http.Request, o Outcome) {
			if o.BadPassword {
				guesses++
			}
		}
		hash, err := bcrypt.GenerateFromPassword([]byte("right"), bcrypt.MinCost)
		testkit.Must(t, err)
		users, err := htpasswd.Parse(append([]byte("admin:"), hash...))
		testkit.Must(t, err)
		as := func(text string) string {
			return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(text))
		}
		r.task("web", mirror)
		route := guarded(to("", "web"), Guards{Basic: &BasicAuth{Users: users}})
		r.set(Site{"shop.test", true, []Route{route}}, Site{"secure.test", false, []Route{route}})
		r.is("no password", r.literal("shop.test", "/"), `Www-Authenticate: Basic realm="shop.test"`)
		r.is("a wrong one", r.literal("shop.test", "/", as("admin:wrong")), "401 Unauthorized")
		r.is("the right one", r.literal("shop.test", "/", as("admin:right")), "200 OK")
		r.is("a WebSocket without", r.literal("shop.test", "/", upgrade), "401 Unauthorized")
		r.is("a WebSocket with it", r.literal("shop.test", "/", upgrade, as("admin:right")), "101 Switching")
		r.is("before TLS", r.get("http://secure.test/"), "308 https://secure.test/")
		r.routes(guarded(route, Guards{Basic: &BasicAuth{Err: errors.New("no secret")}}))
		r.is("without the secret", r.literal("shop.test", "/", as("admin:right")), "503 Service")
		synctest.Wait()
		if guesses != 1 {
			t.Errorf("got %d wrong passwords, want 1", guesses)
		}
	})
}
