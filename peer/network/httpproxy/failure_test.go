package httpproxy

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestWhoIsToBlame(t *testing.T) {
	const (
		post         = "POST / HTTP/1.1\r\nHost: shop.test\r\n"
		client, task = "[0 0 0 1 0] 0", "[0 0 0 0 1] 1" // requests by class, and failures of the canary
	)
	for name, tt := range map[string]struct {
		sends          string
		waits          time.Duration
		answer, counts string
	}{
		"a stalled upload":     {post + "Content-Length: 9\r\n\r\nhalf", time.Hour, "408 Request Timeout", client},
		"a malformed one":      {post + "Transfer-Encoding: chunked\r\n\r\nhalf\r\n", time.Hour, "400 Bad Request", client},
		"one that is given up": {post + "Content-Length: 9\r\n\r\nhalf", stallTime / 2, "", client},
		"an impatient client":  {getShop, hangTime / 2, "", client},
		"a task that hangs":    {getShop, hangTime, "", task},
		"the same at a POST":   {post + "Content-Length: 5\r\n\r\nwhole", hangTime, "", task},
	} {
		virtual(t, 100, func(_ *testing.T, r *rig) {
			r.task("web", hang)
			route := to("", "web")
			route.Trial, route.Canaries = "next", route.Tasks
			r.set(Site{"shop.test", true, []Route{route}})
			c := r.dial(stranger, false)
			fmt.Fprint(c, tt.sends)
			time.AfterFunc(tt.waits, func() { c.Close() })
			answer, _ := io.ReadAll(c)
			synctest.Wait()
			r.is(name, string(answer), tt.answer)
			r.is(name, fmt.Sprint(r.Stats()["web"].ByClass, r.CanaryStats()[0].Canary.Failed), tt.counts)
		})
	}
}

func TestUploadStallsOverHTTP2(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", hang)
		r.set(Site{"shop.test", false, []Route{to("", "web")}})
		body, _ := io.Pipe()
		r.is("the answer", r.send(stranger, "POST", "https://shop.test/", body), "408")
	})
}

func TestLogSaysWhyRequestsFail(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.answerWith("SSH-2.0\r\n")
		for range 2 * logBurst {
			r.is("the answer", r.post(""), "502")
		}
		if got := len(r.logged.AllEntries()); got != logBurst {
			t.Fatalf("the log has %d lines, want %d", got, logBurst)
		}
		r.is("the log", fmt.Sprint(r.logged.LastEntry().Data), `malformed HTTP response "SSH-2.0" job:web status:502 task:web`)
		r.ready("closed")
		r.is("the answer", r.get(shop+"secret?secret"), "503")
		r.is("the log", fmt.Sprint(r.logged.LastEntry().Data), "map[after:10s domain:shop.test error:refused job:web status:503 task:closed]")
	})
}
