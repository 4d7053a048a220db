package monitorcmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// proxy serves the API of node on a loopback port for the browser, until ctx ends. Every user of this machine can connect to the
// port, so the URL has a random path that only this user is told. The URL ends with fragment.
func (u *uiCommand) proxy(ctx context.Context, node console.APIDialer, fragment string) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("cannot open the dashboard: %w", err)
	}
	secret := "/" + rand.Text()
	s := &http.Server{Handler: onlyOwnPage(http.StripPrefix(secret, toNode(node, u.roleToken))), ReadHeaderTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { _ = s.Close() })() // it only ends connections
	u.env.Report().Notef("Serving the dashboard. Press Ctrl-C to stop.")
	u.open("http://" + l.Addr().String() + secret + "/" + fragment)
	if err := s.Serve(l); ctx.Err() == nil {
		return fmt.Errorf("failed to serve the dashboard: %w", err)
	}
	return nil
}

// onlyOwnPage rejects requests from other sites' pages. The node cannot do so: it accepts any Host on its socket, and any Origin with a
// token. The port is not checked, since a tunnel may change it.
func onlyOwnPage(next http.Handler) http.Handler {
	return http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		if host != "localhost" && !net.ParseIP(host).IsLoopback() {
			http.Error(w, "this host name is not allowed: use localhost or 127.0.0.1", http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	}))
}

// toNode returns a reverse proxy to the API of node. A token replaces whatever the browser sends, because the node may treat a request
// without a valid token as an admin's.
func toNode(node console.APIDialer, token string) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			if token != "" {
				r.Out.Header.Set("Authorization", "Bearer "+token)
			}
			r.Out.URL.Scheme, r.Out.URL.Host = "http", "localhost"
			if !strings.HasPrefix(r.Out.URL.Path, "/") {
				r.Out.URL.Path = "/" + r.Out.URL.Path
			}
		},
		Transport: &http.Transport{
			DisableCompression: true,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return node.Dial(ctx)
			},
		},
		FlushInterval: -1, // at once

		// The page itself reports a node that does not respond, and retries every few seconds.
		ErrorLog: log.New(io.Discard, "", 0),
	}
}

// A failoverDialer connects to another of a client's nodes if the current one is unreachable.
type failoverDialer struct{ client dashboardClient }

// Dial implements [console.APIDialer].
func (d failoverDialer) Dial(ctx context.Context) (net.Conn, error) {
	// Any request makes the client try its addresses in turn, and keep the one that responds.
	probe, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	if _, err := d.client.Version(probe); err != nil {
		return nil, err
	}
	return d.client.Dial(ctx)
}
