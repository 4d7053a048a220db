package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	followEvery   = 100 * time.Millisecond // how often a followed log is polled for new lines
	endCheckEvery = 5                      // every so many polls, also check whether the task has ended, which costs more
)

// Logs reads the task's files. They have no times, so the time of a line that was written
// before the call is an estimate. It lies between the start of its run and that run's last
// write to the file, in proportion to the line's place in the output. That keeps the lines of a stream
// in order, and roughly merges the two streams. A line that comes while following has the
// time at which it was read, at most a tenth of a second late.
func (d *Driver) Logs(ctx context.Context, id string, o api.LogOptions, each func(api.LogLine) error) error {
	a, err := d.load(id)
	if err != nil {
		return fmt.Errorf("logs: %w", err)
	}
	ended := d.hasEnded(ctx, a) // before the sizes of the files are read, so that they are final
	sources, err := openLogs(a, o)
	if err != nil {
		return fmt.Errorf("logs of task %s: %w", a.labels.Task(), err)
	}
	defer func() {
		for _, s := range sources {
			s.file.Close()
		}
	}()
	emit := func(l api.LogLine) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if !runtime.InTimeRange(o, l.Time) {
			return nil
		}
		return each(l)
	}
	search := runtime.NewLogSearch(o)
	if err := d.readExisting(sources, o, ended, search, emit); err != nil {
		return err
	}
	if !o.Follow && slices.ContainsFunc(sources, func(s *logFile) bool { return s.overtaken }) {
		return api.Errorf(api.LogsMissing, "output was dropped while it was being read, because the log reached its size limit")
	}
	if !o.Follow || ended {
		return nil
	}
	return d.follow(ctx, a, sources, func(l api.LogLine) error { return search.Pass(l, emit) })
}

// follow emits the new lines of the attempt's run until that ends. It leaves out those of the next run, which appends to the same files.
func (d *Driver) follow(ctx context.Context, a attempt, sources []*logFile, emit func(api.LogLine) error) error {
	for polls := 0; ; polls++ {
		if polls%endCheckEvery == 0 || slices.ContainsFunc(sources, (*logFile).hasChanged) {
			now, ended, err := d.progress(ctx, a, sources)
			if err != nil {
				return err
			}

			// The lines of an ended run must be older than those of the next.
			at := time.Now()
			if ended {
				at = now.lastWrite()
			}
			for _, s := range sources {
				if err := s.readNew(now.Ends[s.index].Size, at, ended, emit); err != nil {
					return err
				}
			}
			if ended {
				return nil
			}
		}

		if !timing.Sleep(ctx, followEvery) {
			return ctx.Err()
		}
	}
}

// progress returns how far the attempt's run has written the files, and whether it has ended.
func (d *Driver) progress(ctx context.Context, a attempt, sources []*logFile) (now run, ended bool, _ error) {
	now.StartedAt = a.wrapper.StartedAt
	for _, s := range sources {
		info, err := s.file.Stat()
		if err != nil {
			return now, false, err
		}
		now.Ends[s.index] = logEnd{Size: info.Size(), Written: info.ModTime()}
	}
	if !d.hasEnded(ctx, a) {
		return now, false, nil
	}

	// The run may have written more before it ended, and the next one may have begun by now.
	for _, s := range sources {
		if info, err := s.file.Stat(); err == nil {
			now.Ends[s.index] = logEnd{Size: info.Size(), Written: info.ModTime()}
		}
	}
	for _, earlier := range earlierRuns(a.dir) {
		if earlier.StartedAt.Equal(now.StartedAt) {
			return earlier, true, nil
		}
	}
	return now, true, nil
}

// hasEnded reports whether this run of the attempt is over. A later run of the same attempt
// does not count.
func (d *Driver) hasEnded(ctx context.Context, a attempt) bool {
	now, err := d.load(a.id)
	return err != nil || !now.wrapper.same(a.wrapper) || d.inspect(ctx, now).State == runtime.Exited
}

