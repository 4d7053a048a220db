// Package cpcmd has the command orch cp.
//
// Files travel as a tar archive on the stream of an exec, see [api.Archive]. The command looks at both ends first, and [targetOf] decides
// where the source goes and under which name. The names in the archive are changed on this machine.
package cpcmd

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"sync"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobcmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// stream is the path that stands for a tar archive on stdin or stdout.
const stream = "-"

type command struct {
	env                    *cli.Env
	keepOwners, followLink bool
	index                  int

	warning sync.Mutex // both ends of a pipe warn
}

// NewCommand returns the command orch cp.
func NewCommand(env *cli.Env) *cobra.Command {
	c := &command{env: env}
	cmd := &cobra.Command{
		Use:   "cp JOB|TASK:PATH FILE|- | FILE|- JOB|TASK:PATH",
		Short: "Copy files between a task and this machine",
		Long: `Copy a file or directory out of or into a running task, on whichever node that runs, as docker cp
does. Of a job, the first task that runs is taken. The image needs no tar and no shell, and the
rights are those of orch exec. A path in the task begins at its root.

If the destination is a directory, the source goes into it; DIR/. copies only what DIR has.
Otherwise the copy gets the name of the destination, whose parent has to exist. Files of the same
name are replaced. With -, a tar archive is written to stdout, or read from stdin and extracted in
a directory of the task. Write ./ before a local name that has a colon.

Copies belong to root in the task, and to you on this machine, unless -a is given. Devices, pipes
and sockets are left out, and so are the task's secrets, configs and single files that a deploy has
sent. Docker cannot copy into or out of a tmpfs, such as /dev/shm: use orch exec with cat or tar.
What is not in a volume is lost when the task is replaced.

The node keeps the archive in its data directory meanwhile, and needs the room for it.`,
		Example: `  orch cp db:/tmp/dump.sql .
  orch cp ./site/. web.1:/usr/share/nginx/html
  orch cp web:/data - | gzip > data.tar.gz`,
		ValidArgsFunction: CompletePlaces(cli.CompleteNames(env, cli.JobName)),
		RunE:              c.run,
	}
	f := cmd.Flags()
	f.BoolVarP(&c.keepOwners, "archive", "a", false, "keep the numbers of the owners and groups, and the setuid and setgid bits")
	f.BoolVarP(&c.followLink, "follow-link", "L", false, "if the source is a symbolic link, copy what it points to")
	f.IntVar(&c.index, "index", 0, "take the job's task number `N`, counted from 1")
	f.BoolP("quiet", "q", false, "") // docker's; there is no progress to leave out
	f.Lookup("quiet").Hidden = true
	return cmd
}

func (c *command) run(cmd *cobra.Command, args []string) error {
	from, to, err := ParsePlaces(args)
	if err != nil {
		return err
	}
	name, err := cli.TaskOrJob(c.env, cmd, jobcmd.JobOfService(c.env, cmd, from.Name+to.Name))
	if err != nil {
		return err
	}
	return cli.WithClient(c.env, cmd, func(ctx context.Context, client cli.Client) error {
		task, err := cli.TaskToEnter(ctx, c.env, client, name, c.index)
		switch {
		case err != nil:
		case from.Name != "":
			err = c.download(ctx, remote{client, task, c.warn}, from.Path, to.Path)
		default:
			err = c.upload(ctx, remote{client, task, c.warn}, from.Path, to.Path)
		}
		if err != nil {
			return fmt.Errorf("cannot copy %s to %s: %w", args[0], args[1], err)
		}
		return nil
	})
}

// download copies from, a path in the task, to a local path or stdout.
func (c *command) download(ctx context.Context, r remote, from, to string) error {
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
func (c *command) upload(ctx context.Context, r remote, from, to string) error {
	c.env.AnnounceContext()
	destination, err := r.find(ctx, to, true)
	if err != nil {
		return err
	}
	if from == stream {
		if !destination.isDir {
			return invalid("%s has to be a directory, in which the archive is extracted", to)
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

func (c *command) warn(text string) {
	c.warning.Lock()
	defer c.warning.Unlock()
	fmt.Fprintln(c.env.Stderr, "warning:", output.Clean(text))
}

func (c *command) warnOfSkipped(name string) {
	c.warn(name + " is left out: it is no file, directory or link")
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
