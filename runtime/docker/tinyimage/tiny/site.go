package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coder/websocket"
)

// page opens a WebSocket, and puts its answer into the title.
const page = `<!doctype html><title>waiting</title><script>
const socket = new WebSocket(location.origin.replace("http", "ws") + "/socket");
socket.onopen = () => socket.send("hello");
socket.onmessage = event => document.title = "got " + event.data;
</script>`

var zeros [256 << 10]byte

// serveBytes answers with as many bytes as the path says.
func serveBytes(w http.ResponseWriter, r *http.Request) {
	left, err := strconv.Atoi(r.PathValue("size"))
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(left))
	for ; left > 0 && err == nil; left -= len(zeros) {
		_, err = w.Write(zeros[:min(left, len(zeros))])
	}
}

// serveDownload sends ten kilobytes a second for as long as the path says.
func serveDownload(w http.ResponseWriter, r *http.Request) {
	const pause = 100 * time.Millisecond
	left, err := time.ParseDuration(r.PathValue("time"))
	for ; left > 0 && err == nil; left -= pause {
		_, _ = w.Write(zeros[:1000]) // Flush reports the error too
		err = http.NewResponseController(w).Flush()
		<-time.After(pause)
	}
}

// oneAtATime makes the requests for a handler wait in line, and serves at most ten a second.
func oneAtATime(next http.Handler) http.HandlerFunc {
	turn := make(chan struct{}, 1)
	return func(w http.ResponseWriter, r *http.Request) {
		turn <- struct{}{}
		done := time.After(100 * time.Millisecond)
		next.ServeHTTP(w, r)
		<-done
		<-turn
	}
}

// site serves HTTP on a port as a web application does: on SIGTERM it answers the requests that it has, and ends.
func site(port string) error {
	var failing atomic.Bool
	mux := http.NewServeMux()
	mux.HandleFunc("/fail", func(http.ResponseWriter, *http.Request) { failing.Store(true) })
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if failing.Load() {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}

		pause, _ := time.ParseDuration(r.FormValue("wait")) // without one, it answers at once
		<-time.After(pause)
		w.Header().Set("Content-Type", "text/plain")
		fmt.Fprintln(w, os.Getenv("ORCH_TASK"), r.Header.Get("X-Real-Ip"), r.Header.Get("X-Forwarded-Proto"))
	})
	mux.HandleFunc("/bytes/{size}", serveBytes)
	mux.HandleFunc("/work/{cost}", serveWork)
	mux.HandleFunc("/download/{time}", serveDownload)
	mux.Handle("/serial/", oneAtATime(http.StripPrefix("/serial", mux)))
	mux.HandleFunc("/page", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, page) })
	mux.HandleFunc("/socket", func(w http.ResponseWriter, r *http.Request) {
		c, err := websocket.Accept(w, r, nil)
		for err == nil {
			var text []byte
			_, text, err = c.Read(r.Context())
			if err == nil {
				err = c.Write(r.Context(), websocket.MessageText, text)
			}
		}
	})
	server, failed := &http.Server{Addr: ":" + port, Handler: mux, ReadHeaderTimeout: time.Minute}, make(chan error, 1)
	asked, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-asked.Done():
		return server.Shutdown(context.Background())
	}
}
