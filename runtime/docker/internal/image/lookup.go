package image

import (
	"context"
	"errors"
	"net/http/httptrace"
	"time"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/docker/internal/registry"
)

// This file asks registries for digests. The agent sends a HEAD request, which Docker Hub does not
// count as a pull. The engine downloads the manifest, which counts. But the engine may have a proxy,
// a certificate or an insecure registry that the agent lacks, so it is the fallback.

// The engine is asked too if the agent's request stalls, as behind a firewall that drops it. A registry
// that is merely slow gets more time, because the engine downloads the manifest even if it is canceled.
const (
	connectTime  = time.Second
	responseTime = 10 * time.Second
)

// An answer is the result of one way to ask a registry.
type answer struct {
	digest string
	err    error
}

// TagDigest returns the digest that the registry has for the name of an image. It waits for as long as ctx allows.
func (s *Store) TagDigest(ctx context.Context, image string) (digest string, err error) {
	var mirrors []string
	if conn, err := s.engine.Connect(ctx); err == nil && conn.System.RegistryConfig != nil {
		mirrors = conn.System.RegistryConfig.Mirrors
	}

	err = s.credentials.Try(ctx, image, func(auth string) (err error) {
		digest, err = s.askBothWays(ctx, image, auth, mirrors)
		return err
	})
	return digest, err
}

// askBothWays returns the first digest that the agent or the engine gets with these credentials.
func (s *Store) askBothWays(ctx context.Context, image, auth string, mirrors []string) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	engineDue := time.NewTimer(connectTime)
	defer engineDue.Stop()
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { engineDue.Reset(connectTime) },
		GotConn: func(httptrace.GotConnInfo) { engineDue.Reset(responseTime) },
	})

	fromAgent := make(chan answer, 1)
	go func() {
		digest, err := registry.Head(traced, image, auth, mirrors)
		fromAgent <- answer{digest, err}
	}()

	fromEngine := make(chan answer, 1)
	go func() {
		select {
		case <-engineDue.C:
			fromEngine <- s.askThroughEngine(ctx, image, auth)
		case <-ctx.Done():
			fromEngine <- answer{err: ctx.Err()}
		}
	}()

	var agentErr, engineErr error
	for agentErr == nil || engineErr == nil {
		select {
		case a := <-fromAgent:
			if a.err == nil {
				return a.digest, nil
			}
			agentErr = a.err
			engineDue.Reset(0)
		case a := <-fromEngine:
			if a.err == nil || isDenial(a.err) {
				return a.digest, a.err
			}
			engineErr = a.err
		}
	}

	// The engine's error is usually the one that a pull would get. But a rate limit hides from it that the image does not exist.
	if errors.Is(agentErr, registry.ErrNotFound) {
		return "", engine.WithKind(cerrdefs.ErrNotFound, agentErr)
	}
	return "", engineErr
}

// isDenial reports whether the registry has told the engine that it cannot have an image.
func isDenial(err error) bool {
	return cerrdefs.IsNotFound(err) || cerrdefs.IsUnauthorized(err) || cerrdefs.IsPermissionDenied(err)
}

// askThroughEngine has the engine ask the registry of an image for its digest, with these credentials.
func (s *Store) askThroughEngine(ctx context.Context, image, auth string) (a answer) {
	a.err = s.engine.Do(ctx, 0, func(ctx context.Context, conn *engine.Conn) error {
		there, err := conn.DistributionInspect(ctx, image, auth)
		a.digest = there.Descriptor.Digest.String()
		return err
	})
	return a
}
