package runtime

// This file describes containers that orch did not start, and that can write to a task's data.

import (
	"context"
	"regexp"
	"slices"

	"github.com/distribution/reference"

	"github.com/exitae337/orchestergo/api"
)

// A WriterDriver is a Driver whose engine can also run containers that orch did not start.
type WriterDriver interface {
	// ForeignWriters lists such containers if they can write to the same data as one of the mounts,
	// and are running or would restart with the engine. The list is sorted by name. After an error,
	// it is unknown whether there are any.
	ForeignWriters(ctx context.Context, mounts []api.Volume) ([]ForeignWriter, error)
}

// A ForeignWriter is a container that orch did not start, and that can write to a task's data.
type ForeignWriter struct {
	Name         string
	Data         string       // the task's volume or directory that it can write to
	Images       []string     // the names of its image
	Mounts       []api.Volume // all its volumes and bind mounts
	Stopped      bool         // it is not running, but would restart with the engine
	Restarts     bool         // docker stop is not enough, because it would restart with the engine
	AutoRemove   bool         // Docker removes it with its anonymous volumes when it stops
	SwarmService string       // the service that would replace it, or ""
}

// Runs reports whether the container's image is from the same repository as the given one.
func (w ForeignWriter) Runs(image string) bool {
	return slices.ContainsFunc(w.Images, func(name string) bool { return SameRepository(name, image) })
}

// SameRepository reports whether two image names differ at most in their tag, digest or spelling,
// as "postgres:16" and "docker.io/library/postgres:17" do. An image ID equals only itself.
func SameRepository(a, b string) bool { return repositoryOf(a) == repositoryOf(b) }

// SameTag reports whether two image names without digests differ at most in their spelling, as "postgres" and
// "docker.io/library/postgres:latest" do.
func SameTag(a, b string) bool {
	if a == b {
		return true
	}
	first, firstErr := reference.ParseDockerRef(a)
	second, secondErr := reference.ParseDockerRef(b)
	return firstErr == nil && secondErr == nil && first.String() == second.String()
}

func repositoryOf(image string) string {
	parsed, _ := reference.ParseAnyReference(image) // a malformed name is compared as it is
	if named, ok := parsed.(reference.Named); ok {
		return named.Name()
	}
	return image
}

// generatedName matches the names that Docker gives to anonymous volumes.
var generatedName = regexp.MustCompile(`^[0-9a-f]{64}$`)

// IsAnonymousMount reports whether a mount of a container that orch did not start is a writable
// anonymous volume.
func IsAnonymousMount(mount api.Volume) bool {
	return mount.Named() && !mount.ReadOnly && generatedName.MatchString(mount.Source)
}
