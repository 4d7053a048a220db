package host

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
)

// checkUninstall returns all that keeps the machines from leaving their cluster.
func checkUninstall(all []machine.Facts) console.ErrorList {
	problems := machine.CheckDistinct(all)
	first := slices.IndexFunc(all, func(f machine.Facts) bool { return f.Cluster != "" })
	for _, f := range all {
		refuse := func(hint, format string, args ...any) {
			problems = append(problems, machine.Refuse(f.Name, hint, format, args...))
		}
		aside := fmt.Sprintf("If the agent cannot be repaired, run on the host: "+
			"systemctl stop orch && docker ps -q -f label=orch.lock=%s/lock | xargs -r docker stop && "+
			"mv -T %[1]s %[1]s.old (a minute later, run on another node: orch node rm NODE)", f.DataDir)
		switch {
		case f.OS != "linux":
			refuse("run orch leave on the host, then delete the binary", "unsupported operating system %s: expected Linux", f.OS)
		case slices.Contains(f.BrokenDirs, f.DataDir):
			problems = append(problems, f.CheckDirs()...)
		case f.Cluster == "" && f.PID != 0 && f.Agent == nil:
			refuse("stop the agent on the host (systemctl stop orch) and try again", "the agent is not responding: %s", f.Silence)
		case f.Cluster == "":
		case f.Unit == "":
			refuse("run orch leave on the host while the agent is running, then try again",
				"the host is a member of a cluster, but its agent is not managed by systemd")
		case f.PID == 0:
			refuse("start the agent on the host (systemctl start orch) and try again. "+aside,
				"cannot leave the cluster: the agent is not running")
		case f.Agent == nil:
			refuse("check journalctl -u orch on the host. "+aside,
				"cannot leave the cluster: the agent is not responding: %s", f.Silence)
		case !machine.IsUp(f.Agent.Self) && !isBanned(f):
			refuse("check orch nodes on the host. "+aside, "cannot leave the cluster: %v", f.Agent.CheckUp(f.Agent.Self.ID))
		case f.Cluster != all[first].Cluster:
			refuse("uninstall one cluster at a time", "not in the same cluster as %s", all[first].Name)
		}
	}
	return problems
}

// An ending says that no member is known to go on after the machines have left.
type ending struct {
	Member string     // the name of one of the machines, on which a backup can be made
	Last   []api.Node // the members that leave
	Away   []api.Node // the members that stay, of which none is alive
}

// endingOf returns nil if the machines are no members, or another member is alive. They have passed [checkUninstall].
func endingOf(all []machine.Facts) *ending {
	members := slices.DeleteFunc(slices.Clone(all), func(f machine.Facts) bool { return f.Cluster == "" || isBanned(f) })
	if len(members) == 0 {
		return nil
	}
	e := &ending{Member: members[0].Name}
	for _, n := range members[0].Agent.Nodes {
		switch {
		case slices.ContainsFunc(members, func(f machine.Facts) bool { return f.Agent.Self.ID == n.ID }):
			e.Last = append(e.Last, n)
		case machine.IsUp(n):
			return nil
		default:
			e.Away = append(e.Away, n)
		}
	}
	return e
}

// warning says what is lost with the cluster.
func (e *ending) warning() string {
	who := machine.Names(e.Last) + " is the last node of its cluster"
	if len(e.Last) > 1 {
		who = machine.Names(e.Last) + " are the last nodes of their cluster"
	}
	if len(e.Away) > 0 {
		who += ", apart from " + machine.Names(e.Away) + ", which cannot be reached"
	}
	return who + ": all tasks will stop, and the cluster's jobs, secrets and tokens will be deleted from these hosts. Volumes are kept"
}

// advice says how to lose nothing.
func (e *ending) advice() string {
	return "to save the cluster, first run orch cluster backup FILE as root on " + e.Member
}

// A leftover is something that stays on a machine.
type leftover struct {
	Kind  string // "volume", "copy", "deleted", "file", "link", or the kind of an object of Docker
	Name  string
	Where string // the directory with the data of a volume or a copy; for others, a remark
}

// parseLeftovers parses the output of remove.sh, and ignores lines that are no leftovers.
func parseLeftovers(text string) (all []leftover) {
	for line := range strings.Lines(text) {
		if words := strings.Split(strings.TrimSuffix(line, "\n"), "\t"); len(words) == 3 {
			all = append(all, leftover{words[0], words[1], words[2]})
		}
	}
	return all
}

func (l leftover) String() string {
	switch l.Kind {
	case "volume":
		return fmt.Sprintf("volume %s, in %s", l.Name, l.Where)
	case "deleted":
		return fmt.Sprintf("deleted volume %s, in %s (it no longer expires: remove the directory yourself)", l.Name, l.Where)
	case "copy":
		return fmt.Sprintf("copy of volume %s with its history, in %s", l.Name, l.Where)
	}
	return strings.TrimSpace(fmt.Sprintf("%s %s %s", l.Kind, l.Name, l.Where))
}

// remark says of a volume whether it has the last data, which nothing tells once the cluster is gone. Listed is what the cluster had on
// the machine before it left. Unless the cluster ends, tasks may have taken their data along since.
func (l leftover) remark(listed []api.VolumeCopy, ends bool) string {
	i := slices.IndexFunc(listed, func(v api.VolumeCopy) bool { return v.Name == l.Name })
	switch {
	case l.Kind != "volume" || i < 0:
		return ""
	case listed[i].SetAside:
		return " (data that was set aside)"
	case !listed[i].Used:
		return " (not the volume that tasks last used)"
	case ends:
		return " (the volume that tasks last used)"
	}
	return ""
}
