package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// probe calls f with a context that ends after patience.
func probe(ctx context.Context, f func(context.Context) error, patience time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("no answer within %s", patience))
	defer cancel()
	return f(ctx)
}

// client makes a new connection for each check, as users of the task do. It follows no redirect, so
// a task cannot send it elsewhere.
var client = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true, DialContext: new(net.Dialer).DialContext},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// Connect makes the HTTP or TCP health check h once, and returns nil if it passes. address is the host:port at which the node reaches
// the port that h names.
func Connect(ctx context.Context, h api.Healthcheck, address string) error {
	if h.TCP != "" {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return fmt.Errorf("cannot connect to %s: %w", h.TCP, plain(ctx, err))
		}
		return conn.Close()
	}
	at, path, _ := strings.Cut(h.HTTP, "/")
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/"+path, http.NoBody)
	if err != nil {
		return fmt.Errorf("GET %s: %w", h.HTTP, err)
	}
	req.Host = cmp.Or(at[:max(0, strings.LastIndex(at, ":"))], "localhost"+at) // the same however the node reaches the task
	res, err := client.Do(req)
	if err != nil {
		return fmt.Errorf("GET %s: %w", h.HTTP, plain(ctx, err))
	}
	_, _ = io.CopyN(io.Discard, res.Body, 64<<10) // many servers log an error if nobody reads their answer
	res.Body.Close()
	if res.StatusCode < 200 || res.StatusCode > 399 {
		return fmt.Errorf("GET %s: %d (Host: %s)", h.HTTP, res.StatusCode, req.Host)
	}
	return nil
}

// plain returns the cause of a failed connection without the task's internal address, which means nothing to a user.
func plain(ctx context.Context, err error) error {
	var call *os.SyscallError
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, &call):
		return call.Err
	case errors.Is(err, io.EOF):
		return errors.New("the server closed the connection without a response")
	}
	return err
}
