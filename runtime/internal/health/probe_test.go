package health_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/internal/health"
)

func TestConnect(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Host != "localhost:80" && r.Host != "example.org" || r.Method != http.MethodGet:
			w.WriteHeader(http.StatusTeapot)
		case r.URL.Path == "/moved":
			http.Redirect(w, r, "/broken", http.StatusFound)
		case r.URL.Path == "/broken" || r.URL.Path == "/query" && r.URL.RawQuery != "a=b":
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Path == "/slow":
			<-r.Context().Done()
		case r.URL.Path == "/rude":
			panic(http.ErrAbortHandler)
		}
	}))
	defer server.Close()
	open := strings.TrimPrefix(server.URL, "http://")
	closed := testkit.Nobody(t)
	for _, tt := range []struct {
		check   api.Healthcheck
		address string
		want    string
	}{
		{api.Healthcheck{HTTP: ":80"}, open, ""},
		{api.Healthcheck{HTTP: ":80/ready"}, open, ""},
		{api.Healthcheck{HTTP: ":80/query?a=b"}, open, ""},
		{api.Healthcheck{HTTP: ":80/moved"}, open, ""},
		{api.Healthcheck{HTTP: ":80/broken"}, open, "GET :80/broken: 503 (Host: localhost:80)"},
		{api.Healthcheck{HTTP: "example.org:80/ready"}, open, ""},
		{api.Healthcheck{HTTP: "[::1]:80/ready"}, open, "GET [::1]:80/ready: 418 (Host: [::1])"},
		{api.Healthcheck{HTTP: ":80/slow"}, open, "GET :80/slow: context deadline exceeded"},
		{api.Healthcheck{HTTP: ":80/rude"}, open, "GET :80/rude: the server closed the connection without a response"},
		{api.Healthcheck{HTTP: ":80/ready"}, closed, "GET :80/ready: connection refused"},
		{api.Healthcheck{TCP: ":80"}, open, ""},
		{api.Healthcheck{TCP: ":80"}, closed, "cannot connect to :80: connection refused"},
	} {
		patience := 10 * time.Second
		if strings.HasSuffix(tt.check.HTTP, "slow") {
			patience = 50 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		got := ""
		if err := health.Connect(ctx, tt.check, tt.address); err != nil {
			got = err.Error()
		}
		cancel()
		if got != tt.want {
			t.Errorf("%s%s: got %q, want %q", tt.check.HTTP, tt.check.TCP, got, tt.want)
		}
	}
}
