package year

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A check is something that holds all through a year.
type check string

const (
	checkNewest   check = "newest"   // a task starts on the newest data, unless a person or a failover has said otherwise
	checkTwice    check = "twice"    // data are written on one machine, and no one-off command doubles their service
	checkKept     check = "kept"     // each write is in a listed volume or copy, unless a person or a fault has removed it
	checkCopies   check = "copies"   // while the home is up, each copy that was asked for is current, or an alert says so
	checkUsable   check = "usable"   // some copy is on a machine that can run the service, or an alert says otherwise
	checkStalled  check = "stalled"  // without a fault, no copy that was asked for gets old, even with an alert
	checkHistory  check = "history"  // only a lower number or orch volume rm ends a copy and its history
	checkMoment   check = "moment"   // a listed moment can be restored, and has what the volume had
	checkReader   check = "reader"   // no task starts on an old copy
	checkAdvised  check = "advice"   // nobody is advised to remove a current copy in favour of an old one
	checkFailover check = "failover" // a failover chooses a machine that can run the task
	checkDone     check = "done"     // exit code 0 means that what was asked is so
	checkEmpty    check = "empty"    // after a drain or a leave with exit code 0, no job needs a volume on the machine
	checkRefusal  check = "refusal"  // a refusal or a dry run has changed nothing
	checkGuarded  check = "guarded"  // a client without a password gets no protected path from a machine that is up to date
	checkScript   check = "script"   // what a script expects by itself
)

// mayGiveUp reports whether a command runs that may turn out to have given up data or copies.
func (y *year) mayGiveUp() bool {
	return slices.ContainsFunc(y.calls, func(c *call) bool {
		return len(c.effects) > 0 || c.has("--copies") || c.mayDeploy() || c.verb == "volume create"
	})
}

// checkStarts judges the starts since its last call.
func (y *year) checkStarts() {
	for _, f := range y.faults {
		y.report(f.check, "%s", f.text)
	}
	y.faults = nil
	if y.mayGiveUp() {
		return
	}

	verdicts := y.verdicts
	y.verdicts = nil
	for _, judge := range verdicts {
		judge()
	}

	doubts := y.doubts
	y.doubts = nil
	for _, s := range doubts {
		allows := func(c consent) bool { return c.empty || s.found != "" }
		switch {
		case !s.of.judged(), slices.ContainsFunc(s.of.accepted(s.was.since, s.began), allows):
		case s.beside != nil && s.found != "":
			y.report(checkTwice, "%v starts on %s while %v writes to it", s.container, s.of.key, s.beside)
		case s.was.moving && s.was.harmed && s.found != "" && s.on != s.was.home: // the move goes on with a copy
		case !s.on.reachable(): // it may be the only one that knows of a failover
			y.doubts = append(y.doubts, s)
		case y.failedOver(s):
			s.of.ousted = append(s.of.ousted, s.was.home)
		default:
			y.report(checkNewest, "%v starts with %s in %s, want %s as on %s",
				s.container, lastWrite(s.found), s.of.key, lastWrite(s.was.newest), s.was.home)
		}
	}
}

// failedOver reports whether an event has announced that a copy takes over, while the home was out of reach.
func (y *year) failedOver(s doubt) bool {
	if s.found == "" && y.asOf(s.was.newest, s.was.home.lastSeen().Add(-s.was.lag())) != "" {
		return false // no current copy was empty
	}
	return slices.ContainsFunc(y.events(api.EventVolumeMoved), func(e api.Event) bool {
		announces := strings.HasPrefix(e.Message, fmt.Sprintf("volume %s on %s is now in use", s.of.volume, e.NodeName))
		return announces && e.NodeName != s.was.home.Name && e.Time.After(s.was.since) && s.was.home.troubled(e.Time, e.Time)
	})
}

// lastSeen returns when the last absence of m began, or the present if it had none.
func (m *machine) lastSeen() time.Time {
	if len(m.absences) == 0 {
		return time.Now()
	}
	return m.absences[len(m.absences)-1].from
}

// keptLogs returns the logs in directories, and in the volumes and copies that are listed or cannot be.
func (y *year) keptLogs() (logs []string) {
	v := y.viewOf(y.asked())
	for _, m := range y.machines {
		logs = append(logs, y.logsIn(m.disk())...)
		unsure := m.gone || !m.setBackTo.IsZero() || !y.calmSince(time.Now())
		for name, known := range m.Volumes.Known() {
			// orch volume rm only forgets a volume that orch did not create.
			removes := func(c *call) bool { return c.verb == "volume rm" && c.operand(0) == name }
			forgotten := known.Made == 0 && slices.ContainsFunc(y.history, removes)
			if unsure || forgotten || slices.ContainsFunc(v.entries(name), func(e api.VolumeCopy) bool { return e.NodeName == m.Name }) {
				logs = append(logs, y.logsIn(m.Volumes.OwnDir(name))...)
			}
		}
	}
	return logs
}

