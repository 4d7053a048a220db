package live

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// ServeCommand is the hidden subcommand of orch lab that calls [Serve] with its argument.
const ServeCommand = "serve"

// firstServerPort is where the ports of web servers begin, for jobs that name none.
const firstServerPort = 18000

// Serve is the web server of visited jobs that have no command. It answers on a loopback port until ctx ends, and then finishes the
// open requests.
func Serve(ctx context.Context, port string) error {
	config := net.ListenConfig{Control: sharePort}
	listener, err := config.Listen(ctx, "tcp", net.JoinHostPort("127.0.0.1", port))
	if err != nil {
		return err
	}

	server := &http.Server{
		Handler:           http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") }),
		ReadHeaderTimeout: experiment.RequestTimeout,
	}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()

	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return server.Shutdown(context.WithoutCancel(ctx))
	}
}

// sharePort lets several tasks of a job listen on one node, since processes have no addresses of their own.
func sharePort(_, _ string, socket syscall.RawConn) error {
	var refused error
	err := socket.Control(func(fd uintptr) {
		refused = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	})
	return errors.Join(err, refused)
}
