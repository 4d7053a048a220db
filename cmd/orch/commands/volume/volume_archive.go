package volume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

const shortNameHelp = `In a project's directory, VOLUME can be a name from the Compose file, such as data for shop_data,
unless a volume has exactly that name.`

func newVolumeExportCommand(env *console.Env) *cobra.Command {
	var at string
	cmd := &cobra.Command{
		Use:   "export VOLUME",
		Args:  cli.OneName,
		Short: "Write a volume to standard output as a tar archive",
		Long: `Write one consistent state of a volume to standard output, as a tar archive. Needs the admin role.

If the volume is in use, its node makes a temporary copy, and pauses the tasks as briefly as for
a snapshot. The temporary copy needs as much free disk space as the volume uses, also with --at.

` + shortNameHelp,
		Example: `  orch volume export pgdata > pgdata.tar
  orch volume export pgdata --at 03:00 | gzip > pgdata.tar.gz`,
	}
	cmd.Flags().StringVar(&at, "at", "", "export the snapshot of this `TIME`: 03:00, 2026-01-02T15:04, or 10m (ago)")
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		when, err := parseSnapshotTime(env, at)
		if err != nil {
			return err
		}
		if env.IsTerminal(env.Stdout) {
			return exit.Usagef("refusing to write an archive to a terminal. Redirect it: orch volume export %s > %[1]s.tar", names[0])
		}

		return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
			name, err := resolveVolume(ctx, env, c, names[0])
			if err != nil {
				return fmt.Errorf("cannot export %.80q: %w", name, err)
			}

			meter := progress.StartMeter(env.Stderr, console.CanRedraw(env, env.Stderr), "Exporting "+name, quietBytes(env.Stdout))
			err = c.ExportVolume(ctx, api.VolumeExport{Name: name, At: when}, io.MultiWriter(env.Stdout, meter))
			meter.Stop()

			if errors.Is(err, io.ErrUnexpectedEOF) {
				err = fmt.Errorf("%w (the node or its link has failed, or a task has started on the volume; see that node's log)", err)
			}
			if err != nil {
				return fmt.Errorf("cannot export %.80q: %w", name, err)
			}
			return nil
		})
	}
	return cmd
}

// quietBytes returns how much an export writes before it shows progress. The reader of a pipe may first ask a question, as an import or ssh
// does, which the progress line would erase. It has its answer once more than the pipe's buffer has been written.
func quietBytes(archive io.Writer) int64 {
	file, isFile := archive.(*os.File)
	if !isFile {
		return 0
	}
	if info, err := file.Stat(); err != nil || info.Mode()&os.ModeNamedPipe == 0 {
		return 0
	}
	return 2 << 20
}

func newVolumeImportCommand(env *console.Env) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "import VOLUME",
		Args:  cli.OneName,
		Short: "Fill a volume from a tar archive on standard input",
		Long: `Fill a volume from a tar archive on standard input, which may be compressed with gzip or zstd. A
new volume is created on the connected node. Needs the admin role.

An export, or an archive from tar -cC DIRECTORY ., is unpacked as it is. If another archive has
all files below a path at which a job mounts the volume, or below backup/NAME, that path is
stripped. If it is unclear where the volume's files are, the import fails and changes nothing.

The data of an existing volume is replaced, after a confirmation or with --yes. orch first unpacks
the whole archive, so the disk needs space for both versions. Then it stops the volume's tasks,
replaces the data, and starts them again. The former data is listed by orch volume ls --deleted.

` + shortNameHelp,
		Example: `  orch volume import pgdata < pgdata.tar
  docker run --rm -v pgdata:/data:ro busybox tar -cC /data . | orch volume \
    import pgdata --yes`,
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "replace the data of an existing volume without asking")
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		if env.IsTerminal(env.Stdin) {
			return exit.Usagef("the archive is read from standard input. Redirect it: orch volume import %s < %[1]s.tar", names[0])
		}
		return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
			name, err := resolveVolume(ctx, env, c, names[0])
			if err != nil {
				return fmt.Errorf("cannot import %.80q: %w", name, err)
			}
			return importVolume(ctx, env, c, api.VolumeImport{Name: name, Replace: yes})
		})
	}
	return cmd
}

func importVolume(ctx context.Context, env *console.Env, c console.Client, load api.VolumeImport) (err error) {
	if !load.Replace {
		load.Replace, err = askToReplace(ctx, env, c, load.Name)
		if err != nil {
			return err
		}
	}

	meter := progress.StartMeter(env.Stderr, console.CanRedraw(env, env.Stderr), "Importing "+load.Name, 0)
	_, err = c.ImportVolume(ctx, load, io.TeeReader(env.Stdin, meter))
	meter.Stop()
	if err != nil {
		return explainFill("import", load.Name, err)
	}

	_, err = fmt.Fprintln(env.Stdout, load.Name)
	return err
}

// explainFill returns the error for a failed import or restore. Some errors do not mean that the volume is unchanged.
func explainFill(verb, name string, err error) error {
	switch {
	case api.CodeOf(err) == api.CopyOutdated:
		return err
	case errors.Is(err, rest.ErrOutcomeUnknown):
		return &exit.Fault{
			Err:  fmt.Errorf("cannot tell whether the %s of %.80q has succeeded: %w", verb, name, err),
			Code: exit.Code(err),
			Hint: "the volume has either its former data or all of the new data; to check, run: orch events, or orch volume ls",
		}
	}
	return fmt.Errorf("cannot %s %.80q: %w", verb, name, err)
}

// askToReplace reports whether the volume exists, and the user agrees to replace its data. It asks before the upload, which cannot be
// repeated. Without a terminal it returns false, and the node refuses if it has to.
func askToReplace(ctx context.Context, env *console.Env, c console.Client, name string) (bool, error) {
	if !env.IsTerminal(env.Stderr) {
		return false, nil
	}
	terminal, err := os.Open("/dev/tty") // standard input is the archive
	if err != nil {
		return false, nil // the process has no terminal
	}
	defer terminal.Close()

	// An empty archive changes nothing. Unlike a listing, it also finds a volume that only Docker knows.
	_, refusal := c.ImportVolume(ctx, api.VolumeImport{Name: name}, strings.NewReader(""))
	if api.CodeOf(refusal) != api.VolumeExists {
		return false, nil
	}
	asking := env.WithStderr(env.Stderr)
	asking.Stdin = terminal
	return true, confirmReplace(ctx, asking, c, name)
}
