package image

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	imagetypes "github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// noPlatform matches what the engine says if a registry has an image only for other platforms. The
// words depend on where the engine stores images.
var noPlatform = regexp.MustCompile("no matching manifest for |no match for platform in manifest")

// progressEvery is how often to report the progress of a pull.
const progressEvery = 500 * time.Millisecond

// Pull pulls an image, for as long as ctx allows, and notes it for Tidy. If a login is refused, it also tries without one. It calls
// progress, unless that is nil. Unless ctx has ended, an error matches runtime.ErrNoImage.
func (s *Store) Pull(ctx context.Context, name string, progress func(api.TaskState, string)) error {
	tell := func(detail string) {
		if progress != nil {
			progress(api.Pulling, detail)
		}
	}
	tell("pulling " + name)
	err := s.credentials.Try(ctx, name, func(auth string) error {
		return s.engine.Do(ctx, 0, func(ctx context.Context, conn *engine.Conn) error {
			present := s.present(ctx, conn)
			body, err := conn.ImagePull(ctx, name, imagetypes.PullOptions{RegistryAuth: auth})
			if err != nil {
				return err
			}
			defer body.Close()
			if err := readPull(body, tell); err != nil {
				return err
			}
			s.notePull(ctx, conn, name, present)
			s.noteOrigin(ctx, conn, name)
			return nil
		})
	})
	s.list.forget()
	if err != nil && noPlatform.MatchString(err.Error()) {
		err = fmt.Errorf("%w (%w)", runtime.ErrNoPlatform, err)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	return engine.WithKind(runtime.ErrNoImage, fmt.Errorf("image %s: %w", name, err))
}

// noteOrigin notes that the image called name has just been pulled, which the containerd store before Docker 29.2 does not record.
func (s *Store) noteOrigin(ctx context.Context, conn *engine.Conn, name string) {
	if !usesContainerd(conn) {
		return
	}
	if in, err := conn.ImageInspect(ctx, name); err == nil {
		s.noteDigests(conn, in.ID, []string{repository(name) + "@" + in.ID})
	}
}

// pullMessage is a line of the engine's answer to a pull.
type pullMessage struct {
	ID       string `json:"id"` // of a layer
	Status   string `json:"status"`
	Progress struct {
		Current int64 `json:"current"`
		Total   int64 `json:"total"`
	} `json:"progressDetail"`
	failure
}

// A failure is the error in a line of the engine's answer. Docker has deprecated the field error, and other engines may send only that.
type failure struct {
	Error  string `json:"error"`
	Detail struct {
		Message string `json:"message"`
	} `json:"errorDetail"`
}

// text returns the engine's message, or "" if nothing has failed.
func (f failure) text() string { return cmp.Or(f.Error, f.Detail.Message) }

// readPull reads the engine's answer to a pull to its end. Meanwhile it calls tell with the progress, at most twice a second.
func readPull(body io.Reader, tell func(string)) error {
	layers := layers{}
	last := time.Now()
	for in := json.NewDecoder(body); ; {
		var m pullMessage
		err := in.Decode(&m)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("the pull was interrupted: %w", err)
		}
		if m.text() != "" {
			return errors.New(m.text())
		}
		if layers.isStalled(m) {
			continue
		}

		layers.note(m)
		if now := time.Now(); now.Sub(last) >= progressEvery {
			last = now
			tell(layers.String())
		}
	}
}

// layers is the download progress of each layer of an image, by the layer's ID.
type layers map[string]layer

type layer struct{ current, total int64 }

// isStalled reports whether a message says only that a download stands still. The containerd store repeats the last position, and
// the classic store counts down to its next try. Neither may count as progress, or nobody would give up on a failed registry.
func (l layers) isStalled(m pullMessage) bool {
	have, ok := l[m.ID]
	isRepeat := ok && m.Status == "Downloading" && m.Progress.Current == have.current
	return isRepeat || strings.HasPrefix(m.Status, "Retrying in ")
}

// note updates the progress of a layer by a message of the engine. The size of a layer is known only once its download begins, so the
// layer counts from then on.
func (l layers) note(m pullMessage) {
	switch m.Status {
	case "Downloading":
		l[m.ID] = layer{m.Progress.Current, max(m.Progress.Total, m.Progress.Current)}
	case "Verifying Checksum", "Download complete", "Extracting", "Pull complete":
		if have, ok := l[m.ID]; ok {
			l[m.ID] = layer{have.total, have.total}
		}
	}
}

// String returns the progress for people, such as "41% of 68MiB". It counts the layers
// whose download has begun.
func (l layers) String() string {
	var sum layer
	for _, one := range l {
		sum.current += one.current
		sum.total += one.total
	}
	switch {
	case sum.total == 0:
		return "waiting for the registry"
	case sum.current >= sum.total:
		return fmt.Sprintf("unpacking %s", api.Bytes(sum.total))
	}
	return fmt.Sprintf("%d%% of %s", 100*sum.current/sum.total, api.Bytes(sum.total))
}
