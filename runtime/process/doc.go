// Package process runs tasks as plain processes of this machine. It is for machines without a
// container engine, for demonstrations, and for many nodes on one machine.
//
// The job's command runs under a small /bin/sh script, the wrapper. The wrapper does what a container engine would: it outlives the agent
// and records the command's exit code. The task writes its output to files itself. A task therefore does not depend on the agent, and the
// next agent finds it by its process ID and start time.
//
// # Files
//
// Each attempt has a directory JOB.INCARNATION.SLOT.EPOCH below Config.Dir. That name is the
// container's ID, so an attempt keeps its ID when it is restarted in place. It also keeps its working
// directory and its logs.
//
//	labels.json   runtime.Labels, written once
//	health.json   the health check, if the job has one
//	ports.json    the TCP ports that the task should open, if there are any
//	leader.json   the wrapper's process ID, start stamp and start time
//	stdout.log    the task's output
//	stderr.log
//	runs.json     where the output of earlier starts ends, after a restart
//	work/         the working directory of the task, unless the job names another
//	signal        exists if the wrapper got a SIGTERM; it writes this before exit
//	exit          the exit code in decimal and a newline, written by the wrapper
//	end.json      how the attempt ended; exists only once none of its processes is left
//
// The driver fills a new directory under a temporary name, and renames it when it is complete.
// To remove one it renames it back first. So an attempt has all of its files or does not exist,
// whenever the agent is killed. If the machine stops within seconds of a start, the files may be
// empty, and the next agent removes the directory. The wrapper runs nothing before the agent tells it to, which is
// after the rename. So every task that runs has a directory by which it is found.
//
// # Which processes belong to a task
//
// A process ID alone identifies nothing, since the system reuses IDs. The driver compares
// the start stamp as well.
//
// An attempt consists of all processes in the wrapper's session, and of all that have ORCH_DIR=<its directory> in their environment. The
// driver sends signals to no others. An attempt has exited only when none of these processes is left. If the wrapper exits before them, the
// driver kills the rest.
//
// Tasks of other nodes are found by their environment alone. They must have all variables that
// the driver sets, in a process of the agent's own user.
//
// Commands that [Driver.Exec] runs have that variable too, and a session of their own. They are terminated with the attempt. If their
// client disconnects earlier, only their session is terminated.
//
// # Interrupted tasks
//
// Many programs exit with 0 when they are asked to stop, whether their work is done or not. So if a task got a SIGTERM while no agent was
// running, or if the machine has restarted since, it counts as interrupted, whatever its exit code. Any other task that exits without an
// agent is judged by its exit code.
//
// # Health checks
//
// The driver runs all checks itself, including command checks. A check command uses the task's user, environment and working directory, and
// counts as one of its processes. It gets a process group of its own, which is killed when the check takes too long. If the agent is killed
// during a check, that command can keep running until the task exits.
//
// # The size of logs
//
// When stdout.log and stderr.log together take more than 30 MB of the disk, the driver drops the oldest output and keeps the last 20 MB.
// The Docker driver has the same limits. If one stream is much busier, up to 10 MB of the other is still kept.
//
// The driver punches a hole at the start of the file, which frees disk space without changing offsets. The task keeps writing without the
// agent or a helper process. No line is lost or repeated by rotation, readers keep their position, and the method also works on files from
// older releases. The apparent size keeps growing: ls -l shows the total output, and ls -s shows the disk usage.
//
// Some file systems cannot punch or report holes, and macOS does not do so reliably. There the driver empties the file instead, so the
// newest lines are lost too. It also does that after each TiB that a task has written, before the file reaches the largest length that the
// system allows.
//
// # Limits
//
//   - Spec.Limits is ignored: nothing limits what a plain process uses.
//   - There is no isolation. A task has all permissions of the agent's user, including access to the agent and its files.
//   - Health is checked only while an agent runs.
//   - The size of logs is limited only while an agent runs, which checks it every few seconds. A
//     task that writes fast can use more of the disk until then.
//   - Log lines have no timestamps, so [Driver.Logs] estimates them.
//   - A service manager that kills all processes of a service also kills the tasks when the agent stops. With systemd, KillMode=process
//     prevents that.
//   - Only one driver at a time may use a Dir.
package process
