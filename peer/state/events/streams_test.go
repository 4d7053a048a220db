package events_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	goruntime "runtime"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/peer/state/events"
)

// eventService is an API service that only has events and a version.
type eventService struct {
	api.Service
	log *events.Log
}

func (s eventService) Events(ctx context.Context, f api.EventFilter, each func(api.Event) error) error {
	return s.log.Follow(ctx, f, each)
}

func (s eventService) Version(context.Context) (api.Version, error) { return api.Version{}, nil }

// Sizes for TestAThousandStreams.
const (
	streams     = 1000
	slowStreams = 40                      // ask for all task events, but do not read
	fastStreams = 10                      // read all task events; all other streams ask for events that never happen
	perStream   = 128 << 10               // bytes
	happening   = events.MaxEvents + 6000 // events, more than are kept
)

// TestAThousandStreams opens many streams of events, and lets more events happen than are kept.
// Some clients do not read their streams. These are cut, while the others miss no event. The memory
// stays bounded, and other requests do not wait.
func TestAThousandStreams(t *testing.T) {
	testkit.Long(t)
	testkit.InVirtualTime(t, func(t *testing.T) {
		s := serve(t)
		before := heap()
		slow, readers := s.openStreams(t)
		idle := heap()
		if each := int(idle-before) / streams; idle > before && each > perStream {
			t.Errorf("an idle stream takes %d bytes of memory, want at most %d", each, perStream)
		}

		for n := 0; n < happening; n += 500 {
			fill(s.log, min(500, happening-n), "web")
			time.Sleep(100 * time.Millisecond) // then each stream has sent all events, or waits for its reader
			begun := time.Now()
			s.ask(t)
			if time.Since(begun) > 0 {
				t.Fatalf("after %d events another request waited for %v, want an answer at once", n, time.Since(begun))
			}
		}
		readers.Wait()
		busy := heap()
		t.Logf("%d streams: %d KiB each while idle, %d KiB with %d events", streams, (idle-before)/streams>>10, (busy-before)/streams>>10,
			events.MaxEvents)
		if grown := int64(busy) - int64(idle); grown > 4*events.MaxBytes {
			t.Errorf("the events take %d bytes of memory, want at most %d", grown, 4*events.MaxBytes)
		}
		for _, c := range slow {
			readToCut(t, c)
		}
	})
}

// BenchmarkRequestBesideStreams measures an event and another request while a thousand streams are open.
func BenchmarkRequestBesideStreams(b *testing.B) {
	s := serve(b)
	for range streams {
		s.openStream(b, "type=alarm")
	}
	for b.Loop() {
		fill(s.log, 1, "web")
		s.ask(b)
	}
}

// server serves the API on a network in memory, where a writer waits for its reader after 256 KiB.
type server struct {
	log     *events.Log
	machine *memnet.Node
	addr    string
}

func serve(t testing.TB) *server {
	t.Helper()
	s := &server{log: events.NewLog("boot", time.Now(), nil), machine: memnet.New(1).Node("n1")}
	l, err := s.machine.Listen(7070)
	testkit.Must(t, err)
	s.addr = l.Addr().String()
	srv := rest.NewServer(rest.Config{Service: eventService{log: s.log}, View: func() api.View {
		return api.View{Name: "n1"}
	}, Log: testkit.Quiet()}).HTTP()
	served := make(chan error, 1)
	go func() { served <- srv.Serve(l) }()
	t.Cleanup(func() {
		srv.Close()
		<-served
	})
	return s
}

// get sends a request over a new connection, which stays open until the test ends.
func (s *server) get(t testing.TB, path, accept string) (net.Conn, *bufio.Reader) {
	t.Helper()
	c, err := s.machine.Dial(t.Context(), "tcp", s.addr)
	testkit.Must(t, err)
	t.Cleanup(func() { c.Close() })
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: localhost\r\nAccept: %s\r\n\r\n", path, accept)
	return c, bufio.NewReaderSize(c, 1<<10)
}

// openStreams opens all streams. It returns the slow ones, and the goroutines that read the fast ones.
func (s *server) openStreams(t *testing.T) (slow []net.Conn, readers *sync.WaitGroup) {
	t.Helper()
	readers = new(sync.WaitGroup)
	for range slowStreams {
		c, _ := s.openStream(t, "type=task")
		slow = append(slow, c)
	}
	for range fastStreams {
		_, r := s.openStream(t, "type=task")
		readers.Go(func() { countEvents(t, r) })
	}
	for range streams - slowStreams - fastStreams {
		s.openStream(t, "type=alarm")
	}
	return slow, readers
}

// openStream asks for events, and returns after the first mark.
func (s *server) openStream(t testing.TB, filter string) (net.Conn, *bufio.Reader) {
	t.Helper()
	c, r := s.get(t, "/v1/events?"+filter, "application/x-ndjson")
	for {
		line, err := r.ReadSlice('\n')
		testkit.Must(t, err)
		if bytes.Contains(line, []byte(`"mark"`)) {
			return c, r
		}
	}
}

// ask sends another request over a new connection, and waits for the answer.
func (s *server) ask(t testing.TB) {
	t.Helper()
	c, r := s.get(t, "/v1/version", "application/json")
	defer c.Close()
	res, err := http.ReadResponse(r, nil)
	testkit.Must(t, err)
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(&api.Version{}); err != nil || res.StatusCode != http.StatusOK {
		t.Errorf("another request got %s, %v, want the version", res.Status, err)
	}
}

// countEvents reads until all events have come.
func countEvents(t *testing.T, r *bufio.Reader) {
	for seen := 0; seen < happening; {
		line, err := r.ReadSlice('\n')
		if err != nil || bytes.Contains(line, []byte(`"reset"`)) {
			t.Errorf("a reader that keeps up was cut after %d events: %s, %v", seen, line, err)
			return
		}
		if bytes.Contains(line, []byte(`"task.running"`)) {
			seen++
		}
	}
}

// readToCut reads a stream that was not read before, and checks that the server has cut it. The
// stream ends with a reset or, if nothing could be sent for too long, in the middle of an event.
func readToCut(t *testing.T, c net.Conn) {
	_ = c.SetReadDeadline(time.Now().Add(time.Minute))
	r, seen := bufio.NewReader(c), 0
	for {
		line, err := r.ReadBytes('\n')
		var timeout net.Error
		switch {
		case bytes.Contains(line, []byte(`"reset"`)):
			return
		case errors.As(err, &timeout) && timeout.Timeout():
			t.Errorf("the stream of a slow reader was not cut: it goes on after %d events", seen)
			return
		case err != nil:
			return
		case bytes.Contains(line, []byte(`"task.running"`)):
			seen++
			if seen == happening {
				t.Errorf("a slow reader was sent all %d events", seen)
				return
			}
		}
	}
}

// heap returns the bytes in use after a garbage collection, with stacks.
func heap() uint64 {
	goruntime.GC()
	var m goruntime.MemStats
	goruntime.ReadMemStats(&m)
	return m.HeapAlloc + m.StackInuse
}
