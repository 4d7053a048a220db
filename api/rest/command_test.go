package rest_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

func TestACommandIsRetriedOnlyAtTheSameNode(t *testing.T) {
	command := api.NewJob()
	command.Name, command.Image = "migrate", "app:1"
	command.Type, command.Restart.Policy = api.BatchJob, "no"
	command.Labels = map[string]string{api.LabelCommand: "true"}

	var mu sync.Mutex
	var keys []string
	broken := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Method != http.MethodGet {
			keys = append(keys, r.Header.Get("Idempotency-Key"))
		}
		panic(http.ErrAbortHandler)
	}))
	defer broken.Close()
	f := newFake()
	healthy := serve(t, f, nil).URL

	_, err := dial(t, "", broken.URL, healthy).Submit(t.Context(), command, api.WriteOptions{Key: "a"})
	equal(t, "the outcome of Submit is unknown", errors.Is(err, rest.ErrOutcomeUnknown), true)
	_, err = dial(t, "", broken.URL, healthy).Put(t.Context(), command, api.WriteOptions{Key: "b"})
	equal(t, "the outcome of Put is unknown", errors.Is(err, rest.ErrOutcomeUnknown), true)
	equal(t, "calls of the other node", len(f.called()), 0)

	mu.Lock()
	defer mu.Unlock()
	if want := []string{"a", "a", "b", "b"}; !slices.Equal(keys, want) {
		t.Errorf("got the keys %q at the first node, want %q", keys, want)
	}

	_, err = dial(t, "", testkit.Nobody(t), healthy).Submit(t.Context(), command, api.WriteOptions{})
	equal(t, "after a node that cannot have received it", err, nil)
}
