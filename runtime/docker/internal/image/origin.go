package image

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// The containerd image store gives an image a digest for each of its names, even if it was built locally. A registry may have a
// stranger's image under that name. So a digest counts only if the image was pulled from the registry or pushed to it. Docker 29.2 records
// that. On earlier engines, only the registry can tell, and until it does the digest is unverified.

// originTime is how long a registry may take to say whether it has an image that a user has pushed to this node.
const originTime = 2 * time.Second

// An origin lists the names with digests of an image.
type origin struct {
	digests    []string // a registry has the image under these
	unverified []string // a registry may have it under these
}

// originOf sorts the names with digests that the engine and the notes have for an image. It asks no registry.
func (s *Store) originOf(ctx context.Context, conn *engine.Conn, id string, repoDigests []string) origin {
	o := origin{digests: slices.Clone(repoDigests)}
	if slices.ContainsFunc(repoDigests, func(name string) bool { return strings.HasSuffix(name, "@"+id) }) {
		o = recordedOrigin(ctx, conn, id, repoDigests)
	}

	o.digests = s.notes.digestsOf(id, o.digests)
	isVerified := func(name string) bool {
		return slices.ContainsFunc(o.digests, func(digest string) bool { return sameRepository(digest, name) })
	}
	o.unverified = slices.DeleteFunc(s.notes.unverifiedOf(id, o.unverified), isVerified)
	return o
}

// registryPort matches the port in the name of a repository.
var registryPort = regexp.MustCompile(`:\d+/`)

// recordedOrigin sorts the names with digests of an image in the containerd store by what the engine has recorded about its pulls.
func recordedOrigin(ctx context.Context, conn *engine.Conn, id string, names []string) (o origin) {
	repositories, known := pulledFrom(ctx, conn, id)
	if !known {
		return origin{unverified: slices.Clone(names)}
	}

	for _, name := range names {
		portless := registryPort.ReplaceAllString(name, "/") // the engine records a registry without its port
		isSource := func(repository string) bool {
			return sameRepository(name, repository) || sameRepository(portless, repository)
		}
		if slices.ContainsFunc(repositories, isSource) {
			o.digests = append(o.digests, name)
		}
	}
	return o
}

// pulledFrom returns the repositories from which the image with that ID was pulled, or to which it was pushed. known is false if the
// engine cannot tell, as older ones cannot.
func pulledFrom(ctx context.Context, conn *engine.Conn, id string) (repositories []string, known bool) {
	if conn.OriginClient == nil {
		return nil, false
	}
	var raw bytes.Buffer
	var said struct {
		Identity struct{ Pull []struct{ Repository string } }
	}
	_, err := conn.OriginClient.ImageInspect(ctx, id, client.ImageInspectWithRawResponse(&raw))
	if err != nil || json.Unmarshal(raw.Bytes(), &said) != nil {
		return nil, false
	}
	for _, p := range said.Identity.Pull {
		repositories = append(repositories, p.Repository)
	}
	return repositories, true
}

// verify asks the registry whether it has the image id under name, which includes a digest. An error means that this stays unknown.
// Only a positive answer is noted, since an image can still be pushed later.
func (s *Store) verify(ctx context.Context, conn *engine.Conn, id, name string) (inRegistry bool, err error) {
	_, err = s.TagDigest(ctx, name)
	switch {
	case err == nil:
		s.noteDigests(conn, id, []string{name})
		return true, nil
	case cerrdefs.IsNotFound(err), errors.Is(err, runtime.ErrRefused):
		return false, nil
	}
	return false, err
}

// noteDigests notes that a registry has the image id under names with digests.
func (s *Store) noteDigests(conn *engine.Conn, id string, names []string) {
	err := s.notes.edit(conn.System.ID, func(notes *notesFile) { notes.setNames(id, names) })
	if err != nil { // the notes in memory have changed all the same
		s.log.WithError(err).Warn("failed to save image metadata")
	}
}
