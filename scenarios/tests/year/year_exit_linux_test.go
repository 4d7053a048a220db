package year

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// checkExit checks what the exit code of a command means.
func (y *year) checkExit(c *call) {
	exempt := c.isDetached() || c.writesJobs() && c.on.troubledSince(c.began) // the write of another node may win
	switch {
	case c.contested():
	case c.refused:
		y.demand(checkRefusal, c, y.changed)
	case c.code != 0 || exempt:
	case c.verb == "node drain" || c.verb == "leave":
		y.demand(checkEmpty, c, y.leftBehind)
	default:
		y.demand(checkDone, c, y.undone)
	}
}

// contested reports whether a command that ran at the same time may have replaced the write of c.
func (c *call) contested() bool {
	return slices.ContainsFunc(c.beside, func(o *call) bool {
		harmless := o.isOneOff() && !o.isDetached() && !o.mayDeploy() || o.verb == "volume verify" || o.verb == "status" || o.refused
		return !harmless
	})
}

// demand reports what wrong says about a command that has just exited. It does not wait, because
// the user's next command does not either.
func (y *year) demand(name check, c *call, wrong func(*call, view) string) {
	y.noteLeft()
	asked := c.on
	if asked.gone && name != checkDone {
		asked = y.asked()
	}
	if asked == nil || asked.Agent == nil {
		return
	}

	v := y.viewOf(asked)
	y.noteHomes(v)
	if why := wrong(c, v); why != "" {
		y.report(name, "%s has ended with %d, but %s", c.line, c.code, why)
	}
}

// changed says what a refused command has changed, or "".
func (y *year) changed(c *call, v view) string {
	if !y.calmSince(c.began) { // earlier writes may arrive
		return ""
	}
	for _, j := range slices.Concat(c.before.jobs, v.jobs) {
		was, is := c.before.job(j.Name), v.job(j.Name)
		if is.RolledBack == nil && !j.Attended && !reflect.DeepEqual(was.Spec(), is.Spec()) {
			return "the job " + j.Name + " has changed"
		}
	}
	for _, e := range c.before.volumes {
		if e.Used && y.dataNamed(e.Name).judged() && v.home(e.Name) == "" {
			return "the volume " + e.Name + " is given up"
		}
	}
	return ""
}

// leftBehind says what a job still needs on a machine that was emptied, or "".
func (y *year) leftBehind(c *call, v view) string {
	m := cmp.Or(y.named(c.operand(0)), c.on)
	if c.has("--force") {
		return ""
	}
	for _, j := range v.jobs {
		j.Volumes = where(j.Volumes, api.Volume.Named) // a plain directory stays, even if it once was a volume
		for _, d := range y.dataOfJobs(j) {
			listed := c.before.home(d.volume) == m.Name && cmp.Or(v.home(d.volume), m.Name) == m.Name
			if d.judged() && !d.harmed && d.home == m && listed {
				return fmt.Sprintf("%s (%s) needs %s on %s", j.Name, j.Status.State, d.key, m)
			}
		}
	}
	return ""
}

// undone says what a command has asked for and is not so, or "".
func (y *year) undone(c *call, v view) string {
	if c.isCompose() || c.verb == "deploy" {
		if why := y.composeDiffers(c, v); why != "" || c.isOneOff() {
			return why
		}
	}
	switch c.verb {
	case "run", "update", "rollback", "scale", "restart", "deploy", "promote":
		if c.has("--name") && len(c.jobsIn(v)) == 0 && !c.has("--like") && !c.has("--rm") {
			return "there is no such job"
		}
		for _, j := range c.jobsIn(v) {
			if why := cmp.Or(notStored(c, j), y.domainsDiffer(c, j), y.notRunning(c, j)); why != "" {
				return why
			}
		}
		return y.notReleased(c, v)
	case "stop", "rm":
		return y.notEnded(c, v)
	case "move":
		return y.notMoved(c, v)
	case "rebalance":
		return y.notRebalanced(c)
	case "node cordon", "node resume", "node label", "node rm":
		return y.nodeDiffers(c)
	case "secret create", "secret set", "secret rm":
		return y.secretDiffers(c)
	case "address add", "address rm":
		return y.addressDiffers(c)
	case "network isolate", "network open":
		return y.isolationDiffers(c)
	case "status":
		return y.notDismissed(c)
	default:
		return y.volumeDiffers(c, v)
	}
}

// volumeDiffers says how a volume differs from what a command has asked for, or "".
func (y *year) volumeDiffers(c *call, v view) string {
	switch c.verb {
	case "volume verify":
		for _, e := range c.before.copies(c.operand(0)) {
			if !c.says(e.NodeName) {
				return "it says nothing of the copy on " + e.NodeName
			}
			if len(y.named(e.NodeName).partsOf(e.Name)) == 0 && len(v.copies(e.Name)) >= len(c.before.copies(e.Name)) {
				return e.NodeName + " has no copy"
			}
		}
	case "volume export":
		return y.exportDiffers(c)
	case "volume create", "volume restore", "volume import":
		if len(v.entries(cmp.Or(c.value("--as"), c.operand(0)))) == 0 {
			return "the volume is not listed"
		}
		if c.replaces != nil {
			return y.notReplaced(c, v)
		}
	case "volume rm":
		old := func(e api.VolumeCopy) bool { return e.Used && e.CreatedAt.Before(c.began) } // a task that has waited makes a new one
		if !c.has("--node") && slices.ContainsFunc(v.entries(c.operand(0)), old) {
			return "the volume is still listed"
		}
		left := func(e api.VolumeCopy) bool { return e.NodeName == c.value("--node") && e.Used } // a job may ask for a new copy
		if slices.ContainsFunc(v.entries(c.operand(0)), left) && len(first(v.entries(c.operand(0))).Jobs) == 0 {
			return "the volume is still listed there"
		}
	}
	return ""
}

