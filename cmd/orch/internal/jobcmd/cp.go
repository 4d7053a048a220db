package jobcmd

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
		ValidArgsFunction: cli.CompletePlaces(cli.CompleteNames(env, cli.JobName)),
		RunE:              func(cmd *cobra.Command, args []string) error { return runCopy(env, cmd, request, args) },
	}
	f := cmd.Flags()
	f.BoolVarP(&request.KeepOwners, "archive", "a", false, "keep the numbers of the owners and groups, and the setuid and setgid bits")
	f.BoolVarP(&request.FollowLink, "follow-link", "L", false, "if the source is a symbolic link, copy what it points to")
	f.IntVar(&request.Index, "index", 0, "take the job's task number `N`, counted from 1")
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
