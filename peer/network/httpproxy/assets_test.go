package httpproxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// versioned returns a route to tasks that are named after their version, such as "1a" and "1b" for version 1.
func versioned(names ...string) Route {
	route := to("", names...)
	route.Versions = map[Task]string{}
	for _, task := range route.Tasks {
		route.Versions[task] = task.Attempt[:1]
	}
	return route
}

// apps starts tasks whose page names a script that only their version has. It returns the number of their requests.
func (r *rig) apps(names ...string) *atomic.Int32 {
	requests := new(atomic.Int32)
	for _, name := range names {
		script := "app-" + name[:1] + ".js"
		r.task(name, func(w http.ResponseWriter, req *http.Request) {
			requests.Add(1)
			switch req.URL.Path {
			case "/":
				fmt.Fprint(w, script)
			case "/" + script:
				http.SetCookie(w, &http.Cookie{Name: "session", Value: name})
				fmt.Fprint(w, "code")
			default:
				http.NotFound(w, req)
			}
		})
	}
	return requests
}

func TestVisitsKeepTheirScripts(t *testing.T) {
	for _, h2c := range []bool{false, true} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.apps("1a", "1b", "2a", "2b")
			ready := func(names ...string) {
				route := versioned(names...)
				route.H2C = h2c
				r.routes(route)
			}

			// Each task is replaced while 50 visitors are between the page and its script.
			lost := 0
			ready("1a", "1b")
			for _, next := range [][]string{{"2a", "1b"}, {"2a", "1b"}, {"2a", "2b"}, {"2a", "2b"}} {
				var scripts []string
				for range 50 {
					scripts = append(scripts, strings.TrimPrefix(r.get(shop), "200 "))
				}
				ready(next...)
				for _, script := range scripts {
					if r.get(shop+script) != "200 code" {
						lost++
					}
				}
			}
			if lost > 0 {
				t.Errorf("h2c %t: %d of 200 visits lost their script, want 0", h2c, lost)
			}

			synctest.Wait()
			if got, want := r.Stats()["web"].ByClass, [5]uint64{1: 400}; got != want {
				t.Errorf("h2c %t: got the requests %v by class, want %v", h2c, got, want)
			}
			for _, b := range r.backends {
				if got := b.Open(); got != 0 {
					t.Errorf("h2c %t: task %s has %d open requests, want 0", h2c, b.key.Attempt, got)
				}
			}
		})
	}
}

func TestWhichNotFoundIsRepeated(t *testing.T) {
	withCanary := versioned("2a", "1a", "1b")
	withCanary.Trial, withCanary.Canaries = "2", withCanary.Tasks[:1]
	withUnknown := versioned("1a", "2a")
	withUnknown.Versions[withUnknown.Tasks[0]] = ""

	for name, c := range map[string]struct {
		route        Route
		method, body string
		want         int32 // requests to tasks for each one of a client
	}{
		"GET":             {versioned("1a", "1b", "2a", "2b"), "GET", "", 2},
		"HEAD":            {versioned("1a", "2a"), "HEAD", "", 2},
		"three versions":  {versioned("1a", "2a", "3a"), "GET", "", 2},
		"DELETE":          {versioned("1a", "2a"), "DELETE", "", 1},
		"GET with a body": {versioned("1a", "2a"), "GET", "query", 1},
		"no update":       {versioned("1a", "1b"), "GET", "", 1},
		"canary":          {withCanary, "GET", "", 1},
		"unknown version": {withUnknown, "GET", "", 1},
	} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			requests := r.apps("1a", "1b", "2a", "2b", "3a")
			r.routes(c.route)
			for range 40 {
				r.is(name, r.send(stranger, c.method, shop+"typo", strings.NewReader(c.body)), "404")
			}
			if got := requests.Load(); got != 40*c.want {
				t.Errorf("%s: the tasks got %d requests, want %d", name, got, 40*c.want)
			}
		})
	}
}

