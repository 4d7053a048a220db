package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

const (
	waiterFolder = "attend" // the folder with the waiter, a copy of this program; it is below Config.Gateway
	waiterPath   = "/.orch" // where containers mount waiterFolder
	waiterFile   = "orch"
	waiterWord   = "attend" // the subcommand that waits for a client; the container's name and the task's command follow it
	beginPrefix  = "begin-" // a file in waiterFolder with this prefix and a container's name lets that container's program begin
)

// attend makes the planned container wait for a client. An attended task runs its program only once a client is attached, so that the
// client misses no output. Until then process 1 of the container is the waiter, a copy of the orch program, which then replaces itself
// by the task's program. attend mounts the waiter into the container, and [Driver.startMain] tells it to go on.
func (d *Driver) attend(ctx context.Context, p *plan) error {
	folder, err := d.waiters()
	if err != nil {
		return err
	}
	if err := d.copyProgram(ctx, folder); err != nil {
		return fmt.Errorf("cannot install the attach helper for the task: %w", err)
	}
	loader, err := loaderOf(filepath.Join(folder, waiterFile))
	if err != nil {
		return err
	}
	p.waiter = []string{path.Join(waiterPath, waiterFile), waiterWord, p.name}
	if loader != "" { // the container's own loader and libraries may be other ones, or missing
		p.waiter = append([]string{path.Join(waiterPath, path.Base(loader)), "--library-path", waiterPath}, p.waiter...)
	}
	p.host.Binds = append(p.host.Binds, folder+":"+waiterPath+":ro,z")
	p.config.StdinOnce = p.config.OpenStdin
	return nil
}

// waiters returns the absolute path of the folder with the program that makes attended tasks wait for their client.
func (d *Driver) waiters() (string, error) {
	if d.cfg.Gateway == "" {
		return "", errors.New("attaching to a task requires a directory that the agent shares with containers")
	}
	return filepath.Abs(filepath.Join(d.cfg.Gateway, waiterFolder))
}

// copyProgram creates folder with a copy of this program and its libraries, for containers to run, unless the folder exists. A copy from
// an earlier release is good enough, since the subcommand that waits never changes.
func (d *Driver) copyProgram(ctx context.Context, folder string) error {
	if _, err := os.Stat(folder); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(folder), 0o700); err != nil {
		return err
	}
	files, err := libraries(ctx, d.gatewayProgram())
	if err != nil {
		return err
	}
	next, err := os.MkdirTemp(filepath.Dir(folder), waiterFolder+"-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(next) // if it was not renamed
	err = copyFile(d.gatewayProgram(), filepath.Join(next, waiterFile))
	for name, from := range files {
		err = errors.Join(err, copyFile(from, filepath.Join(next, path.Base(name))))
	}
	if err := errors.Join(err, os.Chmod(next, 0o755)); err != nil { //nolint:gosec // any user of a container runs it
		return err
	}
	if err = os.Rename(next, folder); errors.Is(err, fs.ErrExist) { // another task was faster
		return nil
	}
	return err
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY|os.O_EXCL, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Chmod(0o755), out.Close()) // whatever the umask
}

// putWaiter makes the program that waits for a client the entry point of an attended task's container, with the task's own entry point
// and command as its arguments. It does nothing for other tasks. The engine must have the image.
func (d *Driver) putWaiter(ctx context.Context, conn *engine.Conn, p *plan) error {
	if p.waiter == nil {
		return nil
	}
	image, err := d.defaultsOf(ctx, conn, p.config.Image)
	if err != nil {
		return err
	}
	entry, command := p.config.Entrypoint, p.config.Cmd
	if len(entry) == 0 { // as docker run puts them together
		entry = image.entrypoint
		if len(command) == 0 {
			command = image.cmd
		}
	}
	if len(entry) == 1 && entry[0] == "" { // the job has removed that of the image
		entry = nil
	}
	if len(entry)+len(command) == 0 {
		return api.Errorf(api.Invalid, "no command specified in the job or its image")
	}
	config := *p.config
	config.Entrypoint = p.waiter
	config.Cmd = slices.Concat(entry, command)
	p.config = &config
	return nil
}

// startMain attaches a client to the container of an attended task, and lets the task's program begin by creating the file that the
// container waits for. The caller closes the streams of the result and removes that file.
func (d *Driver) startMain(ctx context.Context, in container.InspectResponse, e api.Exec) (*execution, error) {
	if at := slices.Index(in.Config.Entrypoint, waiterWord); at < 0 || !strings.HasPrefix(in.Config.Entrypoint[0], waiterPath+"/") {
		return nil, api.Errorf(api.Invalid, "the task's command is already running")
	}
	folder, err := d.waiters()
	if err != nil {
		return nil, err
	}
	x := &execution{d: d, container: in.ID, begin: filepath.Join(folder, beginPrefix+strings.TrimPrefix(in.Name, "/"))}
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		x.streams, err = conn.ContainerAttach(ctx, in.ID, container.AttachOptions{Stream: true, Stdin: e.Stdin, Stdout: true, Stderr: true})
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(x.begin, nil, 0o644); err != nil { //nolint:gosec // any user of the container looks for it
		x.streams.Close()
		return nil, err
	}
	return x, nil
}
