package httpproxy

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

const session = "Cookie: session=good"

func hasSession(r *http.Request) bool { return r.Header.Get("Cookie") == "session=good" }

// wayBack returns the URL that a login service is asked about, as a parameter.
func wayBack(r *http.Request) string {
	return url.QueryEscape(r.Header.Get("X-Forwarded-Proto") + "://" + r.Header.Get("X-Forwarded-Host") + r.Header.Get("X-Forwarded-Uri"))
}

// mockAuthelia follows the guide "Proxy Authorization" of Authelia. It has the policy bypass for /public.
func mockAuthelia(w http.ResponseWriter, r *http.Request) {
	method := r.Header.Get("X-Forwarded-Method")
	switch {
	case r.Method != "GET" || r.RequestURI != "/api/authz/forward-auth" || method == "" || r.Header.Get("X-Forwarded-For") != stranger:
		w.WriteHeader(http.StatusBadRequest)
	case r.Header.Get("X-Forwarded-Uri") == "/public":
	case r.Header.Get("Authorization") != "":
		w.Header().Set("WWW-Authenticate", "Basic")
		w.WriteHeader(http.StatusUnauthorized)
	case hasSession(r):
		w.Header().Set("Remote-User", "admin")
		w.Header().Set("X-Unlisted", "private")
	default:
		http.Redirect(w, r, "https://auth.test/?rd="+wayBack(r)+"&rm="+method, http.StatusFound)
	}
}

// mockAuthentik is an outpost as in authentik's configuration for Caddy.
func mockAuthentik(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Host == "shop.test" && r.URL.Path == "/outpost.goauthentik.io/callback":
		fmt.Fprint(w, "signed in")
	case r.Host != "shop.test" || r.URL.Path != "/outpost.goauthentik.io/auth/caddy":
		http.NotFound(w, r)
	case hasSession(r):
		w.Header()["X-authentik-username"] = []string{"admin"}
	default:
		http.Redirect(w, r, "/outpost.goauthentik.io/start?rd="+wayBack(r), http.StatusFound)
	}
}

// mockOAuth2Proxy is oauth2-proxy with --reverse-proxy, --set-xauthrequest and --upstream=static://202, as on its pages about Caddy and
// Traefik. It renews each session.
func mockOAuth2Proxy(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Header.Get("X-Real-Ip") != stranger || r.Header.Get("X-Forwarded-Uri") == "":
		w.WriteHeader(http.StatusBadRequest)
	case r.URL.Path == "/oauth2/callback":
		fmt.Fprint(w, "signed in")
	case hasSession(r):
		w.Header().Set("X-Auth-Request-User", "admin")
		w.Header().Set("Authorization", "Bearer token")
		w.Header().Set("Set-Cookie", "session=renewed")
		w.WriteHeader(http.StatusAccepted)
	case r.URL.Path == "/oauth2/auth":
		w.WriteHeader(http.StatusUnauthorized)
	default:
		http.Error(w, "sign in for "+wayBack(r), http.StatusForbidden)
	}
}

// behind puts shop.test, but for /open, behind a login service. The same job has other.test.
func (r *rig) behind(service http.HandlerFunc, login Login) {
	r.task("web", mirror)
	r.task("login", service)
	login.Runs = true
	login.Tasks = to("", "login").Tasks
	r.set(Site{"shop.test", true, []Route{guarded(to("", "web"), Guards{Login: &login}), to("/open", "web")}},
		Site{"other.test", true, []Route{to("", "web")}})
}

func TestLoginServices(t *testing.T) {
	back := url.QueryEscape(shop + "a%2Fb?c=d")
	for name, tt := range map[string]struct {
		service       http.HandlerFunc
		login         Login
		refusal, user string
	}{
		"Authelia": {
			mockAuthelia, Login{URI: "/api/authz/forward-auth"}, "Location: https://auth.test/?rd=" + back + "&rm=GET", "Remote-User",
		},
		"authentik": {
			mockAuthentik, Login{URI: "/outpost.goauthentik.io/auth/caddy", Prefix: "/outpost.goauthentik.io"},
			"Location: /outpost.goauthentik.io/start?rd=" + back, "X-Authentik-Username",
		},
		"oauth2-proxy as for Caddy": {
			mockOAuth2Proxy, Login{URI: "/oauth2/auth", Prefix: "/oauth2", SignIn: "/oauth2/sign_in"},
			"Location: /oauth2/sign_in?rd=" + url.QueryEscape("/a%2Fb?c=d"), "X-Auth-Request-User",
		},
		"oauth2-proxy as for Traefik": {mockOAuth2Proxy, Login{URI: "/", Prefix: "/oauth2"}, "sign in for " + back, "X-Auth-Request-User"},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 100, func(_ *testing.T, r *rig) {
				r.behind(tt.service, tt.login)
				r.is("without a session", r.literal("SHOP.test.", "/a%2Fb?c=d", "X-Forwarded-Uri: /public"), tt.refusal)
				r.is("a WebSocket without", r.literal("shop.test", "/a%2Fb?c=d", upgrade), tt.refusal)
				r.is("a WebSocket with one", r.literal("shop.test", "/", upgrade, session), "101 Switching")
				r.is("an upload", r.send(stranger, "POST", shop, strings.NewReader("data"), "Cookie", "session=good"), `with "data"`)
				got := r.literal("shop.test", "/", session, tt.user+": forged", "Connection: "+tt.user)
				r.is("with a session", got, tt.user+": admin")
				r.lacks("with a session", got, "forged")
				r.lacks("with a session", got, "private")
				if prefix := tt.login.Prefix; prefix != "" {
					r.is("the prefix", r.literal("shop.test", prefix+"/callback"), "signed in")
					r.is("out of the prefix", r.literal("shop.test", prefix+"/../x"), "400 Bad")
				}
			})
		})
	}
}

