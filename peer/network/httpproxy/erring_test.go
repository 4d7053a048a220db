package httpproxy

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// failuresOf sends requests at a fixed interval, and returns how many have failed.
func (r *rig) failuresOf(requests int, every time.Duration) int {
	var failed atomic.Int32
	var clients sync.WaitGroup
	for range requests {
		clients.Go(func() {
			if !strings.HasPrefix(r.get(shop), "200") {
				failed.Add(1)
			}
		})
		time.Sleep(every)
	}
	clients.Wait()
	return int(failed.Load())
}

func answerSlowly(http.ResponseWriter, *http.Request) { time.Sleep(300 * time.Millisecond) }

func answer500(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }

func TestReplicaWithErrorsIsAvoided(t *testing.T) {
	for _, every := range []time.Duration{10 * time.Millisecond, 50 * time.Millisecond, time.Minute} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			var healed atomic.Bool
			var served atomic.Int32
			r.task("good", answerSlowly)
			r.task("bad", func(w http.ResponseWriter, req *http.Request) {
				if !healed.Load() {
					answer500(w, req)
					return
				}
				served.Add(1)
			})
			r.ready("good", "bad")

			failed := r.failuresOf(400, every)
			t.Logf("a request every %v: %d of 400 failed", every, failed)
			if failed > 20 {
				t.Errorf("got %d failures, want at most 20", failed)
			}

			healed.Store(true)
			r.failuresOf(400, every)
			if got := served.Load(); got < 100 {
				t.Errorf("after its recovery the task got %d of 400 requests, want at least 100", got)
			}
		})
	}
}

func TestErrorsOfAllReplicasExcludeNone(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		var served [2]atomic.Int32
		for i, name := range []string{"a", "b"} {
			r.task(name, func(w http.ResponseWriter, req *http.Request) {
				served[i].Add(1)
				answer500(w, req)
			})
		}
		r.ready("a", "b")

		r.failuresOf(200, time.Millisecond)
		if a, b := served[0].Load(), served[1].Load(); a+b != 200 || min(a, b) < 50 {
			t.Errorf("the tasks got %d and %d requests, want about 100 each", a, b)
		}
	})
}

func TestBadVersionStaysVisible(t *testing.T) {
	for name, tt := range map[string]struct{ canaries, least, most int }{
		"an update": {0, sampleSize, sampleSize + 1},
		"a canary":  {1, 50, 150},
	} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.task("new", answer500)
			r.task("old", nil)
			route := to("", "new", "old")
			route.Versions = map[Task]string{route.Tasks[0]: "2", route.Tasks[1]: "1"}
			route.Canaries = route.Tasks[:tt.canaries]
			r.routes(route)

			if got := r.failuresOf(200, time.Millisecond); got < tt.least || got > tt.most {
				t.Errorf("%s got %d of 200 requests, want %d to %d", name, got, tt.least, tt.most)
			}
		})
	}
}
