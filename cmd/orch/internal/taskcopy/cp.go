// Package taskcopy copies files between a task and this machine, for orch cp and orch compose cp.
//
// Files travel as a tar archive on the stream of an exec, see [api.Archive]. A copy looks at both ends first, and [targetOf] decides
// where the source goes and under which name. The names in the archive are changed on this machine.
package taskcopy

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"sync"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// stream is the path that stands for a tar archive on stdin or stdout.
const stream = "-"

// A Request asks for a copy out of a task, or into one.
type Request struct {
	From, To Place
	Target   string // the job or task for which the name in From or To stands
	Index    int    // chooses a task of a job, counted from 1; 0 is the first that runs

	KeepOwners, FollowLink bool
}

// Run makes the copy.
func (r Request) Run(ctx context.Context, session console.Session) error {
	c := &copier{env: session.Env, keepOwners: r.KeepOwners, followLink: r.FollowLink}
	return session.Connect(ctx, func(ctx context.Context, client console.Client) error {
		task, err := console.TaskToEnter(ctx, c.env, client, r.Target, r.Index)
		switch {
		case err != nil:
		case r.From.Name != "":
			err = c.download(ctx, remote{client, task, c.warn}, r.From.Path, r.To.Path)
		default:
			err = c.upload(ctx, remote{client, task, c.warn}, r.From.Path, r.To.Path)
		}

		if err != nil {
			return fmt.Errorf("cannot copy %s to %s: %w", r.From, r.To, err)
		}
		return nil
	})
}

type copier struct {
	env                    *console.Env
	keepOwners, followLink bool

	warning sync.Mutex // both ends of a pipe warn
}

// download copies from, a path in the task, to a local path or stdout.
func (c *copier) download(ctx context.Context, r remote, from, to string) error {
	source, err := r.find(ctx, from, c.followLink)
	if err != nil {
		return err
	}
	if err := source.checkAsSource(); err != nil {
		return err
	}
	if to == stream {
		return r.get(ctx, source.archivePath(), c.env.Stdout)
	}
	destination, err := findLocal(to, true)
	if err != nil {
		return err
	}
	t, err := targetOf(source, destination)
	if err != nil {
		return err
	}
	x := extraction{keepOwners: c.keepOwners, skip: c.warnOfSkipped, top: path.Base(source.resolved)}
	return pipe(ctx, func(ctx context.Context, w io.Writer) error { return r.get(ctx, source.resolved, w) },
		func(_ context.Context, archive io.Reader) error {
			return x.extract(tar.NewReader(archive), filepath.Join(t.dir, t.name), source.isDir)
		})
}

// upload copies from, a local path or stdin, to a path in the task.
func (c *copier) upload(ctx context.Context, r remote, from, to string) error {
	c.env.AnnounceContext()
	destination, err := r.find(ctx, to, true)
	if err != nil {
		return err
	}
	if from == stream {
		if !destination.isDir {
			return invalid("%s must be a directory to extract an archive into", to)
		}
		return r.put(ctx, destination.resolved, c.env.Stdin)
	}
	source, err := findLocal(from, c.followLink)
	if err != nil {
		return err
	}
	if err := source.checkAsSource(); err != nil {
		return err
	}
	t, err := targetOf(source, destination)
	if err != nil {
		return err
	}
	p := packing{keepOwners: c.keepOwners, skip: c.warnOfSkipped}
	return pipe(ctx, func(_ context.Context, w io.Writer) error { return p.pack(w, source.resolved, t.name) },
		func(ctx context.Context, archive io.Reader) error { return r.put(ctx, t.dir, archive) })
}

func (c *copier) warn(text string) {
	c.warning.Lock()
	defer c.warning.Unlock()
	c.env.Report().Warnf("%s", text)
}

func (c *copier) warnOfSkipped(name string) {
	c.warn(name + " was skipped: not a regular file, directory or link")
}

// pipe has read take what write writes, and returns the error of the one that fails first. The other is cancelled before it sees the end
// of the stream, so that half an archive is not taken for a whole one.
func pipe(ctx context.Context, write func(context.Context, io.Writer) error, read func(context.Context, io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r, w := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		err := write(ctx, w)
		if err != nil {
			cancel(err)
		}
		w.CloseWithError(err)
	}()
	err := read(ctx, r)
	if err == nil {
		_, err = io.Copy(io.Discard, r) // an archive may be padded after its end
	}
	if err != nil {
		cancel(err)
	}
	r.Close()
	<-written
	return context.Cause(ctx)
}
