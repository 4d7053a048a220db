// Package process runs tasks as plain processes of this machine. It is for machines without a
// container engine, for demonstrations, and for many nodes on one machine.
//
// The job's command runs under a small /bin/sh script, the wrapper. The wrapper does what a
// container engine would: it goes on when the agent ends, and stores how the command ended.
// The task writes its output to files itself. So nothing of a task depends on the agent, and
// the next agent finds it by its process ID and start time.
//
// # Files
//
// Each attempt has a directory JOB.INCARNATION.SLOT.EPOCH below Config.Dir. That name is the
// container's ID, so an attempt keeps its ID when it is restarted in place. It also keeps its working
// directory, and begins a new log.
//
//	labels.json   runtime.Labels, written once
//	health.json   how to check the task, if its job says so
//	leader.json   the wrapper's process ID, start stamp and start time
//	stdout.log    what the task wrote
//	stderr.log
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
// An attempt consists of all processes in the wrapper's session, and of all that have
// ORCH_DIR=<its directory> in their environment. The driver sends signals to no others. An
// attempt has exited only when none of these processes is left. If the wrapper ends before
// them, the driver kills the rest.
//
// Tasks of other nodes are found by their environment alone. They must have all variables that
// the driver sets, in a process of the agent's own user.
//
// Commands that [Driver.Exec] runs have that variable too, and a session of their own. So they end
// with the attempt, and if their client goes away before that, their session is ended alone.
//
// # Interrupted tasks
//
// Many programs exit with 0 when they are asked to end, whether their work is done or not. So if a
// task got a SIGTERM while no agent was running, or if the machine has restarted since, it counts
// as interrupted, whatever its exit code. Any other task that ends without an agent is judged by
// its exit code.
//
// # Health checks
//
// The driver makes all checks itself, also those of commands. A command for a check has the user, the
// environment and the directory of the task, and counts as one of its processes. It gets a process
// group of its own, which is killed when the check takes too long. If the agent is killed during a
// check, that command can go on until the task ends.
//
// # The size of logs
//
// When stdout.log and stderr.log together take more than 30 MB of the disk, the driver drops the
// oldest output and keeps the last 20 MB. Driver docker has the same limits for a container. A
// stream that writes much leaves the other one up to 10 MB.
//
// The driver makes a hole at the beginning of the file: the system frees the disk space, and all
// that is left stays at its place. So the task writes on as before and needs neither the agent nor
// another process for that. No line is lost or repeated between two files, readers keep their
// place, and the files of older releases are limited in the same way. The file seems to grow, so
// ls -s tells its size on the disk, and ls -l tells how much the task has written.
//
// Some file systems cannot make holes or do not say where they are, and macOS does not do so
// reliably. There the driver empties the file instead, so the newest lines are lost too. It also
// does that after each TiB that a task has written, before the file reaches the largest length that
// the system allows.
//
// # Limits
//
//   - Spec.Limits is ignored: nothing limits what a plain process uses.
//   - There is no isolation. A task may do whatever the agent's user may, also to the agent and
//     its files.
//   - Health is checked only while an agent runs.
//   - The size of logs is limited only while an agent runs, which checks it every few seconds. A
//     task that writes fast can use more of the disk until then.
//   - Lines of logs have no times, so [Driver.Logs] estimates them.
//   - A service manager that ends all processes of a service also ends the tasks when the agent
//     stops. With systemd, KillMode=process prevents that.
//   - Only one driver at a time may use a Dir.
package process
