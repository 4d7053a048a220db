package daemon

import (
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"time"

	"github.com/exitae337/orchestergo/api/rest"
)

// newProxy returns a server that forwards requests to the API on the Unix socket at path. That socket needs no token, so the proxy
// marks the requests for which a node on loopback would need one.
func newProxy(path string) *http.Server {
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", "localhost"

			// Another host name may be that of a web page that has rebound it to loopback.
			host := (&url.URL{Host: r.In.Host}).Hostname()
			isLoopback := host == "localhost" || net.ParseIP(host).IsLoopback()
			if !isLoopback || !rest.IsFromLocalUser(r.In) {
				rest.MarkForwarded(r.Out.Header)
			}
		},
		Transport: &http.Transport{
			DisableCompression: true,
			DisableKeepAlives:  true, // nodes are killed and restarted
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "unix", path)
			},
		},
		FlushInterval: -1, // at once

		// A dead node closes the connection, so that the client tries its next address.
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
		ErrorLog:     log.New(io.Discard, "", 0),
	}

	users := rest.LocalUsers{DockerHost: os.Getenv("DOCKER_HOST"), SudoUID: os.Getenv("SUDO_UID")}
	return &http.Server{Handler: proxy, ReadHeaderTimeout: 10 * time.Second, ConnContext: users.Identify}
}
