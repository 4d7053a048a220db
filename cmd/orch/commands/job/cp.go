package job

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/taskcopy"
)

// NewCopyCommand returns the command orch cp.
func NewCopyCommand(env *console.Env) *cobra.Command {
	var request taskcopy.Request
	cmd := &cobra.Command{
		Use:   "cp JOB|TASK:PATH FILE|- | FILE|- JOB|TASK:PATH",
		Short: "Copy files between a task and the local file system",
		Long: `Copy a file or directory to or from a running task on any node, like docker cp. For a job, the
first running task is used. The image does not need tar or a shell. The command requires the same
permissions as orch exec. Paths in the task are relative to its root directory.

If the destination is a directory, the source is copied into it; DIR/. copies only the contents of DIR.
Otherwise the copy is named after the destination, whose parent must exist. Existing files are
overwritten. Use - to write a tar archive to stdout, or to extract one from stdin into a directory of
the task. Prefix a local path with ./ if it contains a colon.

Without -a, copied files are owned by root in the task, and by you locally. Devices, pipes and
sockets are skipped, as are the task's secrets, configs and single files uploaded by a deploy.
Docker cannot copy to or from a tmpfs, such as /dev/shm: use orch exec with cat or tar.
Files outside volumes are lost when the task is replaced.

The node buffers the archive in its data directory, which must have enough free space.`,
		Example: `  orch cp db:/tmp/dump.sql .
  orch cp ./site/. web.1:/usr/share/nginx/html
  orch cp web:/data - | gzip > data.tar.gz`,
		ValidArgsFunction: cli.CompletePlaces(cli.CompleteNames(env, cli.JobName)),
		RunE:              func(cmd *cobra.Command, args []string) error { return runCopy(env, cmd, request, args) },
	}
	f := cmd.Flags()
	f.BoolVarP(&request.KeepOwners, "archive", "a", false, "preserve user and group IDs, and the setuid and setgid bits")
	f.BoolVarP(&request.FollowLink, "follow-link", "L", false, "if the source is a symbolic link, copy what it points to")
	f.IntVar(&request.Index, "index", 0, "use task number `N` of the job, starting at 1")
	f.BoolP("quiet", "q", false, "") // docker's; there is no progress to leave out
	f.Lookup("quiet").Hidden = true
	return cmd
}

func runCopy(env *console.Env, cmd *cobra.Command, request taskcopy.Request, args []string) (err error) {
	request.From, request.To, err = taskcopy.ParsePlaces(args)
	if err != nil {
		return err
	}
	request.Target, err = cli.TaskOrJob(env, cmd, cli.JobOfService(env, cmd, request.From.Name+request.To.Name))
	if err != nil {
		return err
	}
	return request.Run(cmd.Context(), cli.NewSession(env, cmd))
}