// notStored says which flag of a command a job does not have, or "".
func notStored(c *call, j api.Job) string {
	for flag, got := range map[string]string{"--image": j.Image, "--copies": fmt.Sprint(j.Copies), "--schedule": j.Schedule} {
		if c.has(flag) && c.value(flag) != got {
			return fmt.Sprintf("%s has %s %s", j.Name, flag, got)
		}
	}
	if c.has("-v") && !c.has("--like") && len(c.values("-v")) != len(j.Volumes) {
		return fmt.Sprintf("%s mounts %v", j.Name, j.Volumes)
	}
	if c.verb == "promote" && hasCanaries(j) {
		return j.Name + " still has canaries"
	}
	if c.name == "scale" && !c.has(fmt.Sprint(j.Name, "=", j.Replicas)) {
		return fmt.Sprintf("%s has %d tasks", j.Name, j.Replicas)
	}
	return ""
}

// notRunning says how the containers of a service differ from its specification, or "".
func (y *year) notRunning(c *call, j api.Job) string {
	if !serves(j) || !y.calmSince(c.began) {
		return ""
	}
	if c.leavesAlone(j) {
		return ""
	}
	alreadyStarted := c.name == "compose start" && c.before.job(j.Name).ETag == j.ETag
	anyVersion := c.verb == "scale" || alreadyStarted || hasCanaries(j)
	counts := func(o *container) bool { return o.isOf(j) || anyVersion && o.spec.Labels.Job == j.Name }
	if y.mayBeDrained(c, j, counts) {
		return ""
	}

	got := 0
	for _, m := range y.machines {
		here := where(y.containers, func(o *container) bool { return o.on == m && counts(o) && o.runs() })
		if c.verb == "run" && len(here) > 0 && excludes(j, m) {
			return fmt.Sprintf("%s runs on %s, against its constraints", j.Name, m)
		}
		got += len(here)
	}
	if got < j.Replicas {
		return fmt.Sprintf("%d of %d tasks of %s run that version", got, j.Replicas, j.Name)
	}
	return ""
}

// mayBeDrained reports whether a wanted container of a job with data has run on a draining or drained machine.
// The drain can stop it right after the command has seen it run.
func (y *year) mayBeDrained(c *call, j api.Job, wanted func(*container) bool) bool {
	return len(j.Volumes) > 0 && slices.ContainsFunc(y.containers, func(o *container) bool {
		status := c.nodeBefore(o.on.Name).Status
		return wanted(o) && (status == api.NodeDraining || status == api.NodeDrained)
	})
}

// leavesAlone reports whether c is about a whole project, and need not wait for its job j.
func (c *call) leavesAlone(j api.Job) bool {
	if c.before.job(j.Name).ETag != j.ETag {
		return false
	}
	service := strings.TrimPrefix(j.Name, "shop-")
	_, shipped := c.ships.Services[service]
	ofProject := c.name == "deploy" || c.rollsBackProject()
	return ofProject && !shipped || c.rollsBackProject() && c.mayKeep(service, j)
}

// isOf reports whether c has the image and the mounts that j has now.
func (c *container) isOf(j api.Job) bool {
	same := func(has, wanted api.Volume) bool { return has.Source == wanted.For(c.spec.Labels.Slot).Source }

	// The engine chooses the anonymous volumes of further tasks, and judgeUnnamed checks these.
	byName := where(j.Volumes, func(v api.Volume) bool { return !c.mountAt(v.Target).OfTask })
	return c.spec.Labels.Job == j.Name && c.spec.Image == j.Image && slices.EqualFunc(c.spec.Access.Volumes, byName, same)
}

// notEnded says what is left of jobs that were stopped or removed, or "".
func (y *year) notEnded(c *call, v view) string {
	if c.verb == "rm" && len(c.jobsIn(v)) > 0 {
		return "the job is still listed"
	}
	for _, j := range c.jobsIn(c.before) {
		on := y.those(func(m *machine) bool { return !m.troubledSince(c.began) && len(m.running(j.Name)) > 0 })
		if len(on) > 0 && !c.on.troubledSince(c.began) {
			return fmt.Sprintf("%s runs on %v", j.Name, on)
		}
	}
	return ""
}

// notMoved says what has not arrived where a task was moved, or "".
func (y *year) notMoved(c *call, v view) string {
	to, j := y.named(c.operand(1)), first(c.jobsIn(v))
	if to == nil || j.Replicas != 1 || !y.calmSince(c.began) {
		return ""
	}
	if c.nodeBefore(to.Name).Status == api.NodeDraining { // it keeps the task only until another node takes it
		return ""
	}
	started := slices.ContainsFunc(y.containers, func(o *container) bool {
		return o.on == to && o.spec.Labels.Job == j.Name && (o.runs() || o.began.After(c.began))
	})
	if started {
		return ""
	}
	if serves(j) {
		return fmt.Sprintf("%s does not run on %s", j.Name, to)
	}
	for _, d := range y.dataOfJobs(j) {
		if d.judged() && d.home != to && len(d.accepted(d.since, time.Now())) == 0 {
			return fmt.Sprintf("the newest data of %s are on %s", d.key, d.home)
		}
	}
	return ""
}
