package requestlog

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/logs/logfiles"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// followEvery is how often a reader that follows the log looks for new lines.
const followEvery = 200 * time.Millisecond

// A Query selects requests.
type Query struct {
	api.LogOptions
	// Names has jobs, tasks and attempts, each with its project, since a job of another project may have had the name before. Without
	// any, all are selected.
	Names map[string]string
	Node  string // the name of this node, for the lines
}

func (q Query) selects(r *api.LoggedRequest) bool {
	if len(q.Names) == 0 {
		return q.Project == "" || q.Project == r.Project
	}
	isNamed := func(name string) bool {
		project, ok := q.Names[name]
		return ok && project == r.Project
	}
	slot, _, isAttempt := strings.Cut(r.Task, "@")
	return isNamed(r.Job) || isAttempt && (isNamed(slot) || isNamed(r.Task))
}

// needles returns texts of which each entry that q selects has one. To look for them is much faster than to decode an entry.
func (q Query) needles() [][]byte {
	all := [][]byte{[]byte(`{"gap":`)}
	for name := range q.Names {
		job, _, _ := strings.Cut(name, ".")
		all = append(all, appendField(nil, "job", job))
	}
	switch {
	case len(q.Names) > 0:
		return all
	case q.Project != "":
		return append(all, appendField(nil, "project", q.Project))
	}
	return [][]byte{{'{'}}
}

// A reader reads the files for one query.
type reader struct {
	query   Query
	files   *logfiles.Dir
	needles [][]byte
	search  *runtime.LogSearch

	file   int   // the number of the file with the next line
	offset int64 // of that line
}

// Read calls each with the requests that q selects, oldest first, and with a fault for each gap among them.
func (l *Log) Read(ctx context.Context, q Query, each func(api.LogLine) error) error {
	r := &reader{query: q, files: &l.files, needles: q.needles(), search: runtime.NewLogSearch(q.LogOptions)}
	l.flush()
	if err := r.seekTail(ctx); err != nil {
		return err
	}
	for told := false; ; l.flush() {
		if err := r.readOn(ctx, each); err != nil {
			return err
		}
		l.mu.Lock()
		lost := l.lost
		l.mu.Unlock()
		if lost.Requests > 0 && !told {
			if err := each(lost.line(q.Node, time.Now())); err != nil {
				return err
			}
		}
		told = lost.Requests > 0
		if !q.Follow || !timing.Sleep(ctx, followEvery) {
			return ctx.Err()
		}
	}
}

// seekTail moves r back from the end, over as many requests as the query asks for.
func (r *reader) seekTail(ctx context.Context) error {
	left := r.query.Tail
	files, err := r.files.List()
	if err != nil || left < 0 {
		return err
	}
	for _, f := range slices.Backward(files) {
		lines, err := r.load(ctx, f, 0)
		if err != nil {
			return err
		}
		for left > 0 && len(lines) > 0 {
			begin := bytes.LastIndexByte(lines[:len(lines)-1], '\n') + 1
			if line, ok := r.decode(lines[begin:]); ok && line.Request != nil {
				left--
			}
			lines = lines[:begin]
		}
		if left == 0 {
			r.file, r.offset = f.Number, int64(len(lines))
			break
		}
	}
	return nil
}

// readOn calls each with the selected lines up to the present end of the files.
func (r *reader) readOn(ctx context.Context, each func(api.LogLine) error) error {
	files, err := r.files.List()
	if err != nil {
		return err
	}
	reaches := func(f logfiles.File) bool { return f.Number > r.file || f.Number == r.file && f.Size >= r.offset }
	first := slices.IndexFunc(files, reaches)
	if first < 0 { // the log was deleted, and begins anew
		first = 0
		r.file = 0
	}
	for _, f := range files[first:] {
		if f.Number != r.file {
			r.file, r.offset = f.Number, 0
		}
		lines, err := r.load(ctx, f, r.offset)
		if err != nil {
			return err
		}
		r.offset += int64(len(lines))
		for stored := range bytes.Lines(lines) {
			line, ok := r.decode(stored)
			if !ok {
				continue
			}
			if err := each(line); err != nil {
				return err
			}
		}
	}
	return nil
}

// load returns the whole lines of f from an offset on.
func (r *reader) load(ctx context.Context, f logfiles.File, offset int64) ([]byte, error) {
	if ctx.Err() != nil || offset == f.Size {
		return nil, ctx.Err()
	}
	file, err := os.Open(r.files.PathOf(f.Number))
	if errors.Is(err, fs.ErrNotExist) { // it was just removed
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer file.Close()
	content := make([]byte, f.Size-offset)
	n, err := file.ReadAt(content, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return content[:bytes.LastIndexByte(content[:n], '\n')+1], nil
}

// decode returns what a line of a file says. Ok is false if it is damaged, or the query does not select it.
func (r *reader) decode(stored []byte) (_ api.LogLine, ok bool) {
	if !slices.ContainsFunc(r.needles, func(needle []byte) bool { return bytes.Contains(stored, needle) }) {
		return api.LogLine{}, false
	}
	q := &r.query
	ns, text, ok := logfiles.CutLine(stored[:len(stored)-1])
	at := time.Unix(0, ns).UTC()
	inTime := !at.Before(q.Since) && (q.Until.IsZero() || !at.After(q.Until))
	var e entry
	switch {
	case !ok || !inTime || json.Unmarshal(text, &e) != nil:
		return api.LogLine{}, false
	case e.Gap != nil:
		return e.Gap.line(q.Node, at), true
	case e.LoggedRequest == nil || !q.selects(e.LoggedRequest):
		return api.LogLine{}, false
	}
	e.Time, e.Node = at, q.Node
	line := api.LogLine{Time: at, Node: q.Node, Line: format(e.LoggedRequest), Request: e.LoggedRequest}
	return line, r.isFound(line)
}

// isFound reports whether a line has the text that the query searches for, if any.
func (r *reader) isFound(line api.LogLine) (found bool) {
	_ = r.search.Pass(line, func(api.LogLine) error { // it returns only the error of this function
		found = true
		return nil
	})
	return found
}
