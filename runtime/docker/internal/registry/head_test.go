package registry

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

func TestHead(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	digest := "sha256:" + strings.Repeat("1", 64)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		hasLogin := user == "me" && password == "right"
		name, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v2/"), "/")
		switch {
		case r.URL.Path == "/token" && hasLogin:
			fmt.Fprint(w, `{"token":"pass"}`)
		case r.URL.Path == "/token":
			w.WriteHeader(http.StatusUnauthorized)
		case r.Method != http.MethodHead || !strings.Contains(r.Header.Get("Accept"), "image.index"):
			t.Errorf("got %s for %s, want HEAD, also for an index", r.Method, r.Header.Get("Accept"))
		case name == "bearer" && r.Header.Get("Authorization") != "Bearer pass":
			w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+r.Host+`/token",service="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		case name == "basic" && !hasLogin:
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		case name == "busy":
			w.WriteHeader(http.StatusTooManyRequests)
		case !strings.HasSuffix(r.URL.Path, "/manifests/latest"):
			w.WriteHeader(http.StatusNotFound)
		case name != "mute":
			w.Header().Set("Docker-Content-Digest", digest)
		}
	}))
	defer server.Close()
	host := server.Listener.Addr().String()
	for _, c := range []struct{ image, password, want string }{
		{"open", "", digest}, {"bearer", "right", digest}, {"basic", "right", digest},
		{"bearer", "wrong", "refused"}, {"bearer", "", "refused"}, {"basic", "wrong", "refused"}, {"basic", "", "refused"},
		{"open:2", "", "tag not found"}, {"busy", "", "limited"}, {"mute", "", "no answer"},
	} {
		var credentials Credentials
		credentials.UseLogins(func(registry string) (api.Login, bool) {
			return api.Login{Username: "me", Password: c.password}, registry == host && c.password != ""
		})
		var got string
		err := credentials.Try(t.Context(), host+"/"+c.image, func(auth string) (err error) {
			got, err = Head(t.Context(), host+"/"+c.image, auth, nil)
			return err
		})
		switch {
		case errors.Is(err, runtime.ErrRefused):
			got = "refused"
		case errors.Is(err, runtime.ErrPullLimit):
			got = "limited"
		case errors.Is(err, ErrNoAnswer):
			got = "no answer"
		case err != nil:
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s with the password %q: got %q, want %q", c.image, c.password, got, c.want)
		}
	}
}

func TestManifestURL(t *testing.T) {
	for image, want := range map[string]string{
		"nginx":                "https://registry-1.docker.io/v2/library/nginx/manifests/latest",
		"r.example:5000/a/b:1": "https://r.example:5000/v2/a/b/manifests/1",
		"localhost:5000/a:1":   "http://localhost:5000/v2/a/manifests/1",
	} {
		if got, err := manifestURL(image); err != nil || got.String() != want {
			t.Errorf("%s: got %v, %v, want %s", image, got, err, want)
		}
	}
}

func TestHeadAsksTheMirror(t *testing.T) {
	want := "sha256:" + strings.Repeat("2", 64)
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v2/library/app/manifests/"+want {
			w.WriteHeader(http.StatusNotFound)
		}
		w.Header().Set("Docker-Content-Digest", want)
	}))
	defer mirror.Close()
	mirrors := []string{mirror.URL + "/"}

	if got, err := Head(t.Context(), "app:1@"+want, "", mirrors); got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if _, err := Head(t.Context(), "app:2", "", mirrors); !errors.Is(err, ErrNoAnswer) {
		t.Errorf("the mirror lacks the tag: got %v, want %v", err, ErrNoAnswer)
	}
}
