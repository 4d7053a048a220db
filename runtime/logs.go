package runtime

import (
	"context"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/exitae337/orchestergo/api"
)

// MaxLogLine is the longest line, in bytes, that Driver.Logs returns in one piece.
const MaxLogLine = 16 << 10

// CutLogLine returns how many bytes of a line longer than MaxLogLine the next piece has. It
// does not cut a character in two.
func CutLogLine(line []byte) int {
	for i := MaxLogLine; i > MaxLogLine-utf8.UTFMax; i-- {
		if utf8.RuneStart(line[i]) {
			return i
		}
	}
	return MaxLogLine
}

// CheckStreams fails if o asks for a stream that containers do not have.
func CheckStreams(o api.LogOptions) error {
	for _, name := range o.Streams {
		if name != "stdout" && name != "stderr" {
			return fmt.Errorf("invalid stream %.40q: use stdout or stderr", name)
		}
	}
	return nil
}

// WantsStream reports whether o asks for the lines of a stream.
func WantsStream(o api.LogOptions, name string) bool {
	return len(o.Streams) == 0 || slices.Contains(o.Streams, name)
}

// InTimeRange reports whether o asks for the lines of that time.
func InTimeRange(o api.LogOptions, at time.Time) bool {
	return !at.Before(o.Since) && (o.Until.IsZero() || !at.After(o.Until))
}

// A LogRotator is a [Driver] that drops the oldest output of a container when its log is full.
type LogRotator interface {
	// HasRotatedLog reports whether the container has lost its oldest output, as far as the driver can tell.
	HasRotatedLog(ctx context.Context, id string) bool
}

// HasRotatedLog calls the method of a [LogRotator]. It returns false for other drivers.
func HasRotatedLog(ctx context.Context, driver Driver, id string) bool {
	rotator, ok := driver.(LogRotator)
	return ok && rotator.HasRotatedLog(ctx, id)
}

// A LogTail finds out since when a log has the last o.Tail lines, for logs that can be read only by
// time. Tail must not be 0.
type LogTail struct {
	o     api.LogOptions
	times []time.Time // of the last lines so far, in order
}

// NewLogTail returns a LogTail that has no lines yet.
func NewLogTail(o api.LogOptions) *LogTail { return &LogTail{o: o} }

// Add adds the time of a line. The lines may come in any order.
func (t *LogTail) Add(at time.Time) {
	i, _ := slices.BinarySearchFunc(t.times, at, time.Time.Compare)
	t.times = slices.Insert(t.times, i, at)
	if len(t.times) > t.o.Tail {
		t.times = t.times[1:]
	}
}

// Since returns the options that the LogTail was made with, with Tail replaced by Since, the time of the first of the last Tail lines.
// Lines with the same time, such as all pieces of a long line, are included.
func (t *LogTail) Since() api.LogOptions {
	o := t.o
	if len(t.times) == o.Tail {
		o.Since = t.times[0]
	}
	o.Tail = -1
	return o
}
