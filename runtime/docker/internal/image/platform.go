package image

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// native maps a machine's processor, as uname names it, to the image architectures that it runs without emulation, the best one first.
// On a processor that is not listed, any image is accepted.
var native = map[string][]string{"x86_64": {"amd64", "386"}, "aarch64": {"arm64", "arm"}}

// PlatformError says that an image on the node is for another platform than the node's.
type PlatformError struct{ image, has, want string }

// Error names both platforms.
func (e *PlatformError) Error() string {
	return fmt.Sprintf("image %s on this node is for linux/%s, and the node is linux/%s", e.image, e.has, e.want)
}

// CheckPlatform fails if the engine does not have the image, and with a PlatformError if it has
// it only for another platform.
func CheckPlatform(ctx context.Context, conn *engine.Conn, name string) error {
	in, err := conn.ImageInspect(ctx, name)
	if err != nil {
		return err
	}
	if runs := native[conn.System.Architecture]; len(runs) > 0 && in.Architecture != "" && !slices.Contains(runs, in.Architecture) {
		return &PlatformError{name, in.Architecture, runs[0]}
	}
	return nil
}

// Replace pulls the image called name because the one on the node is for another platform, as why says. If the pull fails, it logs a
// warning and returns nil, since the node may emulate that platform. It fails only if ctx ends.
func (s *Store) Replace(ctx context.Context, name string, why *PlatformError, progress func(api.TaskState, string)) error {
	err := s.Pull(ctx, name, progress)
	if err == nil || ctx.Err() != nil {
		return err
	}
	s.log.WithError(err).Warn(why.Error() + "; using the image anyway because no matching image can be pulled")
	return nil
}

// otherArchs returns the further architectures for which the containerd store has all blobs of the image.
func (in inspection) otherArchs() (archs runtime.Architectures) {
	for _, m := range in.Manifests {
		if !m.Available || m.ImageData == nil {
			continue
		}
		if platform := m.ImageData.Platform; platform.OS == "linux" && platform.Architecture != in.Architecture {
			archs = archs.With(platform.Architecture)
		}
	}
	return archs
}

// Published has the engine query the registry of an image for its platforms.
func (s *Store) Published(ctx context.Context, name string) (published runtime.Published, err error) {
	err = s.credentials.Try(ctx, name, func(auth string) error {
		return s.engine.Do(ctx, 0, func(ctx context.Context, conn *engine.Conn) error {
			found, err := conn.DistributionInspect(ctx, name, auth)
			if err != nil {
				return err
			}

			mediaType := found.Descriptor.MediaType
			published.Indexed = strings.Contains(mediaType, ".index.") || strings.Contains(mediaType, ".list.")
			for _, platform := range found.Platforms {
				if platform.OS == "linux" { // attestations are listed as unknown/unknown
					published.Archs = published.Archs.With(platform.Architecture)
				}
			}
			return nil
		})
	})
	return published, err
}
