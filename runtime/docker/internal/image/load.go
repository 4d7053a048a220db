package image

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	imagetypes "github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/oci"
)

// An engine may take loadTime for an archive, and one more second for each loadRate bytes. After that it counts as hung.
const (
	loadTime = 10 * time.Minute
	loadRate = 1 << 20
)

// Load adds the image with that ID from an archive that another engine has saved, and returns the ID that the image has on this engine.
// If it succeeds, the engine can both run the image and save it. The errors are those of [runtime.ImageDriver].
func (s *Store) Load(ctx context.Context, id string, file *os.File) (localID string, err error) {
	info, err := file.Stat()
	if err != nil {
		return "", err
	}
	archive, err := oci.ReadArchive(file, info.Size())
	if err == nil {
		err = archive.Check(id)
	}
	if errors.Is(err, oci.ErrIncomplete) {
		return "", runtime.ErrIncomplete
	}
	if err != nil {
		return "", fmt.Errorf("%w %s: %w", runtime.ErrOtherImage, id, err)
	}

	defer s.list.forget()
	timeout := loadTime + time.Duration(info.Size()/loadRate)*time.Second
	err = s.engine.Do(ctx, timeout, func(ctx context.Context, conn *engine.Conn) (err error) {
		if free, total := s.disk(conn); total > 0 && int64(free) < info.Size() {
			err := fmt.Errorf("the docker engine's disk has only %s free, and the image needs %s", api.Bytes(free), api.Bytes(info.Size()))
			return engine.WithKind(syscall.ENOSPC, err)
		}

		var body io.Reader
		if usesContainerd(conn) {
			body, err = archive.WithIndex()
		} else {
			body, err = archive.ForArchitecture(id, native[conn.System.Architecture])
		}
		if err != nil {
			return err
		}
		localID, err = s.load(ctx, conn, body)
		return err
	})

	// The stores report a missing layer in several ways, so any failure is a reason to send the whole image. A full disk is not.
	isFull := err != nil && (errors.Is(err, syscall.ENOSPC) || strings.Contains(err.Error(), engine.DiskFull))
	if err != nil && archive.IsPartial() && ctx.Err() == nil && !isFull {
		err = engine.WithKind(runtime.ErrNeedsAllLayers, err)
	}
	return localID, err
}

// load gives the engine an archive, and checks the result. The containerd store keeps an image that it could not unpack or that lacks
// blobs, so load removes that again.
func (s *Store) load(ctx context.Context, conn *engine.Conn, archive io.Reader) (id string, err error) {
	present := s.present(ctx, conn)
	answer, err := conn.ImageLoad(ctx, archive, client.ImageLoadWithQuiet(true))
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()

	id, err = readLoad(answer.Body)
	if err == nil {
		err = checkComplete(ctx, conn, id)
	}
	if id == "" {
		return "", err
	}

	s.notePull(ctx, conn, id, present)
	if err != nil && present != nil && !present[id] {
		_, _ = conn.ImageRemove(ctx, id, imagetypes.RemoveOptions{}) // if that fails, Tidy removes it later
	}
	return id, err
}

// checkComplete fails unless the engine has all blobs of the image with that ID.
func checkComplete(ctx context.Context, conn *engine.Conn, id string) error {
	in, err := inspect(ctx, conn, id)
	if err == nil && in.isIncomplete() {
		return runtime.ErrIncomplete
	}
	return err
}

// readLoad reads the engine's answer to a load, and returns the ID of the loaded image. It may return both an ID and an error: the
// containerd store reports a failure to unpack as ordinary output, after the ID.
func readLoad(body io.Reader) (id string, err error) {
	for in := json.NewDecoder(body); ; {
		var m struct {
			Stream string
			failure
		}
		err := in.Decode(&m)
		switch {
		case errors.Is(err, io.EOF) && id == "":
			return "", errors.New("the docker engine did not report which image it has loaded")
		case errors.Is(err, io.EOF):
			return id, nil
		case err != nil:
			return id, fmt.Errorf("the docker engine stopped loading the image: %w", err)
		case m.text() != "":
			return id, errors.New(m.text())
		case strings.HasPrefix(m.Stream, "Error unpacking image "):
			_, cause, _ := strings.Cut(strings.TrimSpace(m.Stream), ": ")
			return id, fmt.Errorf("cannot unpack the image: %s", cause)
		}

		if _, loaded, ok := strings.Cut(m.Stream, "Loaded image ID: "); ok {
			id = strings.TrimSpace(loaded)
		} else if _, hash, ok := strings.Cut(m.Stream, "Loaded image: sha256:"); ok { // Podman
			id = "sha256:" + strings.TrimSpace(hash)
		}
	}
}
