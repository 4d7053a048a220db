package httpproxy

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// steadyLoad sends n POSTs, 50 a second. It counts those that fail or take five seconds, and the others that take over one.
func (r *rig) steadyLoad(n int) (failed, slow int64) {
	c := r.client(stranger)
	c.Timeout = 5 * time.Second
	defer c.CloseIdleConnections()
	var failures, late atomic.Int64
	var clients sync.WaitGroup
	for range n {
		clients.Go(func() {
			began := time.Now()
			resp, err := c.Post(shop, "text/plain", strings.NewReader("order"))
			if err == nil {
				defer resp.Body.Close()
			}
			if err != nil || resp.StatusCode != http.StatusOK {
				failures.Add(1)
			} else if time.Since(began) > time.Second {
				late.Add(1)
			}
		})
		time.Sleep(20 * time.Millisecond)
	}
	clients.Wait()
	return failures.Load(), late.Load()
}

func TestReplicaHangsAndRecovers(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.task("web", func(http.ResponseWriter, *http.Request) {})
		r.task("hangs", hang)
		r.ready("web", "hangs")
		if failed, _ := r.steadyLoad(3000); failed == 0 || failed > 6 {
			t.Errorf("got %d failures in a minute, want 1 to 6", failed)
		}
		var served atomic.Int64
		r.task("hangs", func(http.ResponseWriter, *http.Request) { served.Add(1) })
		time.Sleep(time.Minute)
		if failed, _ := r.steadyLoad(200); failed > 0 || served.Load() < 50 {
			t.Errorf("when it has recovered, %d of 200 fail and it serves %d, want none and about half", failed, served.Load())
		}
	})
}

func TestPlugIsPulled(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		var served atomic.Int64
		r.task("web", func(http.ResponseWriter, *http.Request) { served.Add(1) })
		r.ready("web", "silent")
		if failed, slow := r.steadyLoad(750); failed+slow > 0 || served.Load() != 750 {
			t.Errorf("got %d failed, %d slow and %d served requests, want all 750 served once and in time", failed, slow, served.Load())
		}
	})
}
