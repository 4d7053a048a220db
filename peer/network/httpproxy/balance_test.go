package httpproxy

import (
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

// A serialTask handles ten ordinary requests a second, one at a time, and holds all others open.
type serialTask struct {
	turn                    chan struct{}
	requests, slow, holding atomic.Int32
}

func (s *serialTask) serve(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/" {
		began := time.Now()
		s.requests.Add(1)
		s.turn <- struct{}{}
		time.Sleep(100 * time.Millisecond)
		<-s.turn
		if time.Since(began) > 300*time.Millisecond {
			s.slow.Add(1)
		}
		return
	}

	s.holding.Add(1)
	conn, _, _ := http.NewResponseController(w).Hijack()
	defer conn.Close()
	switch r.URL.Path {
	case "/socket":
		fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	case "/events", "/download":
		fmt.Fprint(conn, "HTTP/1.1 200 OK\r\n\r\n")
	}
	_, _ = io.Copy(io.Discard, conn)
}

func TestNewReplicaBesideOpenStreams(t *testing.T) {
	for path, tt := range map[string]struct {
		header     string
		newStreams int32 // of the next 30, how many the new task gets at least
	}{
		"socket":   {"Connection: Upgrade\r\nUpgrade: websocket\r\n", 30},
		"events":   {"Accept: text/event-stream\r\n", 30},
		"download": {"", 30},
		"poll":     {"", 10},
	} {
		t.Run(path, func(t *testing.T) {
			virtual(t, 1000, func(t *testing.T, r *rig) {
				tasks := map[string]*serialTask{}
				for _, name := range []string{"a", "b", "new"} {
					tasks[name] = &serialTask{turn: make(chan struct{}, 1)}
					r.task(name, tasks[name].serve)
				}
				open := func(streams int) {
					for range streams {
						conn := r.dial(stranger, false)
						fmt.Fprintf(conn, "GET /%s HTTP/1.1\r\nHost: shop.test\r\n%s\r\n", path, tt.header)
						go io.Copy(io.Discard, conn)
						time.Sleep(time.Millisecond)
					}
				}

				r.ready("a", "b")
				open(160)
				time.Sleep(15 * time.Second)
				r.ready("a", "b", "new")
				r.failuresOf(300, time.Second/14)
				for name, task := range tasks {
					if got, slow := task.requests.Load(), task.slow.Load(); got < 30 || slow > 0 {
						t.Errorf("%s got %d requests, of which %d were slow; want at least 30, and none slow", name, got, slow)
					}
				}

				open(30)
				if got := tasks["new"].holding.Load(); got < tt.newStreams {
					t.Errorf("the new task got %d of 30 new streams, want at least %d", got, tt.newStreams)
				}
			})
		})
	}
}
