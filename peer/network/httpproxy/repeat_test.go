package httpproxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
)

// rawTask starts a task that calls serve for each connection, and then closes it.
func (r *rig) rawTask(name string, serve func(net.Conn)) {
	l := newListener()
	r.t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				serve(c)
			}()
		}
	}()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tasks[name] = l
}

// readyH2C is ready for tasks that speak HTTP/2.
func (r *rig) readyH2C(names ...string) {
	route := to("", names...)
	route.H2C = true
	r.set(Site{"shop.test", true, []Route{route}})
}

func (r *rig) post(body string) string {
	return r.send(stranger, "POST", shop, strings.NewReader(body))
}

func TestTaskClosesWithoutSayingSo(t *testing.T) {
	const closesAfter = time.Millisecond
	for pause, second := range map[time.Duration]string{0: "502", 2 * closesAfter: "200"} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.rawTask("web", func(c net.Conn) {
				_, _ = http.ReadRequest(bufio.NewReader(c))
				go io.Copy(io.Discard, c)
				fmt.Fprint(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
				time.Sleep(closesAfter)
			})
			r.ready("web")
			r.is("the first", r.post(""), "200")
			time.Sleep(pause)
			r.is(fmt.Sprint("the second, after ", pause), r.post(""), second)
			for range 2 {
				began := time.Now()
				for range 5 {
					r.is("a later one", r.post(""), "200")
				}
				if waited := time.Since(began); waited > 0 {
					t.Errorf("they have waited for %s, want 0s", waited)
				}
				time.Sleep(time.Hour)
			}
		})
	}
}

func TestDroppedRequestWithIdleConnections(t *testing.T) {
	for method, want := range map[string]int32{"GET": 2, "POST": 1, "OPTIONS": 1} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			var drops atomic.Int32
			r.task("web", func(w http.ResponseWriter, req *http.Request) {
				if req.URL.Path == "/drop" {
					drops.Add(1)
					panic(http.ErrAbortHandler)
				}
				time.Sleep(time.Millisecond)
				fmt.Fprint(w, "close=", req.Close)
			})
			r.ready("web")
			for range 10 {
				r.later("GET", "")
			}
			time.Sleep(keepIdle / 2)
			r.is("before", r.get(shop), "close=false")
			r.is(method, r.send(stranger, method, shop+"drop", nil, "Idempotency-Key", "1"), "502")
			if got := drops.Load(); got != want {
				t.Errorf("%s has reached the task %d times, want %d", method, got, want)
			}
			r.is("right after", r.get(shop), "close=true")
			time.Sleep(reusePause)
			r.is("after the pause", r.get(shop), "close=false")
		})
	}
}

// onStream returns a server of HTTP/2 that answers nothing, and calls act once a stream has sent size bytes.
func onStream(size int, act func(c net.Conn, frames *http2.Framer, stream uint32)) func(net.Conn) {
	return func(c net.Conn) {
		in := bufio.NewReader(c)
		_, _ = in.Discard(len(http2.ClientPreface))
		frames := http2.NewFramer(c, in)
		go func() { // a pipe has no buffer
			_ = frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 20})
			_ = frames.WriteWindowUpdate(0, 1<<20)
		}()
		got := map[uint32]int{}
		for f, err := frames.ReadFrame(); err == nil; f, err = frames.ReadFrame() {
			h := f.Header()
			if h.Type == http2.FrameData {
				got[h.StreamID] += int(h.Length)
			}
			if h.Type == http2.FrameHeaders && size == 0 || h.Type == http2.FrameData && h.Length > 0 && got[h.StreamID] == size {
				time.AfterFunc(time.Millisecond, func() { act(c, frames, h.StreamID) })
			}
		}
	}
}

func goAway(_ net.Conn, frames *http2.Framer, _ uint32) {
	_ = frames.WriteGoAway(0, http2.ErrCodeNo, nil)
}

func TestUnprocessedStreamsAreRepeated(t *testing.T) {
	refuse := func(_ net.Conn, f *http2.Framer, stream uint32) {
		_ = f.WriteRSTStream(stream, http2.ErrCodeRefusedStream)
	}
	crash := func(c net.Conn, f *http2.Framer, stream uint32) {
		_ = f.WriteGoAway(stream, http2.ErrCodeNo, nil)
		c.Close()
	}
	for name, tt := range map[string]struct {
		size     int
		act      func(net.Conn, *http2.Framer, uint32)
		repeated bool
	}{
		"no body": {0, goAway, true}, "GOAWAY": {maxReplay, goAway, true}, "REFUSED_STREAM": {8, refuse, true},
		"too much was sent": {4 * maxReplay, goAway, false}, "it may be processed": {8, crash, false},
	} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.rawTask("first", onStream(tt.size, tt.act))
			r.task("web", nil)
			r.readyH2C("first")
			var body strings.Builder
			for i := range tt.size / 8 {
				fmt.Fprintf(&body, "%08d", i)
			}
			answer := r.later("POST", body.String())
			r.readyH2C("web")
			want := "502 the task has not answered"
			if tt.repeated {
				want = "200 web" + body.String()
			}
			if got := <-answer; got != want {
				t.Errorf("%s: got %.40q of %d bytes, want %.40q of %d", name, got, len(got), want, len(want))
			}
		})
	}
}

func TestStreamIsRepeatedWhileItsClientIsSilent(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.rawTask("first", onStream(len(" one"), goAway))
		r.task("web", nil)
		r.readyH2C("first")
		body, writer := io.Pipe()
		go func() {
			fmt.Fprint(writer, " one")
			synctest.Wait()
			r.readyH2C("web")
			time.Sleep(time.Hour)
			fmt.Fprint(writer, " two")
			writer.Close()
		}()
		r.is("the answer", r.send(stranger, "POST", shop, body), "200 web one two")
	})
}

func TestRefusalsHaveAnEnd(t *testing.T) {
	for _, body := range []string{"", "body"} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			var streams atomic.Int32
			r.rawTask("web", onStream(len(body), func(c net.Conn, f *http2.Framer, stream uint32) {
				streams.Add(1)
				goAway(c, f, stream)
			}))
			r.readyH2C("web")
			r.is("POST", r.post(body), "502")
			if got := streams.Load(); got != maxRefusals {
				t.Errorf("the body %q was sent %d times, want %d", body, got, maxRefusals)
			}
		})
	}
}