func TestIdentityComesOnlyFromTheLogin(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.behind(mockAuthelia, Login{URI: "/api/authz/forward-auth", Headers: []string{"x-user", "Authorization"}})
		for _, at := range [][2]string{{"shop.test", "/public"}, {"shop.test", "/open"}, {"other.test", "/"}} {
			got := r.literal(at[0], at[1], "Remote-User: forged", "remote_groups: forged", "X.User: forged", "X-Authentik-Uid: forged")
			r.is(at[1], got, "200 OK")
			r.lacks(at[1], got, "forged")
		}
		r.is("credentials for the service", r.literal("shop.test", "/", "Authorization: own"), "Www-Authenticate: Basic")
		r.lacks("credentials behind it", r.literal("shop.test", "/public", "Authorization: own"), "own")
		r.is("credentials beside it", r.literal("shop.test", "/open", "Authorization: own"), "Authorization: own")
	})
}

func TestLoginRenewsTheSession(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.behind(mockOAuth2Proxy, Login{URI: "/", Headers: []string{"authorization"}})
		answer, request, _ := strings.Cut(r.literal("shop.test", "/", session), "</>")
		r.is("the answer", answer, "Set-Cookie: session=renewed")
		r.is("the request", request, "Authorization: Bearer token")
	})
}

func TestBrokenLoginLetsNobodyIn(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", nil)
		r.task("hanging", hang)
		r.task("crashing", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		for _, tasks := range [][]string{nil, {"refusing"}, {"hanging"}, {"crashing"}} {
			r.routes(guarded(to("", "web"), Guards{Login: &Login{Runs: true, URI: "/", Tasks: to("", tasks...).Tasks}}))
			r.is(fmt.Sprint(tasks), r.get(shop), "503 the login service has not answered")
		}
	})
}

func TestLoginPrefixKeepsAllow(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("login", nil)
		login := &Login{Prefix: "/oauth2", Tasks: to("", "login").Tasks}
		inner := guarded(to("/a"), Guards{Allow: onlyInside.Allow, Login: login})
		r.routes(inner)
		r.is("alone", r.get(shop+"oauth2/start"), "403")
		r.routes(inner, guarded(to("/b"), Guards{Login: login}))
		r.is("beside a route for all", r.get(shop+"oauth2/start"), "200 login")
	})
}

func TestLoginResponsesHaveTheHeadersOfTheSite(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("login", mockOAuth2Proxy)
		route := guarded(to("", "web"), Guards{Login: &Login{URI: "/", Prefix: "/oauth2", Runs: true, Tasks: to("", "login").Tasks}})
		route.Headers = http.Header{"X-Frame-Options": {"DENY"}, "Cache-Control": {"public"}}
		r.routes(route)
		for _, path := range []string{"/", "/oauth2/callback"} {
			got := r.literal("shop.test", path)
			r.is(path, got, "X-Frame-Options: DENY")
			r.lacks(path, got, "public")
		}
	})
}

func TestChallengesOfTasks(t *testing.T) {
	const challenge = "/.well-known/acme-challenge/of-the-task"
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", mirror)
		r.set(Site{"shop.test", false, []Route{to("", "web")}})
		r.is("a challenge", r.literal("shop.test", challenge), "200 OK")
		r.is("another path", r.literal("shop.test", challenge+"/../../../admin"), "308 Permanent")

		r.set(Site{"shop.test", false, []Route{guarded(to("", "web"), Guards{Basic: &BasicAuth{}})}})
		r.is("with a guard", r.literal("shop.test", challenge), "308 Permanent")
	})
}
