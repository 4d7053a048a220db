// Package year tests that orch never loses good data of a named volume. It contains only Linux tests, which need neither root nor
// Docker.
//
// Whole nodes run in one process, in the virtual time of package peertest. The network and the containers are in memory. The tables,
// volumes, copies and histories are real files, and the tests reach the nodes only through api.Service. One task writes to one volume. A
// model knows what it has written, and checks after each step:
//
//   - Each snapshot that a copy lists can be restored, and matches the volume's contents at that time.
//   - Each file that the task has neither deleted nor overwritten is in a listed volume or copy, unless a user has explicitly removed that
//     volume or copy, or the file was only on a disk that was destroyed.
//   - A copy keeps its history.
//   - The task never runs on two machines. It starts only on data that the volume has had, and on an empty volume only if a person has
//     asked for that. On a healthy host, it starts with all the data that it wrote there.
//
// Some things are simpler than on real machines. The task writes whole changes between two steps of the agents. A crash loses nothing that
// was written to a file, and no disk is full. A wrong clock is seen only by the code that timestamps snapshots. Disks are directories, so
// only the engine knows of mounts.
//
// TestSeeds generates its steps from a seed, and prints them on failure. The seed does not control goroutine scheduling, so a seed may need
// several runs to fail again:
//
//	go test ./scenarios/tests/year -run TestSeeds -seeds 2000
//	go test ./scenarios/tests/year -run TestSeeds -seed 17 -count 10
//
// With ORCH_TEST_LOG=info or debug, it also prints the logs of the agents.
//
// # An operator's year
//
// TestYear uses all features together, through the real commands, on the same machines. Each container appends to a log in each writable
// mount and in its own files, when it starts and every few seconds. A ledger knows what each service last wrote at each path, the newest
// log of each volume and directory, and what the user has asked for or accepted. The ledger identifies persistent data from the user's
// flags and files, never from orch. A failure names its check; the constants of type check document each one.
//
//	go test ./scenarios/tests/year -run 'TestYear$' -years 200
//	go test ./scenarios/tests/year -run 'TestYear$' -years 200 -keep-going | grep ': seed '    # one line for each failed check
//	go test ./scenarios/tests/year -run 'TestYear$' -seed 17 -shorten            # prints the steps that matter, as a test
//	go test ./scenarios/tests/year -run 'TestYear$' -seed 17 -play /tmp/steps    # plays other steps on the same machines
//	go test ./scenarios/tests/year -run 'TestYear$' -years 50 -ignore stalled,empty
//
// A failure prints the steps and the year's event log, in which FAILED marks where the check failed.
//
// A step is a line of text:
//
//	orch stop a            a command, on the first machine in reach; it waits 40s unless it has a --timeout
//	m2: orch stop a        on that machine, also if it is cut off
//	m2: orch stop a &      the next step does not wait for it
//	m2: remote orch ps     on another computer, which connects to m2
//	interrupt              presses Ctrl-C in the last command that still runs
//	wait 90s
//	crash m1               also: shutdown (in good order), kill (only the agent), isolate, and boot, which ends them
//	forecast m1            ends all faults, and checks orch explain --without m1 by a crash; ends one year in 6 (-forecast-every)
//	cut m1 m2              one link, until: mend
//	powercut 20m           all machines are off for that duration
//	save m1                takes a snapshot, for: setback m1
//	prune m1 va            deletes a volume or a copy without orch's knowledge
//	write m1 va            writes to a volume outside orch, and creates it without a label if it is missing
//	stray m1 va            the same, but only if m1 has at most a leftover of that volume
//	container m1 x a:1 va  runs the container x outside orch, until: remove m1 x; a further word is its Compose project
//	allow m1 devices       restarts the agent with these words, or none, as its --allow
//	slow m1 5s             each call of the engine takes up to that long, until: repair m1
//	fail m1 VolumeFiles    the next call of that driver method fails, or of any if none is named
//	join m4 va             adds a machine, with outside data in the volume if one is named; the next step follows at once
//	undo                   runs the restore commands that deletions have printed; also ends each year
//	await a                waits until a.0 runs
//	compose shop YAML      writes $SRV/shop/compose.yaml, for: m1: orch deploy $SRV/shop/compose.yaml
//	config shop TEXT       writes $SRV/shop/conf, which a service can have as /conf
//	rename shop prod       moves that directory on m1
//
// A command of orch compose has its flags after its name and its services, and is checked like the equivalent native command.
//
// $SRV is a directory that each machine has. In orch volume, $SRV/shop/data is the volume that stands for that directory. The
// image or config "bad" fails to start, and "redis", "pg" and "mongo" have a VOLUME. The command "sleep N" exits after N seconds.
// So does "import N", which overwrites the logs in its mounts.
//
// A case is a script. All checks run after each step, and again when all faults have ended after the last:
//
//	inYear(t, setup{machines: 3}, func(y *year) {
//		y.play(`
//			orch volume create va --node m1
//			orch run --name a -v va:/va --copies 1 --copy-every 10s --failover-after 1m app:1
//			wait 20s`)
//		to := y.copiesOf("va")[0]
//		y.do("orch move a.0 %s", to).want(0, "copies its data")
//		y.wantOn("a", to)
//	})
//
// A script reads a query such as orch ps with wantEventually, which repeats it for a bounded virtual
// time, or with wantNow, if a finished command has promised the result.
//
// Each year has a notification receiver, which isolated machines do not reach, and a client that sends requests to each service. Since a
// year is over in minutes, one in 15 ends with 26 minutes of faults and quiet periods without operator action:
//
//	go test ./scenarios/tests/year -run TestYear -absent-every 1
//
// The next sections list what TestYear does not check. If you relax a check, add it there. Damaged
// files, missing disks and wrong clocks are drawn only by TestSeeds.
//
// # What TestYear does not check: data
//
// TestYear verifies that services keep their data, but skips:
//
//   - data that both sides of a partition may have created, moved or removed
//   - data on a node that a user has removed through an isolated node
//   - data that was removed while another command was running
//   - the restore of deleted data whose node has left or was reverted, or whose command failed or
//     warned that the deletion is or may be final
//   - that a deleted copy still has the data from before the command, if the command has overwritten it
//   - directories that are only read, scratch volumes, tmpfs, and the mounts of global jobs
//   - files outside volumes. These are checked only after an in-place restart of a running service,
//     excluding sidecars and nodes that accept no tasks.
//   - a task's data after its node is reverted to a VM snapshot
//   - a volume's snapshots after such a revert, or after a deletion outside orch. A move in
//     progress may then continue from a copy.
//   - a plain directory shared by several jobs, once the user has moved one of the jobs
//   - a task's data after a plain directory is moved
//   - the copies of a volume that replaces an abandoned one, unless a job asks for them
//   - a stopped job's data after it moves to a node that has another volume with the same name
//   - which existing volume a first task uses after orch volume create or orch move, or if the
//     name was in use before
//   - the age of a copy that has an alert, during an engine fault or while another program's data
//     is in the way on its node
//   - the age of a copy on a leaving node, while an alert reports too few current copies. Such a
//     copy stops being updated when its job gains a volume.
//
// Anonymous volumes and an image's VOLUMEs are also skipped:
//
//   - after their node was unreachable and after any partition. data_left is then required,
//     unless a command names the job. A database server must not start elsewhere even then.
//   - after --without-data
//   - after their task is removed, except for the anonymous volumes of task 0
//   - on nodes that the task has left
//   - in batch jobs and one-off commands
//   - in a pre_start step, if the deploy moves the service to another node. The step's VOLUMEs
//     are still checked.
//
// # What TestYear does not check: commands
//
// TestYear verifies the result of each command, but does not check:
//
//   - the exit code of a command that uses -d or overlaps with another change
//   - the exit code of a job change on a node that was unreachable in the last 20 seconds. During a
//     fault or another command, exit code 4 from such a change does not count as a refusal.
//   - which tasks run, or whether a refused command changed anything, during a node or link failure
//     and for 20 seconds afterwards
//   - whether a task with data still runs when a command ends, if that version has run on a node
//     that is draining
//   - which of its earlier mounts a job uses, from any of these events until the next successful
//     change: orch rollback JOB, the job's removal, or a mount change that failed, was detached,
//     paused at a canary, or overlapped with a fault or another command
//   - whether a service is running after a deploy or project rollback leaves it unchanged. This
//     applies if the service is outside the release or keeps its image.
//   - whether a rollback keeps the image of a service that has only anonymous volumes, or an image
//     that has never run
//   - whether a replaced instance has exited when a deploy ends, if its engine is slow
//   - what a rollback restores after a removal or a fault
//   - whether down -v deletes a volume that another program or orch volume create made on some
//     node, or one that the Compose file no longer assigns to the selected services
//   - whether a drain leaves a plain directory behind
//   - where a task runs after a move to a draining node
//   - whether an unreachable node still holds a removed floating address
//   - the version of the tasks after orch scale, which waits only for the task count, and after
//     compose start of a running service
//   - which node takes over jobs that share a volume. The chosen node may be able to run only some
//     of the jobs.
//
// # What TestYear does not check: notifications
//
// TestYear compares notifications with the actual state of the services, but does not check:
//
//   - domains and ingress ports. Test requests take the same route as orch port-forward, and a
//     response through any node counts.
//   - the first 20 seconds after a service's node returns, if the node was last reported as down
//   - periods in which no agent is reachable, or the notification receiver itself is failing
//   - the alert about missing copies, for about a minute after each update of the job
//   - the accuracy of alerts about data, crashes, runs or updates, as long as orch status lists
//     them
//
// An unnecessary notification is tolerated for ten minutes after any of these events, if its alert
// began at most a minute after the event:
//
//   - A node or link was down.
//   - A fault destroyed a volume or a copy. This event lasts for the rest of the year.
//   - A command failed, or used -d, --schedule or --without-data.
//   - A service was down, or a volume had too few copies, for a minute.
//   - Constraints or permissions left too few nodes for a volume's copies.
//   - Data was set aside, or another program's data was not used.
//   - An engine was slow or failed a call, or an agent was restarted.
//   - A job with copies had unnamed storage.
//   - Writes to jobs overlapped through different nodes, which can raise change_lost.
//
// # What TestYear does not check: duplicates
//
// TestYear fails if a task runs twice or at the wrong time, but tolerates:
//
//   - a second start during a partition or while the first task's node is unreachable, and for 20
//     seconds afterwards. A network that comes up a minute after boot does not count as a
//     partition.
//   - a second start on a node that was reverted to a VM snapshot
//   - a repeated run, if the node failed within 20 seconds of the first run's end
//   - two versions of a task, or a replacement that overlaps with the original for less than a
//     minute
//   - a one-time service that reruns after a partition, a node failure during its run, or a revert
//     of its node
//   - a service that runs alongside its pre_start step during a fault or overlapping commands
//
// # Files
//
//   - cluster: the machines and their agents
//   - faults: what can happen to a machine and its disks
//   - files: the contents of a volume, and how the task changes them
//   - user: commands, and the advice in messages
//   - model: what the task has written, and what a user or a fault may have deleted
//   - check: the invariants
//   - seeds, cases: the tests
//   - year, year_draw, year_steps: TestYear, what it draws, and how steps are played
//   - year_expect: what a script can expect, at once or eventually
//   - year_programs: the images and commands of containers, and what they write
//   - year_layouts, year_paths: the mounts that the user has asked for, and what a service has to find at each path
//   - year_ledger, year_consent: what each volume and directory has, and what a person has asked for or accepted
//   - year_undo: the mistakes that end one year in 5 (-mistakes-every), and that each deletion can be undone
//   - year_once: that one-time services and migrations run only when they may
//   - year_replace: exports, imports and restores in place
//   - year_storage_draw: the draws of anonymous volumes, VOLUMEs, profiles, one-time services and rollbacks
//   - year_past, year_past_draw: the steps and draws of outside data and containers, permissions, engine faults and joins
//   - year_outside, year_alerts: checks of what orch did not create, and of the alerts about data that a task lacks
//   - year_rules: that a year fails without each rule about data
//   - year_check, year_copies, year_exit: checks of data, copies and command results
//   - year_exit_settings, year_release: the same for commands about nodes and secrets, and for deploys
//   - year_receiver, year_doubles, year_absence: checks of notifications and duplicate tasks, and the unattended final period
//   - year_forecast: priorities, and checks of node failure forecasts
//   - year_address, year_guards, year_networks: floating addresses, access rules and network isolation
//   - year_apart: anti-affinity groups, in one year of five
//   - year_compose: the commands of orch compose, and the flags that orch deploy has for them
//   - year_requests: the requests of the client, and how containers answer
//   - found, past: years that have failed, as scripts
package year