// openLogs opens the files of the streams that o asks for. If only their last lines are
// wanted, it skips to them.
func openLogs(a attempt, o api.LogOptions) ([]*logFile, error) {
	if err := runtime.CheckStreams(o); err != nil {
		return nil, err
	}
	var sources []*logFile
	fail := func(err error) ([]*logFile, error) {
		for _, s := range sources {
			s.file.Close()
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%w (the task was removed)", runtime.ErrNotFound)
		}
		return nil, err
	}
	earlier := earlierRuns(a.dir)
	for i, name := range streams {
		if !runtime.WantsStream(o, name) {
			continue
		}
		f, err := os.Open(logPath(a.dir, name))
		if err != nil {
			return fail(err)
		}
		s := &logFile{file: f, stream: name, index: i}
		sources = append(sources, s)
		info, err := f.Stat()
		if err != nil {
			return fail(err)
		}
		s.size = info.Size()
		last := run{StartedAt: a.wrapper.StartedAt}
		last.Ends[i] = logEnd{Size: s.size, Written: info.ModTime()}
		s.runs = append(slices.Clone(earlier), last)
		if o.Tail == 0 || o.Tail > 0 && o.Until.IsZero() && o.Grep == "" {
			s.read, err = lastLines(f, s.size, o.Tail)
			if err != nil {
				return fail(err)
			}
			s.returned = s.read
		}
	}
	return sources, nil
}

// readExisting emits the lines that search finds among those written before Logs was called, in the order of their estimated times. For
// a tail it first counts the lines, and then reads them a second time, since they may be too many to keep in memory. Until it has come
// to the tail, no output may be dropped, or the count would be wrong.
func (d *Driver) readExisting(
	sources []*logFile, o api.LogOptions, ended bool, search *runtime.LogSearch, emit func(api.LogLine) error,
) error {
	skip, allowDrops := 0, func() {}
	if o.Tail >= 0 {
		d.dropping.RLock()
		allowDrops = sync.OnceFunc(d.dropping.RUnlock)
		defer allowDrops()
		begin := make([]logFile, len(sources))
		for i, s := range sources {
			begin[i] = *s
		}
		n, counted := 0, runtime.NewLogSearch(o)
		count := func(l api.LogLine) error {
			if o.Until.IsZero() || !l.Time.After(o.Until) {
				n++
			}
			return nil
		}
		err := mergeStreams(sources, o, ended, func(l api.LogLine) error { return counted.Pass(l, count) })
		if err != nil {
			return err
		}
		for i, s := range sources {
			*s = begin[i]
		}
		skip = max(0, n-o.Tail)
	}
	last := func(l api.LogLine) error {
		skip--
		if skip >= 0 {
			return nil
		}
		allowDrops() // emit may take as long as a reader far away
		return emit(l)
	}
	return mergeStreams(sources, o, ended, func(l api.LogLine) error { return search.Pass(l, last) })
}

// mergeStreams emits the lines of all sources that were written before Logs was called, merged by their estimated times.
func mergeStreams(sources []*logFile, o api.LogOptions, ended bool, emit func(api.LogLine) error) error {
	heads := make([]*api.LogLine, len(sources))
	for {
		first := -1
		for i, s := range sources {
			if heads[i] == nil {
				line, err := s.next(s.size)
				if line == nil && err == nil && (ended || !o.Follow) {
					line = s.lastPiece(!ended)
				}
				if err != nil {
					return err
				}
				if line != nil {
					line.Time = s.estimate()
				}
				heads[i] = line
			}
			if heads[i] != nil && (first < 0 || heads[i].Time.Before(heads[first].Time)) {
				first = i
			}
		}
		if first < 0 {
			return nil
		}
		line := *heads[first]
		heads[first] = nil
		if err := emit(line); err != nil {
			return err
		}
	}
}

// logFile is the log file of one stream of an attempt, with the position of a reader in it.
type logFile struct {
	file           *os.File
	stream         string
	index          int    // of stream in streams
	runs           []run  // that have written the file, the last one as of the call of Logs
	size           int64  // the file's size when Logs was called
	read, returned int64  // how many bytes were read, and how many of them were returned as lines
	buf            []byte // what was read and not returned yet
	torn           bool   // buf begins within a line whose beginning was dropped
	overtaken      bool   // output was dropped between lines that were read
}

