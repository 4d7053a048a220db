package docker

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// Podman is not supported, but it serves Docker's API. This file keeps its differences from giving a task wrong files.

// isPodman reports whether the engine is Podman.
func isPodman(ctx context.Context, conn *engine.Conn) (bool, error) {
	version, err := conn.ServerVersion(ctx)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(version.Components, func(c types.ComponentVersion) bool { return c.Name == "Podman Engine" }), nil
}

// fillPodmanVolume has Podman copy a directory of an image into a volume, and fails unless the copy is complete. Both arguments are
// containers of that image, and only the second has the volume.
func fillPodmanVolume(ctx context.Context, conn *engine.Conn, plain, withVolume imageMount) error {
	// Podman fills a volume when a container starts, not when it is created. This start always fails, so only the files show whether it
	// got that far. A copy through the API would lose their owners.
	startErr := conn.ContainerStart(ctx, withVolume.id, container.StartOptions{})

	want, err := measureDirectory(ctx, conn, plain)
	if err != nil {
		return err
	}
	got, err := measureDirectory(ctx, conn, withVolume)
	if err != nil {
		return err
	}

	if got != want {
		const format = "the engine is Podman, and has copied %d of %d files and %d of %d bytes"
		return errors.Join(fmt.Errorf(format, got.files, want.files, got.bytes, want.bytes), startErr)
	}
	return nil
}

// A directorySize counts everything below a directory, except the directories themselves.
type directorySize struct{ files, bytes int64 }

// measureDirectory reads the directory of an image mount.
func measureDirectory(ctx context.Context, conn *engine.Conn, dir imageMount) (size directorySize, err error) {
	content, _, err := conn.CopyFromContainer(ctx, dir.id, dir.path)
	if err != nil {
		return size, err
	}
	defer content.Close()

	for archive := tar.NewReader(content); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return size, nil
		}
		if err != nil {
			return size, err
		}

		if header.Typeflag != tar.TypeDir {
			size.files++
			size.bytes += header.Size
		}
	}
}
