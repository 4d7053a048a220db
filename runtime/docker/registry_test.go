package docker_test

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// Media types of what a registry serves.
const (
	manifestType = "application/vnd.docker.distribution.manifest.v2+json"
	configType   = "application/vnd.docker.container.image.v1+json"
	layerType    = "application/vnd.docker.image.rootfs.diff.tar"
)

// aRegistry is a registry on loopback, which engines trust without a certificate. Its images have one
// small file.
type aRegistry struct {
	t     *testing.T
	host  string
	close func() // ends it before the test does

	mu        sync.Mutex        // guards the fields below
	blobs     map[string][]byte // by digest; manifests too
	manifests map[string]string // digests, by "name/tag"
	password  string            // the only one that it accepts; "" if it needs no login
	hasTokens bool              // it imitates Docker Hub, see withTokens
}

// newRegistry starts a registry. When the test ends, the images that came from it are removed from the engine of g.
func newRegistry(t *testing.T, g rig) *aRegistry {
	t.Helper()
	r := &aRegistry{t: t, blobs: map[string][]byte{}, manifests: map[string]string{}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v2/{$}", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET /v2/{name}/{kind}/{what}", func(w http.ResponseWriter, q *http.Request) {
		r.mu.Lock()
		defer r.mu.Unlock()
		digest := q.PathValue("what")
		if d := r.manifests[q.PathValue("name")+":"+digest]; d != "" {
			digest = d
		}
		b, ok := r.blobs[digest]
		if !ok {
			http.NotFound(w, q)
			return
		}
		if q.PathValue("kind") == "manifests" {
			w.Header().Set("Content-Type", manifestType)
		}
		w.Header().Set("Docker-Content-Digest", digest)
		w.Header().Set("Content-Length", fmt.Sprint(len(b)))
		_, _ = w.Write(b) // the engine may have hung up
	})
	server := httptest.NewServer(r.withTokens(r.withLogin(mux)))
	t.Cleanup(server.Close)
	r.close = server.Close
	r.host = strings.TrimPrefix(server.URL, "http://")
	t.Cleanup(func() {
		for id := range g.imagesOf(t, r.host) {
			dockertest.RemoveImage(t, g.cli, id)
		}
	})
	return r
}

// withLogin returns a handler that asks for a login once the registry has a password, and denies access with another one.
func (r *aRegistry) withLogin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		r.mu.Lock()
		want := r.password
		r.mu.Unlock()

		_, password, hasLogin := q.BasicAuth()
		switch {
		case want == "", password == want:
			next.ServeHTTP(w, q)
		case !hasLogin:
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		default:
			reply(w, http.StatusForbidden, `{"errors":[{"code":"DENIED","message":"denied"}]}`)
		}
	})
}

// withTokens returns a handler that demands a token once hasTokens is set. It issues tokens to strangers, and rejects every login. It
// denies access to the repository "private", and has reached its pull limit for "popular".
func (r *aRegistry) withTokens(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		r.mu.Lock()
		hasTokens := r.hasTokens
		r.mu.Unlock()

		_, _, hasLogin := q.BasicAuth()
		isPull := q.Method == http.MethodGet && strings.HasPrefix(q.URL.Path, "/v2/popular/manifests/")
		switch {
		case !hasTokens:
			next.ServeHTTP(w, q)
		case q.URL.Path == "/token" && (hasLogin || q.Method == http.MethodPost):
			reply(w, http.StatusUnauthorized, `{"details":"incorrect username or password"}`)
		case q.URL.Path == "/token":
			reply(w, http.StatusOK, `{"token":"stranger"}`)
		case q.Header.Get("Authorization") != "Bearer stranger":
			w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+q.Host+`/token",service="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		case strings.HasPrefix(q.URL.Path, "/v2/private/"):
			reply(w, http.StatusForbidden, `{"errors":[{"code":"DENIED","message":"denied"}]}`)
		case isPull:
			reply(w, http.StatusTooManyRequests,
				`{"errors":[{"code":"TOOMANYREQUESTS","message":"You have reached your unauthenticated pull rate limit."}]}`)
		default:
			next.ServeHTTP(w, q)
		}
	})
}

// push gives a new image that name, such as "app:1", and returns the full name.
func (r *aRegistry) push(name string) string {
	r.t.Helper()
	return r.pushLayer(name, archive(r.t, map[string]string{"file": rand.Text()}))
}

// labelRegistry is the label with the host of the registry that an image is from.
const labelRegistry = "test.registry"

// createdAt is the creation time of the images of a registry.
var createdAt = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// pushLayer is like push, for an image with that layer.
func (r *aRegistry) pushLayer(name string, layer *bytes.Buffer) string {
	r.t.Helper()
	type object = map[string]any
	encode := func(v any) []byte {
		b, err := json.Marshal(v)
		testkit.Must(r.t, err)
		return b
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	store := func(b []byte) string {
		digest := fmt.Sprintf("sha256:%x", sha256.Sum256(b))
		r.blobs[digest] = b
		return digest
	}
	of := func(kind string, b []byte) object {
		return object{"mediaType": kind, "size": len(b), "digest": store(b)}
	}
	files := of(layerType, layer.Bytes())
	config := encode(object{
		"architecture": runtime.GOARCH, "os": "linux", "created": createdAt,
		"config": object{"Cmd": []string{"/file"}, "Volumes": object{"/data": object{}}, "Labels": object{labelRegistry: r.host}},
		"rootfs": object{"type": "layers", "diff_ids": []any{files["digest"]}},
	})
	r.manifests[name] = store(encode(object{
		"schemaVersion": 2, "mediaType": manifestType, "config": of(configType, config), "layers": []object{files},
	}))
	return r.host + "/" + name
}

// name gives an image another name, and returns that in full.
func (r *aRegistry) name(old, name string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.manifests[name] = r.manifests[old]
	return r.host + "/" + name
}
