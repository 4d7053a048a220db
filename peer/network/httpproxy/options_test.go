package httpproxy

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestStrip(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", mirror)
		route := to("/app", "web")
		route.Strip = true
		r.routes(route)
		for path, want := range map[string]string{
			"/app": "/", "/app/": "/", "/app?a;b": "/?a;b", "/%61pp/a%2Fb|": "/a%2Fb%7C", "/app%2Fx": "/x",
			"/app//x": "//x", "/app/app": "/app",
		} {
			got := r.literal("shop.test", path, "X-Forwarded-Prefix: /forged")
			r.is(path, got, "<"+want+">")
			r.is(path, got, "X-Forwarded-Prefix: /app\r")
		}
	})
}

func TestRedirectWithPath(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		routes := []Route{
			{Path: "/.well-known/caldav", RedirectPath: "/remote.php/dav/"}, {Path: "/old", RedirectPath: "/"},
			{Redirect: "blog.test", RedirectPath: "/shop"},
		}
		r.set(Site{"shop.test", true, routes}, Site{"secure.test", false, routes})
		for from, want := range map[string]string{
			shop + ".well-known/caldav":         shop + "remote.php/dav/",
			shop + ".well-known/caldav/a%2Fb?c": shop + "remote.php/dav/a%2Fb?c",
			shop + "old//other.test":            shop + "/other.test",
			shop + "x":                          "http://blog.test/shop/x",
			"http://secure.test:8080/old":       "https://secure.test/",
			"https://secure.test:8443/old":      "https://secure.test:8443/",
		} {
			r.is(from, r.get(from)+"$", "308 "+want+"$")
		}
	})
}

func TestHeadersOfAnswers(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Server", "of the task")
			w.Header().Set("Cache-Control", "of the task")
		})
		route := to("", "web")
		route.Headers = http.Header{"Cache-Control": {"max-age=60"}, "Server": {""}, "X-Frame-Options": {"DENY"}}
		r.routes(route)
		got := r.literal("shop.test", "/")
		r.is("an answer", got, "Cache-Control: max-age=60")
		r.lacks("an answer", got, "of the task")
		r.lacks("an answer", got, "Server")
		r.routes(guarded(route, onlyInside))
		got = r.literal("shop.test", "/")
		r.is("a refusal", got, "X-Frame-Options: DENY")
		r.is("a refusal", got, "Cache-Control: no-store")
	})
}

func TestSticky(t *testing.T) {
	virtual(t, 100, func(t *testing.T, first *rig) {
		second := newRig(t, 100)
		route := to("", "web.0", "web.1", "web.2", "dead")
		route.Sticky = true
		for _, r := range []*rig{first, second} {
			for _, task := range route.Tasks[:3] {
				r.task(task.Attempt, nil)
			}
			r.routes(route)
		}
		answer := regexp.MustCompile(`(?s)Set-(Cookie: \w+=\w+); Path=/; HttpOnly; SameSite=Lax.*(web\.\d)`)
		for _, old := range []string{"", "unknown", route.Tasks[3].tag()} {
			got := first.literal("shop.test", "/", "Cookie: "+stickyCookie("web")+"="+old)
			found := answer.FindStringSubmatch(got)
			if found == nil {
				t.Fatalf("with the cookie %q: got %q, want a new one", old, got)
			}
			for range 20 {
				got := second.literal("shop.test", "/", found[1])
				second.is("on another node", got, found[2])
				second.lacks("on another node", got, "Set-Cookie")
			}
		}
	})
}

func TestUnavailablePage(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		for _, runs := range []bool{true, false} {
			r.routes(Route{Runs: runs})
			for accept, want := range map[string]string{"text/html,*/*;q=0.8": "<h1>This site is", "*/*": "\nno task is ready\n"} {
				got := r.literal("shop.test", "/", "Accept: "+accept)
				r.is(accept, got, "503 Service")
				r.is(accept, got, "Retry-After: 10")
				r.is(accept, got, want)
			}
		}
	})
}

func TestTLSAndOutsideServers(t *testing.T) {
	plain := httptest.NewServer(http.HandlerFunc(mirror))
	defer plain.Close()
	secure := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Spoken", r.Proto+" with "+r.TLS.ServerName)
		mirror(w, r)
	}))
	secure.EnableHTTP2 = true
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	r := newRig(t, 100)
	self, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer self.Close()
	go func() {
		for c, err := self.Accept(); err == nil; c, err = self.Accept() {
			r.Serve(c, false)
		}
	}()
	at := func(text string) *url.URL {
		u, err := url.Parse(text)
		testkit.Must(t, err)
		return u
	}
	task := func(s *httptest.Server) []Task { return to("", at(s.URL).Host).Tasks }
	for name, tt := range map[string]struct {
		route      Route
		path, want string
	}{
		"a task":               {Route{Tasks: task(secure), TLS: true}, "/", "HTTP/1.1 with shop.test"},
		"a task with HTTP/2":   {Route{Tasks: task(secure), TLS: true, H2C: true}, "/", "HTTP/2.0 with shop.test"},
		"a task without TLS":   {Route{Tasks: task(plain), TLS: true}, "/", "502 Bad"},
		"a server":             {Route{To: at(plain.URL)}, "/a%2Fb?c", "</a%2Fb?c> at shop.test"},
		"a path of it":         {Route{To: at(plain.URL + "/my%20files/"), Path: "/nas", Strip: true}, "/nas/a%2Fb", "</my%20files/a%2Fb>"},
		"above that path":      {Route{To: at(plain.URL + "/files")}, "/../x", "400 Bad"},
		"an untrusted server":  {Route{To: at(secure.URL)}, "/", "the server has not answered"},
		"an unverified server": {Route{To: at(secure.URL), TLS: true}, "/", "200 OK"},
		"the proxy itself":     {Route{To: at("http://" + self.Addr().String())}, "/", "508 Loop"},
	} {
		tt.route.Runs = true
		r.routes(tt.route)
		r.is(name, r.literal("shop.test", tt.path), tt.want)
	}
	r.routes(Route{To: at(secure.URL), TLS: true})
	r.is("a WebSocket", r.literal("shop.test", "/", upgrade), "101 Switching")
}

func TestOutcomes(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		seen := make(chan string, 1)
		r.cfg.Observe = func(_ *http.Request, o Outcome) {
			seen <- fmt.Sprintf("%s %d %d %s/%s %q %v", o.Client, o.Status, o.Bytes, o.Job, o.Task, o.Reason, o.Err)
		}
		r.task("good", nil)
		r.routes(to("/good", "good"), to("/dead", "dead"), guarded(to("/admin", "good"), onlyInside),
			guarded(to("/sso", "good"), Guards{Login: &Login{Runs: true, URI: "/"}}))
		for path, want := range map[string]string{
			"sso":   `503 0 web/ "the login service has not answered" no task is ready`,
			"good":  `200 8 web/good "" <nil>`,
			"dead":  `503 0 web/dead "no task is ready" refused`,
			"admin": `403 0 web/ "the address of the client is not allowed" <nil>`,
			"none":  `404 0 / "no job has this path" <nil>`,
		} {
			r.send(stranger, "POST", shop+path, strings.NewReader("data"))
			r.is(path, <-seen, stranger+" "+want)
		}
	})
}