// next returns the next line, or piece of one, within the first limit bytes of the file. It
// returns nil if there is none yet. The line has no time. If output was dropped that was not
// read yet, next goes on with the first whole line after it.
func (s *logFile) next(limit int64) (*api.LogLine, error) {
	for {
		end := bytes.IndexByte(s.buf, '\n')
		if end >= 0 && end <= runtime.MaxLogLine {
			line := s.cut(end, 1, false)
			if s.torn {
				s.torn = false
				continue
			}
			return line, nil
		}
		if len(s.buf) > runtime.MaxLogLine {
			s.torn = false // the line is so long that its rest is worth reading
			return s.cut(runtime.CutLogLine(s.buf), 0, true), nil
		}
		info, err := s.file.Stat()
		if err != nil {
			return nil, err
		}
		if info.Size() < s.read { // it was emptied
			s.moveTo(0)
		}
		if min(info.Size(), limit) <= s.read {
			return nil, nil
		}
		block := make([]byte, min(limit-s.read, 32<<10))
		n, err := s.file.ReadAt(block, s.read)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if n == 0 {
			return nil, nil
		}
		if block[0] == 0 { // as in a hole; only then, since some file systems take long to look for the data
			if data := nextData(s.file, s.read); data > s.read {
				s.moveTo(data)
				s.torn = true
				continue
			}
		}
		s.read += int64(n)
		s.buf = append(s.buf, block[:n]...)
	}
}

// moveTo makes the reader go on at another offset of the file. It drops the line that it has begun, whose rest is gone.
func (s *logFile) moveTo(at int64) {
	s.overtaken = s.overtaken || s.read > 0
	s.read = at
	s.returned = at
	s.buf = nil
	s.torn = false
}

// lastPiece returns the bytes that were read after the last newline as a line, or nil if there are none.
func (s *logFile) lastPiece(partial bool) *api.LogLine {
	if len(s.buf) == 0 {
		return nil
	}
	return s.cut(len(s.buf), 0, partial)
}

// cut takes the first n buffered bytes as a line, and drops the skip bytes after them, such as a newline.
func (s *logFile) cut(n, skip int, partial bool) *api.LogLine {
	line := &api.LogLine{Stream: s.stream, Line: string(s.buf[:n]), Partial: partial}
	s.buf = s.buf[n+skip:]
	s.returned += int64(n + skip)
	return line
}

// estimate returns an estimated time for the line that was returned last: between the start of its run and that run's last write, in
// proportion to the line's offset in the run's output.
func (s *logFile) estimate() time.Time {
	var from int64
	var of run
	for _, of = range s.runs {
		size := of.Ends[s.index].Size
		if s.returned <= size && size <= s.size { // a larger size is from before the file was emptied
			break
		}
		if size <= s.size {
			from = size
		}
	}

	end := of.Ends[s.index]
	span := end.Written.Sub(of.StartedAt)
	if span <= 0 || end.Size <= from {
		return of.StartedAt
	}
	return of.StartedAt.Add(time.Duration(float64(span) * float64(s.returned-from) / float64(end.Size-from)))
}

// hasChanged reports whether the file may have something new to read.
func (s *logFile) hasChanged() bool {
	info, err := s.file.Stat()
	return err != nil || info.Size() != s.read
}

// readNew emits the new lines within the first limit bytes, with the given time. If no more will come, it
// emits the last one even without its newline.
func (s *logFile) readNew(limit int64, at time.Time, ended bool, emit func(api.LogLine) error) error {
	for {
		line, err := s.next(limit)
		if err != nil {
			return err
		}
		if line == nil && ended {
			line = s.lastPiece(false)
		}
		if line == nil {
			return nil
		}
		line.Time = at
		if err := emit(*line); err != nil {
			return err
		}
	}
}

// lastLines returns where the last n lines within the first size bytes of f begin, or 0 if there
// are fewer. It reads backwards, so it does not matter how long the log is.
func lastLines(f *os.File, size int64, n int) (int64, error) {
	if n == 0 {
		return size, nil
	}
	block := make([]byte, 64<<10)
	for at := size; at > 0; {
		from := max(at-int64(len(block)), 0)
		b := block[:at-from]
		if _, err := f.ReadAt(b, from); err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		for i, v := range slices.Backward(b) {
			if v != '\n' || from+int64(i) == size-1 { // no line follows the last newline
				continue
			}
			n--
			if n == 0 {
				return from + int64(i) + 1, nil
			}
		}
		if b[0] == 0 && nextData(f, from) > from { // all before was dropped
			return 0, nil
		}
		at = from
	}
	return 0, nil
}
