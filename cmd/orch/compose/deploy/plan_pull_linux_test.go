package deploy_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests ask for the newest image while the registry is slow or fails.

const pullFile = `services:
  web:
    image: "app:%s"
    pull_policy: %s
    deploy: {update_config: {monitor: 1s}}
    pre_start: [{image: "tool:1", command: work 1s 0}]
`

// withOutdatedImage deploys app:1 with the digest 1, and then pushes the digest 2 under that tag.
func withOutdatedImage(t *testing.T, policy string, test func(*hookCluster, *fake.Registry)) {
	withHookCluster(t, 1, func(_ *testing.T, h *hookCluster) {
		push := h.withRegistry()
		push("app:1", "1")
		push("app:2", "3")
		push("tool:1", "4")
		h.file(pullFile, "1", policy)
		h.want("deploy", exit.Done)

		push("app:1", "2")
		test(h, h.Nodes[0].Engine.Registry)
	})
}

func TestRequestsForTheNewestImage(t *testing.T) {
	for _, tt := range []struct {
		line, policy string
		failure      int // the exit code without the registry
	}{
		{"deploy --pull", "missing", exit.Error},
		{"deploy", "always", exit.Error},
		{"compose up -d --pull always", "missing", exit.Error},
		{"compose pull", "missing", exit.Error},
		{"update shop-web --image app:1 -e A=1", "missing", exit.Error},
		{"run --name shop-web --if-match * --project shop --pull always app:1", "missing", exit.Error},
		{"restart shop-web", "always", exit.Done},
		{"restart --in-place shop-web", "always", exit.Done},
	} {
		t.Run(tt.line, func(t *testing.T) {
			withOutdatedImage(t, tt.policy, func(h *hookCluster, registry *fake.Registry) {
				before := h.job("shop-web").ETag
				for _, fault := range []fake.Registry{{Takes: time.Hour}, {Err: errors.New("rate limit")}, {Err: runtime.ErrRefused}} {
					registry.Takes, registry.Err = fault.Takes, fault.Err
					h.want(tt.line, tt.failure, "cannot check for a newer image")
					h.wantDigest("shop-web", "1")
				}
				if got := h.job("shop-web").ETag; tt.failure != exit.Done && got != before {
					h.T.Errorf("got the version %s after failed commands, want %s", got, before)
				}

				registry.Takes, registry.Err = 12*time.Second, nil
				h.want(tt.line, exit.Done)
				if tt.line == "compose pull" {
					h.want("compose up -d", exit.Done)
				}
				h.wantDigest("shop-web", "2")
			})
		})
	}
}

func TestDeployWhileTheRegistryHangs(t *testing.T) {
	withOutdatedImage(t, "always", func(h *hookCluster, registry *fake.Registry) {
		registry.Takes = time.Hour
		h.want("image outdated", exit.Waiting)
		h.want("deploy --dry-run", exit.Error)
		h.want("compose run -d web", exit.Error)
		h.want("deploy --pull missing", exit.Done)
		h.wantDigest("shop-web", "1")
	})
}

func TestDeployTakesANewTagThatWasPulled(t *testing.T) {
	withOutdatedImage(t, "missing", func(h *hookCluster, registry *fake.Registry) {
		registry.Takes = 12 * time.Second
		h.file(pullFile, "2", "missing")
		h.want("compose pull", exit.Done)
		h.want("compose up -d", exit.Done)
		h.wantDigest("shop-web", "3")
	})
}

// Other nodes may have a login that the connected one lacks. They pull a new tag, unless they have an old image under it.
func TestPullOfANewTagWithoutALogin(t *testing.T) {
	for tag, want := range map[string]int{"app:1": exit.Done, "app:2": exit.Error} {
		t.Run(fmt.Sprint("nodes have ", tag), func(t *testing.T) {
			withOutdatedImage(t, "missing", func(h *hookCluster, registry *fake.Registry) {
				registry.Err = runtime.ErrRefused
				registry.Pulled = []runtime.ListedImage{{ID: "sha256:5", Tags: []string{tag}}}
				h.file(pullFile, "2", "missing")
				h.want("deploy --pull", want, "cannot check for a newer image")
			})
		})
	}
}

func TestPeriodicPullWithoutTheRegistry(t *testing.T) {
	for _, policy := range []string{"daily", "weekly", "every_12h"} {
		t.Run(policy, func(t *testing.T) {
			withOutdatedImage(t, policy, func(h *hookCluster, registry *fake.Registry) {
				registry.Err = errors.New("no route to host")
				h.want("deploy --pull", exit.Error)
				h.want("deploy", exit.Done, "cannot check for a newer image")
				h.wantDigest("shop-web", "1")

				registry.Takes = time.Hour
				h.want("deploy --scale web=2", exit.Done)
				h.wantDigest("shop-web", "1")

				registry.Takes, registry.Err = 0, nil
				h.want("deploy", exit.Done)
				h.wantDigest("shop-web", "2")
			})
		})
	}
}

// An image that is in no registry must not block the updates of the project's other services.
func TestPullBesideALocalImage(t *testing.T) {
	withHookCluster(t, 1, func(_ *testing.T, h *hookCluster) {
		push := h.withRegistry()
		push("app:1", "1")
		h.file("services:\n  web: {image: 'app:1'}\n  own: {image: 'local:1'}\n")
		h.want("deploy", exit.Done)
		h.want("deploy --pull", exit.Done, "cannot check for a newer image", "1 image could not be checked")

		push("app:1", "2")
		h.want("deploy --pull", exit.Done)
		h.wantDigest("shop-web", "2")
	})
}
