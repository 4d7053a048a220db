package httpproxy

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/exitae337/orchestergo/api"
)

func TestCanaryGetsItsShareBesideStreams(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.task("new", nil)
		r.task("old", func(w http.ResponseWriter, req *http.Request) {
			if req.Method == http.MethodPost { // a stream that stays open
				_ = http.NewResponseController(w).Flush()
				hang(w, req)
			}
		})
		r.ready("old")
		r.later("POST", "")

		route := to("", "new", "old")
		route.Trial = "2"
		route.Canaries = route.Tasks[:1]
		r.set(Site{"shop.test", true, []Route{route}})
		for range 200 {
			r.get("http://shop.test/")
			synctest.Wait()
		}

		// The bounds are seven standard deviations from the mean.
		if got := r.CanaryStats()[0].Canary.Total; got < 50 || got > 150 {
			t.Errorf("the canary got %d of 200 requests, want about half", got)
		}
	})
}

func TestRequestsOfCanaries(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.task("old", nil)
		r.task("bad", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
		try := func(version, canary string) api.CanaryStats {
			route := to("", canary, "old")
			route.Trial, route.Canaries = version, route.Tasks[:1]
			r.set(Site{"shop.test", true, []Route{route}})
			for range 50 {
				r.get("http://shop.test/")
			}
			return r.CanaryStats()[0]
		}
		try("2", "bad")
		got := try("2", "bad")
		if c, s := got.Canary, got.Stable; c.Total == 0 || c.Failed != c.Total || s.Failed != 0 || c.Total+s.Total != 100 {
			t.Errorf("got %+v, want 100 requests, of which just those of the canary have failed", got)
		}
		got = try("3", "closed")
		if got.Canary.Failed == 0 || got.Stable != (api.RequestCount{Total: 50}) {
			t.Errorf("got %+v, want a new count, with failures of the canary although the old task has answered all 50", got)
		}
		r.ready("old")
		if got := r.CanaryStats(); len(got) > 0 {
			t.Errorf("got %+v without canaries, want nothing", got)
		}
	})
}
