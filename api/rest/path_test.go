package rest_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func (f *fake) PreparePath(_ context.Context, r api.PathRequest) (api.NodePath, error) {
	return api.NodePath{Found: api.PathEmpty}, f.call("path ", fmt.Sprint(r))
}

func TestContractPaths(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		got, err := svc.PreparePath(t.Context(), api.PathRequest{Node: "n2", Path: "/srv/a b", Create: true})
		equal(t, "answer", got, api.NodePath{Found: api.PathEmpty})
		equal(t, "error", err, nil)
		f.mu.Lock()
		defer f.mu.Unlock()
		equal(t, "calls", f.calls, []string{"path {n2 /srv/a b true}"})
	})
}
