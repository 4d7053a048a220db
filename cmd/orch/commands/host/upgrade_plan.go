package host

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// checkUpgrade returns all that keeps the machines from being upgraded as one cluster.
func checkUpgrade(all []machine.Facts) console.ErrorList {
	problems := machine.CheckDistinct(all)
	first := slices.IndexFunc(all, func(f machine.Facts) bool { return f.Agent != nil })
	for _, f := range all {
		refuse := func(hint, format string, args ...any) {
			problems = append(problems, machine.Refuse(f.Name, hint, format, args...))
		}
		const mend = "fix the problem or omit this host; for details, run on the host: journalctl -u orch"
		switch {
		case f.Unit == "" || f.Program == "":
			refuse("to add a new host, use orch install; without systemd, replace the binary and restart the agent manually",
				"orch.service or its binary was not found")
		case f.PID == 0:
			refuse("omit this host, or run on the host: systemctl start orch", "the agent is not running")
		case f.Agent == nil:
			refuse(mend, "the agent is not responding: %s", f.Silence)
		case console.IsTooOld(f.Agent.Version):
			problems = append(problems, refuseOldAgent(f.Name, f.Agent.Version))
		case !machine.IsUp(f.Agent.Self):
			refuse(mend, "%v", f.Agent.CheckUp(f.Agent.Self.ID))
		case len(f.Lacks) > 0:
			refuse("install gzip and coreutils on the host", "required tools not found: %s", strings.Join(f.Lacks, ", "))
		case f.Cluster != all[first].Cluster:
			refuse("upgrade one cluster at a time", "not in the same cluster as %s", all[first].Name)
		}
	}
	if len(problems) > 0 {
		return problems
	}

	// An upgraded node would lose its connection to an old member, even if that member is not upgraded.
	alive, _ := leftOut(all)
	for _, n := range alive {
		if version := (api.Version{Version: n.Version}); n.Status != api.NodeLeft && console.IsTooOld(version) {
			problems = append(problems, refuseOldAgent("node "+n.Name, version))
		}
	}
	return problems
}

// refuseOldAgent returns the error for a host or node whose agent is too old to run beside this version.
func refuseOldAgent(name string, v api.Version) error {
	return machine.Refuse(name, console.OldVersionHint,
		"the agent runs orch %s, but an upgrade of one node at a time requires %s or later", machine.Describe(v), wire.OldestSupported)
}

// leftOut returns the members that are none of the machines: those that are alive, and those that are away. The machines have passed
// [checkUpgrade].
func leftOut(all []machine.Facts) (alive, away []api.Node) {
	for _, n := range all[0].Agent.Nodes {
		switch {
		case slices.ContainsFunc(all, func(f machine.Facts) bool { return f.Agent.Self.ID == n.ID }):
		case n.Status == api.NodeFailed || n.Status == api.NodeRestarting:
			away = append(away, n)
		default:
			alive = append(alive, n)
		}
	}
	return alive, away
}

// A step is what a machine needs.
type step int

const (
	none    step = iota
	restart      // its package has a program that the agent does not run yet
	replace
)

// stepOf returns what a machine needs, given the SHA-256 of its program's file, of the program that its agent runs, and of the new one.
func stepOf(packaged bool, file, running, wanted string) step {
	switch {
	case running == file && (packaged || file == wanted):
		return none
	case packaged:
		return restart
	}
	return replace
}

// checkVersions returns an error if the agent of the machine with that name must not go from one version to the other.
func checkVersions(name string, from, to api.Version, downgrade bool) error {
	switch {
	case console.IsTooOld(to):
		return machine.Refuse(name, "install orch "+wire.OldestSupported+" or later on the host",
			"cannot downgrade to orch %s, which cannot run beside this version", machine.Describe(to))
	case to.Wire[0] > from.Wire[1] || to.Wire[1] < from.Wire[0]:
		return machine.Refuse(name, "see the changelog for the version to install first",
			"orch %s is not compatible with the running version %s",
			machine.Describe(to), machine.Describe(from))
	case !downgrade && wire.CompareVersions(to.Version, from.Version) < 0:
		return machine.Refuse(name,
			"use the newer version of orch, or add --downgrade; an older version may be unable to read data stored by a newer version",
			"the node runs orch %s, which is newer than %s", machine.Describe(from), machine.Describe(to))
	}
	return nil
}

// An outcome is the end of swap.sh.
type outcome struct {
	Word string        // "up"; "ended" or "late" if the old program is back; "down" if no agent is up; "unchanged" if none was stopped
	Gap  time.Duration // from the stop of the old agent until one was up
	Log  string        // the last lines of the agent that has failed
}

// parseOutcome parses the file that swap.sh writes.
func parseOutcome(text string) (o outcome, err error) {
	line, log, _ := strings.Cut(text, "\n")
	var hundredths uint32
	if _, err := fmt.Sscan(line, &o.Word, &hundredths); err != nil {
		return o, fmt.Errorf("unit %s exited without a result", unit)
	}
	o.Gap, o.Log = time.Duration(hundredths)*10*time.Millisecond, log
	return o, nil
}

// compareTasks compares the tasks of a cluster before and after the restart of one node's agent. For the tasks that ran on that node, it
// returns which have stopped or started again, and which are not yet known to run as before. It ignores a task that was to end or to be
// replaced anyway.
func compareTasks(node api.NodeID, before, after []api.Task) (stopped, unsure []string) {
	for _, was := range before {
		i := slices.IndexFunc(after, func(t api.Task) bool { return t.ID == was.ID && t.Life == was.Life })
		if was.Node != node || was.State != api.Running || was.Desired != "running" || i < 0 {
			continue
		}
		now := after[i]
		switch {
		case now.Desired != "running" || now.TemplateHash != was.TemplateHash || now.State == api.Complete:
		case now.Unknown != "":
			unsure = append(unsure, fmt.Sprintf("%s is unknown (%s)", now.ID, now.Unknown))
		case now.State != api.Running:
			stopped = append(stopped, strings.TrimSuffix(fmt.Sprintf("%s is %s: %s", now.ID, now.State, now.Reason), ": "))
		case now.Attempt != was.Attempt || now.ContainerID != was.ContainerID || now.Restarts != was.Restarts:
			stopped = append(stopped, now.ID+" was restarted")
		case was.Health == "healthy" && now.Health != "healthy":
			unsure = append(unsure, fmt.Sprintf("%s is not healthy", now.ID))
		}
	}
	return stopped, unsure
}
