package rest_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// The sessions, codes and streams that come from a session end when it does.
func TestSessionsEndWithTheFirst(t *testing.T) {
	for _, token := range []string{"secret", api.TokenPrefix + "READ"} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			f := newFake()
			f.happens = make(chan api.Event)
			cfg := rest.Config{Service: f, View: testView, Log: silent(), Token: "secret", SessionKey: "key"}
			withTokens(&cfg)
			s := rest.NewServer(cfg)
			send := func(method, path, token string) *httptest.ResponseRecorder {
				w := httptest.NewRecorder()
				s.ServeHTTP(w, request(t, method, "http://localhost"+path, "", "Authorization", "Bearer "+token))
				return w
			}
			create := func(path, token string) (made api.Session) {
				w := send("POST", path, token)
				if err := json.Unmarshal(w.Body.Bytes(), &made); err != nil || w.Code != http.StatusOK {
					t.Fatalf("POST %s: %d, %s", path, w.Code, w.Body)
				}
				return made
			}
			first := create("/v1/session", token)
			time.Sleep(time.Until(first.ExpiresAt) - time.Minute)
			second := create("/v1/session", first.Token)
			byCode := create("/v1/session", create("/v1/session/code", second.Token).Token)
			code := create("/v1/session/code", byCode.Token)
			for what, got := range map[string]api.Session{"a session": second, "a session from a code": byCode, "a code": code} {
				if !got.ExpiresAt.Equal(first.ExpiresAt) {
					t.Errorf("%s ends at %s, want %s", what, got.ExpiresAt, first.ExpiresAt)
				}
			}
			send("GET", "/v1/events", second.Token) // returns when the stream ends
			if late := time.Since(first.ExpiresAt); late < 0 || late > time.Second {
				t.Errorf("a stream ends %s after its session, want within a second", late)
			}
			for _, ended := range []api.Session{first, second, byCode, code} {
				equal(t, "the status after the end", send("POST", "/v1/session", ended.Token).Code, http.StatusUnauthorized)
			}
		})
	}
}
