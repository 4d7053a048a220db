package monitor

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// An apiDialer opens connections to the API of a node.
type apiDialer interface {
	Dial(ctx context.Context) (net.Conn, error)
}

// proxy serves the API of node on a loopback port for the browser, until ctx ends. Every user of this machine can connect to the
// port, so only [rest.LocalUsers] get the rights of this command. The URL has a random path, and ends with fragment.
func (u *uiCommand) proxy(ctx context.Context, node apiDialer, fragment string) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("cannot open the dashboard: %w", err)
	}
	secret := "/" + rand.Text()
	handler := http.StripPrefix(secret, toNode(node, u.roleToken, u.env.Report()))
	users := rest.LocalUsers{DockerHost: u.env.Getenv("DOCKER_HOST"), SudoUID: u.env.Getenv("SUDO_UID")}
	s := &http.Server{Handler: onlyOwnPage(handler), ReadHeaderTimeout: 10 * time.Second, ConnContext: users.Identify}
	defer context.AfterFunc(ctx, func() { _ = s.Close() })() // it only ends connections

	page := "http://" + l.Addr().String() + secret + "/"
	u.env.Report().Notef("Serving the dashboard. Press Ctrl-C to stop.")
	u.open(page+fragment, page+fragment)
	if u.signIn != "" {
		u.env.Report().Notef("If the page asks you to sign in, open: %s", page+u.signIn)
	}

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

// toNode returns a reverse proxy to the API of node. The node may treat a request without a valid token as an admin's. So a token
// replaces whatever this user's browser sends, and the browser of another user has to sign in.
func toNode(node apiDialer, token string, report output.Reporter) http.Handler {
	// The page retries every second, so each cause is reported only once until the node responds again.
	var reported sync.Map
	warn := func(err error) {
		if err == nil || errors.Is(err, context.Canceled) {
			return
		}
		_, isKnown := reported.LoadOrStore(err.Error(), true)
		if !isKnown {
			report.Warnf("the dashboard has lost its connection: %v", err)
		}
	}

	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			if !rest.IsFromLocalUser(r.In) {
				rest.RequireSession(r.Out)
			} else if token != "" {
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
				conn, err := node.Dial(ctx)
				warn(err) // the browser may have given up long before SSH does
				return conn, err
			},
		},
		FlushInterval: -1, // at once

		ModifyResponse: func(*http.Response) error {
			reported.Clear()
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			warn(err)
			w.WriteHeader(http.StatusBadGateway)
		},
		ErrorLog: log.New(io.Discard, "", 0), // only broken streams are left, which the page reopens
	}
}

// A failoverDialer connects to another of a client's nodes if the current one is unreachable.
type failoverDialer struct{ client console.Client }

// Dial implements [apiDialer].
func (d failoverDialer) Dial(ctx context.Context) (net.Conn, error) {
	// Any request makes the client try its addresses in turn, and keep the one that responds.
	if _, err := d.client.Version(ctx); err != nil {
		return nil, err
	}
	return d.client.Dial(ctx)
}
