package rest_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

func TestUnauthorizedAdvisesHTTPS(t *testing.T) {
	for _, tt := range []struct {
		scheme, from string
		hasTLS, want bool
	}{
		{"http", "192.0.2.1:1", true, true},
		{"https", "192.0.2.1:1", true, false},
		{"http", "127.0.0.1:1", true, false},
		{"http", "192.0.2.1:1", false, false},
	} {
		r := httptest.NewRequest(http.MethodGet, tt.scheme+"://node/v1/jobs", nil)
		r.RemoteAddr = tt.from
		w := httptest.NewRecorder()
		rest.NewServer(rest.Config{Token: "secret", TLS: tt.hasTLS, Log: testkit.Quiet()}).ServeHTTP(w, r)
		if got := strings.Contains(w.Body.String(), "use https://"); got != tt.want || w.Code != http.StatusUnauthorized {
			t.Errorf("%+v: got %d %s, want 401", tt, w.Code, w.Body)
		}
	}
}

func TestAutoscaleHasNoMin(t *testing.T) {
	err := rest.DecodeJob([]byte(`{"autoscale": {"min": 2}}`), &api.Job{})
	if want := "replicas field is the minimum"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
