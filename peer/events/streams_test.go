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
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/peer/events"
	"github.com/exitae337/orchestergo/scenarios/testkit"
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

// Times and sizes for TestAThousandStreams.
const (
	streams     = 1000
	slowStreams = 40                      // ask for all task events, but do not read
	fastStreams = 10                      // read all task events; all other streams ask for events that never happen
	perStream   = 128 << 10               // bytes
	happening   = events.MaxEvents + 6000 // events, more than are kept
	slowest     = 10 * time.Second        // answer to another request on a busy machine; a slow reader is cut after 30 s
)

// TestAThousandStreams opens many streams of events, and lets more events happen than are kept.
// Some clients do not read their streams. These are cut, while the others miss no event. The memory
// stays bounded, and other requests do not wait.
func TestAThousandStreams(t *testing.T) {
	l := events.NewLog("boot", time.Now(), nil)
	addr := serveSlowly(t, eventService{log: l})
	var readers sync.WaitGroup
	before := heap()
	slow := make([]net.Conn, 0, slowStreams)
	var read [fastStreams]atomic.Int64
	all := make([]net.Conn, 0, streams)
	for i := range streams {
		filter := "type=alarm"
		if i < slowStreams+fastStreams {
			filter = "type=task"
		}
		c, r := openStream(t, addr, filter)
		all = append(all, c)
		switch {
		case i < slowStreams:
			_ = c.(*net.TCPConn).SetReadBuffer(256 << 10)
			slow = append(slow, c)
		case i < slowStreams+fastStreams:
			readers.Go(func() { countEvents(t, r, &read[i-slowStreams]) })
		}
	}
	idle := heap()
	if each := int(idle-before) / streams; idle > before && each > perStream {
		t.Errorf("an idle stream takes %d bytes of memory, want at most %d", each, perStream)
	}

	stop := make(chan struct{})
	var took []time.Duration
	var asking sync.WaitGroup
	asking.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(10 * time.Millisecond):
				took = append(took, askOnce(t, addr))
			}
		}
	})
	for n := range happening / 100 {
		fill(l, 100, "web")
		for i := range read { // wait until no fast reader is more than 3,000 events behind
			for read[i].Load() < int64(n-30)*100 {
				<-time.After(time.Millisecond)
			}
		}
	}
	readers.Wait()
	close(stop)
	asking.Wait()
	worst := slices.Max(took)
	busy := heap()
	t.Logf("%d streams: %d KiB each while idle, %d KiB with %d events; %d other requests, the slowest took %v",
		streams, (idle-before)/streams>>10, (busy-before)/streams>>10, events.MaxEvents, len(took), worst)
	if worst > slowest {
		t.Errorf("another request took %v, want at most %v", worst, slowest)
	}
	if grown := int64(busy) - int64(idle); grown > 4*events.MaxBytes {
		t.Errorf("the events take %d bytes of memory, want at most %d", grown, 4*events.MaxBytes)
	}
	for _, c := range slow {
		readToCut(t, c)
	}
	for _, c := range all {
		c.Close()
	}
}

// serveSlowly serves the API. The first clients get small buffers in the kernel, so that the server
// soon notices if they do not read.
func serveSlowly(t *testing.T, svc api.Service) string {
	t.Helper()
	l := testkit.Listen(t)
	srv := rest.NewServer(rest.Config{Service: svc, View: func() api.View { return api.View{Name: "n1"} }, Log: testkit.Quiet()}).HTTP()
	conns := 0 // one goroutine accepts them
	srv.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		if conns++; conns <= slowStreams {
			_ = c.(*net.TCPConn).SetWriteBuffer(64 << 10)
		}
		return ctx
	}
	served := make(chan error, 1)
	go func() { served <- srv.Serve(l) }()
	t.Cleanup(func() {
		srv.Close()
		<-served
	})
	return l.Addr().String()
}

// openStream asks for events, and returns after the first mark.
func openStream(t *testing.T, addr, filter string) (net.Conn, *bufio.Reader) {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	testkit.Must(t, err)
	t.Cleanup(func() { c.Close() })
	fmt.Fprintf(c, "GET /v1/events?%s HTTP/1.1\r\nHost: localhost\r\nAccept: application/x-ndjson\r\n\r\n", filter)
	r := bufio.NewReaderSize(c, 1<<10)
	for {
		line, err := r.ReadSlice('\n')
		testkit.Must(t, err)
		if bytes.Contains(line, []byte(`"mark"`)) {
			return c, r
		}
	}
}

// countEvents reads until all events have come. After an error, it lets the test go on without it.
func countEvents(t *testing.T, r *bufio.Reader, read *atomic.Int64) {
	for seen := 0; seen < happening; {
		line, err := r.ReadSlice('\n')
		if err != nil || bytes.Contains(line, []byte(`"reset"`)) {
			t.Errorf("a reader that keeps up was cut after %d events: %s, %v", seen, line, err)
			read.Store(happening)
			return
		}
		if bytes.Contains(line, []byte(`"task.running"`)) {
			seen++
			read.Add(1)
		}
	}
}

// askOnce sends another request over a new connection, and returns how long the answer took.
func askOnce(t *testing.T, addr string) time.Duration {
	begun := time.Now()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := client.Get("http://" + addr + "/v1/version")
	if err != nil {
		t.Error(err)
		return 0
	}
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(&api.Version{}); err != nil {
		t.Error(err)
	}
	return time.Since(begun)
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
			if seen++; seen == happening {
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
