package year

// This file checks how orch treats the data and the containers that it did not create.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

const (
	checkFound   check = "found"   // the first task of a volume passes over no existing data, unless the user chooses so or is told
	checkOutside check = "outside" // orch destroys nothing that another program has written
	checkWriter  check = "writer"  // a new or stopped service does not start beside another container of its image
)

// outside is what programs other than orch have done on the machines.
type outside struct {
	writes     []*outsideWrite
	running    []*outsideContainer
	mounted    map[string]bool // the volumes that some task has had
	unlabelled map[string]bool // the volumes that another program has created on some machine
}

// An outsideWrite is what another program has left in a volume.
type outsideWrite struct {
	on          *machine
	volume, log string
	early       bool // no command had named the volume yet
	released    bool // a task has continued it, or the user or a fault may have deleted it
}

// An outsideContainer writes to a volume, and orch has not started it.
type outsideContainer struct {
	on                  *machine
	name, image, volume string
	active              map[string]bool // the jobs that are neither new nor stopped, and so may start beside it
}

func repositoryOf(image string) string {
	repository, _, _ := strings.Cut(image, ":")
	return repository
}

// release notes that the matching writes need not be kept any more.
func (o *outside) release(matches func(*outsideWrite) bool) {
	for _, w := range where(o.writes, matches) {
		w.released = true
	}
}

// hasWritten reports whether another program has written to a volume on m.
func (o *outside) hasWritten(m *machine, volume string) bool {
	return slices.ContainsFunc(o.writes, func(w *outsideWrite) bool { return w.on == m && w.volume == volume })
}

// isUntouched reports whether a log is as another program has left it.
func (o *outside) isUntouched(log string) bool {
	return slices.ContainsFunc(o.writes, func(w *outsideWrite) bool { return w.log == log })
}

// noteOutsideData has a start judged against the data that other programs have left in the volume.
func (y *year) noteOutsideData(c *container, volume, found string) {
	y.outside.release(func(w *outsideWrite) bool { return strings.HasPrefix(found, w.log) })
	if y.outside.mounted[volume] {
		return
	}
	y.outside.mounted[volume] = true

	for _, w := range y.outside.writes {
		if w.volume == volume && w.early {
			y.later(func() { y.judgePassedOver(c, w, found) })
		}
	}
}

// judgePassedOver judges that c, the first container of a volume, has started with another log than
// that of w.
func (y *year) judgePassedOver(c *container, w *outsideWrite, found string) {
	calls := where(y.callsBetween(time.Time{}, c.began), func(o *call) bool { return o.concerns(w.volume) })
	chosen := slices.ContainsFunc(calls, func(o *call) bool { return o.verb == "volume create" || o.verb == "move" })
	if w.released || w.on.gone || chosen || len(calls) == 0 {
		return
	}

	asked := calls[0].began
	unknown := !y.calmSince(asked) || w.on.failedSince(asked)
	job := y.viewOf(y.asked()).job(c.spec.Labels.Job)
	tied := job.Name == "" || job.NetworkMode != "" || len(job.Volumes) > 1 || constrains(job, w.on)

	start := fmt.Sprintf("%v has started with %s in %s, although %s has %s", c, lastWrite(found), w.volume, w.on, lastWrite(w.log))
	switch {
	case !unknown && !tied:
		y.report(checkFound, "%s", start)
	case tied && found != "": // the constraint has decided among several
	default:
		warns := func(o *call) bool { return o.mentions(w.volume, w.on.Name) }
		y.oweAlert(&owedAlert{
			check: checkFound, kind: api.AlertDataFound, cause: start,
			matches: func(a api.Alert) bool { return a.Volume == w.volume },
			lapsed: func(v view) bool {
				replaced := y.filesOn(w.on, w.volume)[logFile] != w.log
				unused := !slices.ContainsFunc(v.jobs, func(j api.Job) bool { return j.Mounts(w.volume) })
				return w.released || w.on.gone || replaced || unused || tied && slices.ContainsFunc(calls, warns)
			},
		})
	}
}

// concerns reports whether c names a volume, or a job or a Compose service that mounts it.
func (c *call) concerns(volume string) bool {
	inFlags := slices.ContainsFunc(c.args, func(word string) bool { return word == volume || strings.HasPrefix(word, volume+":") })
	inFile := strings.Contains(c.file.file, `"`+strings.TrimPrefix(volume, "shop_")+":/")
	inJobs := slices.ContainsFunc(c.jobsIn(c.before), func(j api.Job) bool { return j.Mounts(volume) })
	return inFlags || inFile || inJobs
}

// mentions reports whether one line of the output of c has both words.
func (c *call) mentions(one, other string) bool {
	for line := range strings.Lines(c.out.String()) {
		if strings.Contains(line, one) && strings.Contains(line, other) {
			return true
		}
	}
	return false
}

// checkOutsideKept looks for each outside write on all disks.
func (y *year) checkOutsideKept() {
	owed := where(y.outside.writes, func(w *outsideWrite) bool { return !w.released })
	if len(owed) == 0 || y.mayGiveUp() {
		return
	}

	var logs []string
	for _, m := range y.machines {
		for name := range m.Volumes.Known() {
			logs = append(logs, y.logsIn(m.Volumes.OwnDir(name))...)
		}
	}
	for _, w := range owed {
		if !covers(logs, w.log) {
			y.report(checkOutside, "no volume has the %s that another program left in %s on %s", lastWrite(w.log), w.volume, w.on)
		}
	}
}

// noteOutsideWriters judges the start of c against the containers that orch has not started.
func (y *year) noteOutsideWriters(c *container) {
	job := c.spec.Labels.Job
	isService := len(c.spec.Command) == 0 && !c.spec.Options.Attended && len(y.layouts[job]) > 0

	for _, o := range y.outside.running {
		shares := slices.ContainsFunc(c.mounts, func(v peertest.Mount) bool { return v.Named() && v.Source == o.volume && !v.ReadOnly })
		doubles := o.on == c.on && shares && repositoryOf(o.image) == repositoryOf(c.spec.Image)
		if doubles && isService && !o.active[job] {
			y.fault(checkWriter, "%v starts on %s while the container %s (%s) writes to it", c, o.volume, o.name, o.image)
		}
		o.active[job] = true
	}
}
