package images_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/runtime"
)

// withRegistry is an engine whose registry has only public:1.
type withRegistry struct{ *engine }

var errNotPublic = fmt.Errorf("%w: docker.io denies access", runtime.ErrNoImage)

func (withRegistry) Digest(_ context.Context, image string) (string, error) {
	if image != "public:1" {
		return "", errNotPublic
	}
	return idOf(nil), nil
}

func (withRegistry) UseLogins(func(string) (api.Login, bool)) {}

func (withRegistry) HasImage(string) bool { return false }

func (withRegistry) Prepare(_ context.Context, spec runtime.Spec, _ func(api.TaskState, string)) error {
	if strings.HasPrefix(spec.Image, "popular:") {
		return errors.Join(runtime.ErrNoImage, runtime.ErrPullLimit)
	}
	return errNotPublic
}

func TestMissing(t *testing.T) {
	var all []*images.Images
	linked, engines := p2ptest.NewTunnelHosts(t, 3), []*engine{newEngine(), newEngine()}
	for i, e := range engines { // the third node does not answer
		all = append(all, images.Open(images.Config{
			Dir: t.TempDir(), Arch: "amd64", Engine: withRegistry{e}, Tunnel: linked[i].Tunnel,
			NameOf: peer.ID.String, Nodes: func(string) []peer.ID { return nil }, Log: testkit.Quiet(),
		}))
	}
	engines[0].build("here:1", 10)
	engines[1].build("there:1", 10)
	others := map[peer.ID]string{linked[1].Host.ID(): "amd64"}
	for _, tt := range []struct {
		image, pull string
		want        bool
	}{{"here:1", "", false}, {"there:1", "", false}, {"public:1", "", false}, {"public:1", "never", true}, {"pruned:1", "", true}} {
		if got := all[0].Missing(t.Context(), tt.image, tt.pull, others); got != tt.want {
			t.Errorf("%s with pull %q: missing is %t, want %t", tt.image, tt.pull, got, tt.want)
		}
	}
	others[linked[2].Host.ID()] = "amd64"
	if all[0].Missing(t.Context(), "pruned:1", "", others) {
		t.Error("an image counts as missing although a node has not answered")
	}

	for _, image := range []string{"pruned:1", "pruned:1@" + idOf(nil)} {
		err := all[0].Fetch(t.Context(), "backup", runtime.Spec{Image: image}, func(api.TaskState, string) {})
		if !errors.Is(err, runtime.ErrNoImage) || !strings.Contains(err.Error(), "orch image push pruned:1") {
			t.Errorf("fetch %s: %v, want ErrNoImage with the advice to push it", image, err)
		}
	}
	for _, image := range []string{"popular:1", "popular:1@" + idOf(nil)} {
		err := all[0].Fetch(t.Context(), "backup", runtime.Spec{Image: image}, func(api.TaskState, string) {})
		if !errors.Is(err, runtime.ErrPullLimit) || strings.Contains(err.Error(), "push") {
			t.Errorf("fetch %s: got %v, want the pull limit without advice to push", image, err)
		}
	}
}