func TestReplacedVersionIsAskedBriefly(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.apps("1a", "2a")
		r.routes(versioned("1a"))
		r.routes(versioned("2a"))
		time.Sleep(leavingTime / 2)
		r.routes(versioned("2a"))
		r.is("before the stop signal", r.get(shop+"app-1.js"), "200 code")

		time.Sleep(leavingTime / 2)
		r.is("after the stop signal", r.get(shop+"app-1.js"), "404")

		withCanary := versioned("1a", "2a")
		withCanary.Trial, withCanary.Canaries = "1", withCanary.Tasks[:1]
		r.routes(withCanary)
		r.routes(versioned("2a"))
		r.is("after the rollback of a canary", r.get(shop+"app-1.js"), "404")
	})
}

func TestNotFoundCrossesOnlyAfterAPromotion(t *testing.T) {
	for current, want := range map[string]int32{"1": 40, "2": 80} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			requests := r.apps("1a", "2a")
			route := versioned("2a", "1a")
			route.Current, route.Trial, route.Canaries = "2", "2", route.Tasks[:1]
			r.routes(route)

			route.Current, route.Trial, route.Canaries = current, "", nil
			r.routes(route)
			r.routes(route)
			for range 40 {
				r.is("a typo", r.get(shop+"typo"), "404")
			}
			if got := requests.Load(); got != want {
				t.Errorf("with the version %s: the tasks got %d requests, want %d", current, got, want)
			}
		})
	}
}

// stuckTo1a returns a sticky route to two versions, and the cookie that leads to the task 1a.
func stuckTo1a() (route Route, cookie string) {
	route = versioned("1a", "2a")
	route.Sticky = true
	return route, stickyCookie(route.Job) + "=" + route.Tasks[0].tag()
}

func TestNotFoundOutlivesAFaultyVersion(t *testing.T) {
	for name, other := range map[string]http.HandlerFunc{
		"refuses": nil,
		"hangs":   hang,
		"crashes": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"fails":   func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) },
		"has an endless 404": func(w http.ResponseWriter, req *http.Request) {
			w.WriteHeader(http.StatusNotFound)
			_ = http.NewResponseController(w).Flush()
			hang(w, req)
		},
	} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.apps("1a")
			if other != nil {
				r.task("2a", other)
			}
			route, cookie := stuckTo1a()
			r.routes(route)

			began := time.Now()
			r.is(name, r.send(stranger, "GET", shop+"typo", nil, "Cookie", cookie), "404 404 page not found")
			if got := time.Since(began); got > otherVersionTime {
				t.Errorf("%s: the response took %s, want at most %s", name, got, otherVersionTime)
			}
		})
	}
}

func TestOtherVersionLeavesTheSession(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.apps("1a", "2a")
		route, cookie := stuckTo1a()
		r.routes(route)

		req, err := http.NewRequest(http.MethodGet, shop+"app-2.js", nil)
		testkit.Must(t, err)
		req.Header.Set("Cookie", cookie)
		resp, err := r.client(stranger).Do(req)
		testkit.Must(t, err)
		defer resp.Body.Close()

		body, _ := io.ReadAll(resp.Body)
		if string(body) != "code" || len(resp.Cookies()) > 0 {
			t.Errorf("got %q with the cookies %v, want the script without cookies", body, resp.Cookies())
		}
	})
}

func TestReplacesNotFound(t *testing.T) {
	for status, want := range map[int][2]bool{ // without and with a session
		200: {true, true}, 206: {true, true}, 304: {true, true},
		101: {true, false}, 302: {true, false}, 401: {true, false},
		404: {false, false}, 500: {false, false}, 503: {false, false},
	} {
		if got := [2]bool{replacesNotFound(status, false), replacesNotFound(status, true)}; got != want {
			t.Errorf("status %d: got %v, want %v", status, got, want)
		}
	}
}