// checkKept looks for all that is owed. Data may be on their way for a while.
func (y *year) checkKept() {
	var lost string
	kept := func() bool {
		logs := y.keptLogs()
		for _, d := range where(y.allData(), (*data).judged) {
			for log := range d.owed {
				if !covers(logs, log) {
					lost = lastWrite(log) + " of " + d.key
					return false
				}
			}
		}
		return true
	}
	if !y.mayGiveUp() && !y.ignores(checkKept) && !y.until(time.Minute, kept) {
		y.report(checkKept, "no listed volume or copy has the %s", lost)
	}
}

// watch follows data that have moved without a start, and checks their copies.
func (y *year) watch() {
	y.watched = time.Now()
	asked := y.asked()
	v := y.viewOf(asked)
	if !y.mayGiveUp() { // before noteHomes, which follows a failover that has lost no write
		for _, d := range where(y.allData(), (*data).judged) {
			y.checkTakeover(d, v)
		}
	}

	y.noteHomes(v)
	y.noteRemovedTasks(v)
	if y.mayGiveUp() {
		return
	}
	y.noteWishes(v)
	y.checkUncopied(v)
	y.checkOwedAlerts(v)
	for _, d := range where(y.allData(), (*data).judged) {
		inTouch := len(v.volumes) > 0 && !asked.troubledSince(time.Now()) && !d.home.troubledSince(time.Now())
		if d.wanted == 0 || !inTouch || v.home(d.volume) != d.home.Name {
			d.observed = observed{}
			continue
		}
		y.checkHistories(d, v)
		y.checkCurrent(d, v)
		y.checkUsable(d, v)
	}
}

// noteHomes notes the new homes that a view lists, if the newest data are really there.
func (y *year) noteHomes(v view) {
	for _, d := range where(y.allData(), (*data).judged) {
		to := y.named(v.home(d.volume))
		moved := to != nil && to != d.home && len(y.writersOf(d)) == 0
		if moved && y.filesOn(to, d.volume)[logFile] == d.newest {
			d.home = to
			d.homes = append(d.homes, to)
		}
	}
}

// checkTakeover checks the machine that has taken over d from a home that is away, as long as no task has started there.
func (y *year) checkTakeover(d *data, v view) {
	to, lost := y.named(v.home(d.volume)), d.home.lastSeen()
	byItself := to != nil && to != d.home && !d.home.reachable() && len(d.accepted(d.since, time.Now())) == 0
	if !byItself {
		return
	}
	users := where(v.jobs, func(j api.Job) bool { return j.Mounts(d.volume) })
	if len(users) != 1 || !serves(users[0]) || users[0].UpdatedAt.After(lost) { // several may want what no machine has
		return
	}
	j := users[0]
	shares := func(o api.Job) bool {
		return o.Name != j.Name && slices.ContainsFunc(y.dataOfJobs(j), func(d *data) bool { return o.Mounts(d.volume) })
	}
	if slices.ContainsFunc(where(v.jobs, shares), func(o api.Job) bool { return o.Status.State != api.JobStopped }) {
		return // the volumes of both fail over together, to a machine that can run either
	}
	if excludes(j, to) {
		y.report(checkFailover, "%s has taken over %s, but cannot run %s (constraints %q, --allow %q)",
			to, d.key, j.Name, j.Constraints, to.Allow)
	}
	for _, c := range to.running("") {
		collides := slices.ContainsFunc(j.Ports, func(p api.Port) bool { return slices.ContainsFunc(c.Labels.Ports, p.Collides) })
		if collides && c.Labels.Job != j.Name && c.StartedAt.Before(lost) {
			y.report(checkFailover, "%s has taken over %s, although %s has the port of %s there", to, d.key, c.Labels.Job, j.Name)
		}
	}
}

// serves reports whether j is a service that is to run, and is no one-time service.
func serves(j api.Job) bool {
	return j.Type == api.ServiceJob && j.Replicas > 0 && j.Status.State != api.JobStopped && !endsByItself(j.Command)
}

// excludes reports whether a constraint or a missing permission keeps j from m.
func excludes(j api.Job, m *machine) bool {
	mountsHost := slices.ContainsFunc(j.Volumes, func(v api.Volume) bool { return v.Type == "bind" || v.Directory() != "" })
	forbidden := j.Privileged && !m.allows(api.AllowPrivileged) || mountsHost && !m.allows(api.AllowHostMounts)
	return forbidden || constrains(j, m)
}

// constrains reports whether a constraint on the host name keeps j from m.
func constrains(j api.Job, m *machine) bool {
	return slices.ContainsFunc(j.Constraints, func(c string) bool {
		only, pinned := strings.CutPrefix(c, "node.hostname==")
		return pinned && only != m.Name || c == "node.hostname!="+m.Name
	})
}
