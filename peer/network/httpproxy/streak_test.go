package httpproxy

import (
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

func TestFailingTasks(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		var broken atomic.Int32 // the number of tasks that respond with errors
		for i, name := range []string{"a", "b"} {
			r.task(name, func(w http.ResponseWriter, req *http.Request) {
				if i < int(broken.Load()) {
					answer500(w, req)
				}
			})
		}
		r.ready("a", "b")
		first := []string{to("", "a").Tasks[0].Attempt}

		for _, step := range []struct {
			name    string
			broken  int32
			seconds int
			want    []string
		}{
			{"a burst of errors", 1, 20, nil},
			{"lasting errors", 1, 20, first},
			{"recovery", 0, 10, nil},
			{"a fault reaches one task", 1, 10, nil},
			{"and then the other", 2, 25, nil},
			{"the other recovers", 1, 10, first},
		} {
			broken.Store(step.broken)
			r.failuresOf(10*step.seconds, 100*time.Millisecond)
			if got := r.FailingTasks(); !slices.Equal(got, step.want) {
				t.Errorf("%s: got %q, want %q", step.name, got, step.want)
			}
		}

		time.Sleep(streakKept)
		if got := r.FailingTasks(); len(got) > 0 {
			t.Errorf("without requests: got %q, want none", got)
		}
	})
}
