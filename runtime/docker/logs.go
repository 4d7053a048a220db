package docker

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

const (
	maxFrame = 1 << 20 // the limit for one frame of the engine's log stream, in bytes; a frame has a line, or 16 KiB of one
)

// Logs reads the engine's log of the container, with the engine's times. It fails if the engine's log driver cannot be read. Lines come
// in the order in which the engine got them from the two streams, so lines that were written to both at the same time may come in either
// order. An engine stores a line longer than 16 KiB in pieces, and counts each of them as a line for o.Tail.
func (d *Driver) Logs(ctx context.Context, id string, o api.LogOptions, each func(api.LogLine) error) error {
	in, c, err := d.inspect(ctx, id)
	if err != nil {
		return fmt.Errorf("logs: %w", err)
	}
	if err := runtime.CheckStreams(o); err != nil {
		return fmt.Errorf("logs of task %s: %w", c.Labels.Task(), err)
	}
	if o.Tail == 0 && !o.Follow {
		return nil
	}
	if options := logOptions(o); o.Tail > 0 && (options.ShowStdout != options.ShowStderr || options.Until != "" || o.Grep != "") {
		o, err = d.resolveTail(ctx, in, o)
		if err != nil {
			return fmt.Errorf("logs of task %s: %w", c.Labels.Task(), explainUnreadable(in, err))
		}
	}
	fromEach, err := d.logs(ctx, in, o, each)
	if err != nil && !fromEach {
		return fmt.Errorf("logs of task %s: %w", c.Labels.Task(), explainUnreadable(in, err))
	}
	return err
}

// logs calls each for the lines of a container's log that o selects. fromEach reports whether err was returned by each.
func (d *Driver) logs(
	ctx context.Context, of container.InspectResponse, o api.LogOptions, each func(api.LogLine) error,
) (fromEach bool, err error) {
	var body io.ReadCloser
	done, err := d.engine.Open(ctx, func(ctx context.Context, conn *engine.Conn) (err error) {
		body, err = conn.ContainerLogs(ctx, of.ID, logOptions(o))
		return err
	})
	if err != nil {
		return false, err
	}
	defer done()
	defer body.Close()
	frame := readFrame
	if of.Config.Tty {
		frame = readRaw
	}
	search := runtime.NewLogSearch(o)
	err = readLines(ctx, body, frame, func(l api.LogLine) error {
		if !runtime.InTimeRange(o, l.Time) {
			return nil
		}
		err := search.Pass(l, each)
		fromEach = err != nil
		return err
	})
	return fromEach, err
}

// resolveTail returns o with Tail replaced by Since, the time of the first of those last lines. It reads the whole log for that. This is
// needed if o also filters by stream, end time or text, since an engine counts the tail before any filter applies.
func (d *Driver) resolveTail(ctx context.Context, of container.InspectResponse, o api.LogOptions) (api.LogOptions, error) {
	past, tail := o, runtime.NewLogTail(o)
	past.Tail, past.Follow = -1, false
	_, err := d.logs(ctx, of, past, func(l api.LogLine) error {
		tail.Add(l.Time)
		return nil
	})
	return tail.Since(), err
}

// logOptions returns o in the engine's form.
func logOptions(o api.LogOptions) container.LogsOptions {
	options := container.LogsOptions{
		ShowStdout: runtime.WantsStream(o, "stdout"),
		ShowStderr: runtime.WantsStream(o, "stderr"),
		Timestamps: true, Follow: o.Follow, Tail: "all",
	}
	if o.Tail >= 0 {
		options.Tail = strconv.Itoa(o.Tail)
	}
	if !o.Since.IsZero() {
		options.Since = o.Since.Format(time.RFC3339Nano)
	}
	if !o.Until.IsZero() {
		options.Until = o.Until.Format(time.RFC3339Nano)
	}
	return options
}

// readLines parses the engine's log stream r with frame, and calls each for its lines. A frame has a line, with its time before it and a
// newline after it. The newline is missing if the line goes on in the next frame.
func readLines(ctx context.Context, r io.Reader, frame func(*bufio.Reader) (string, []byte, error), each func(api.LogLine) error) error {
	in := bufio.NewReaderSize(r, 32<<10)
	for {
		stream, text, err := frame(in)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("the log ended early: %w", err)
		}
		l := api.LogLine{Stream: stream}
		if stamp, rest, ok := bytes.Cut(text, []byte{' '}); ok {
			if t, err := time.Parse(time.RFC3339Nano, string(stamp)); err == nil {
				l.Time, text = t, rest
			}
		}
		text, whole := bytes.CutSuffix(text, []byte{'\n'})
		for begun := false; len(text) > 0 || !begun; begun = true {
			n := len(text)
			if n > runtime.MaxLogLine {
				n = runtime.CutLogLine(text)
			}
			l.Line = string(text[:n])
			text = text[n:]
			l.Partial = len(text) > 0 || !whole
			if err := each(l); err != nil {
				return err
			}
		}
	}
}

// readFrame reads one frame of the engine's multiplexed output: a byte for the stream, three zero bytes, the length, and the text. It
// fails with io.EOF after the last frame.
func readFrame(in *bufio.Reader) (stream string, text []byte, err error) {
	var head [8]byte
	if _, err := io.ReadFull(in, head[:]); err != nil {
		return "", nil, err
	}
	size := binary.BigEndian.Uint32(head[4:])
	if size > maxFrame {
		return "", nil, fmt.Errorf("the docker engine sent an oversized frame (%d bytes)", size)
	}
	text = make([]byte, size)
	if _, err := io.ReadFull(in, text); errors.Is(err, io.EOF) {
		return "", nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return "", nil, err
	}
	switch head[0] {
	case 1:
		return "stdout", text, nil
	case 2:
		return "stderr", text, nil
	case 3:
		return "", nil, fmt.Errorf("error from the docker engine: %.400s", text)
	}
	return "", nil, fmt.Errorf("the docker engine sent a frame for unknown stream %d", head[0])
}

// readRaw reads a line of what a program wrote to a terminal, which the engine sends without frames. It fails with
// io.EOF after the last one.
func readRaw(in *bufio.Reader) (stream string, text []byte, err error) {
	for len(text) <= maxFrame {
		part, err := in.ReadSlice('\n')
		text = append(text, part...)
		switch {
		case err == nil: // a terminal ends lines with two characters
			return "stdout", append(bytes.TrimSuffix(text, []byte("\r\n")), '\n'), nil
		case errors.Is(err, io.EOF) && len(text) > 0:
			return "stdout", text, nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return "", nil, err
		}
	}
	return "stdout", text, nil
}
