package year

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A consent allows one start on other data than the newest.
type consent struct {
	span
	empty bool // also on none
}

// accept notes that the command c, which has just ended, allows a start on other data.
func (d *data) accept(c *call, empty bool) {
	given := span{c.began, c.began}
	if c.contested() { // the start that the other command causes may come first
		given.to = time.Now()
	}
	d.consents = append(d.consents, consent{given, empty})
}

// noteIntent notes what a command that is about to run gives up, unless it is refused.
func (y *year) noteIntent(c *call) {
	switch {
	case c.verb == "move":
		for _, d := range y.groupOf(c) {
			home, byHand := d.home, y.isThereByHand(c, d)
			c.effects = append(c.effects, func() { y.noteMove(c, d, home, byHand) })
		}
	case c.has("--without-data"):
		c.effects = append(c.effects, func() {
			for _, d := range y.dataOfJobs(c.jobsIn(y.viewOf(c.on))...) {
				if filepath.IsAbs(d.key) {
					d.accept(c, true)
				}
			}
		})
	case c.verb == "volume rm":
		y.intendRemoval(c, c.operand(0), y.named(c.value("--node")))
	case c.name == "compose down" && c.has("--volumes"):
		may, _ := y.volumesOfDown(c)
		for _, volume := range may {
			y.intendRemoval(c, volume, nil)
		}
	case c.verb == "rm" && c.has("--volumes"):
		if c.value("-p") == "shop" { // a project also owns the volumes that its jobs no longer mount
			for _, volume := range slices.Concat(projectVolumes, projectAnonymous) {
				y.intendRemoval(c, volume, nil)
			}
		}
		for _, d := range y.dataOfJobs(c.jobsIn(c.before)...) {
			if d.volume != "" {
				y.intendRemoval(c, d.volume, nil)
			}
		}
	}
}

// groupOf returns the data of the task that c moves, and of the tasks that have to move with it.
func (y *year) groupOf(c *call) []*data {
	group := y.dataOfJobs(c.jobsIn(c.before)...)
	for range c.before.jobs {
		for _, j := range c.before.jobs {
			own := y.dataOfJobs(j)
			if more := where(own, func(d *data) bool { return !slices.Contains(group, d) }); len(more) < len(own) {
				group = append(group, more...)
			}
		}
	}
	return group
}

// noteMove notes what a person has accepted for d, which lay on home, by a move. These are the recipes of the manual. A move
// between healthy machines accepts nothing, and only --without-data accepts an empty volume.
func (y *year) noteMove(c *call, d *data, home *machine, byHand bool) {
	plain := c.before.home(d.volume) == "" && filepath.IsAbs(d.key)
	jobs := c.jobsIn(c.before)
	if c.contested() { // the other command may have made a plain directory of it
		jobs = append(jobs, c.jobsIn(y.viewOf(c.on))...)
	}
	for _, j := range jobs {
		plain = plain || slices.ContainsFunc(j.Volumes, func(v api.Volume) bool { return v.Type == "bind" && v.Source == d.key })
	}
	d.moving = c.code != 0 || c.has("-d")

	// orch does not move a plain directory, and only the named task follows the user to another machine's.
	mountsIt := func(j api.Job) bool {
		return slices.ContainsFunc(j.Volumes, func(v api.Volume) bool { return v.Source == d.key || v.Directory() == d.key })
	}
	d.forked = d.forked || plain && !c.refused && len(where(c.before.jobs, mountsIt)) > 1

	switch {
	case home == nil:
	case c.on.isolated || slices.ContainsFunc(c.on.cuts, func(s span) bool { return s.to.After(c.began) }):
		d.forked = true
	case c.has("--without-data"), plain: // the agents see one file system, and so cannot tell that a machine's directory is empty
		d.accept(c, true)
	case byHand, d.harmed:
		d.accept(c, false)
	case home.outOfReachSince(c.began):
		d.accept(c, false)
		if len(c.before.copies(d.volume)) == 0 { // the restored volume has copies only if a job asks for them, see noteWishes
			d.lower(0)
		}
	}
}

// isThereByHand reports whether the target of the move c has a volume of the same name as d, which is neither a copy of d nor an
// untouched former home. A stopped job uses such a volume as it is, since that is how users move data by hand.
func (y *year) isThereByHand(c *call, d *data) bool {
	to := y.named(c.operand(1))
	stopped := slices.ContainsFunc(c.jobsIn(c.before), func(j api.Job) bool { return j.Status.State == api.JobStopped || j.Replicas == 0 })
	if to == nil || !stopped && !c.contested() { // the other command may stop the job
		return false
	}

	leftByOrch := d.wanted > 0 || slices.Contains(d.homes, to)
	if leftByOrch && !y.outside.hasWritten(to, d.volume) {
		return false
	}

	isCopy := slices.ContainsFunc(c.before.entries(d.volume), func(e api.VolumeCopy) bool { return e.Copy && e.NodeName == to.Name })
	return !isCopy && to.Volumes.DirOf(d.volume) != ""
}

// outOfReachSince is troubledSince without the time for news.
func (m *machine) outOfReachSince(at time.Time) bool { return m.troubled(at.Add(news), time.Now()) }

// intendRemoval prepares for the removal of a volume from a machine, or from all if that is nil.
func (y *year) intendRemoval(c *call, name string, from *machine) {
	var logs []string
	for _, m := range y.those(func(m *machine) bool { return from == nil || m == from }) {
		logs = append(logs, y.logsIn(m.partsOf(name)...)...)
	}
	if d := y.dataNamed(name); !d.harmed && slices.Contains(d.ousted, from) && from.Name != c.before.home(name) {
		logs = nil // the late writes of a former primary have to be set aside
	}

	c.effects = append(c.effects, func() {
		if c.verb == "rm" && y.outlasts(c, name) {
			return
		}
		for _, d := range y.data { // a volume that was set aside has the logs of another
			maps.DeleteFunc(d.owed, func(log string, _ bool) bool { return covers(logs, log) })
		}
		y.outside.release(func(w *outsideWrite) bool { return covers(logs, w.log) })
		d := y.dataNamed(name)
		d.lower(d.wanted)
		if from != nil { // only a job that asks brings a removed copy back, see noteWishes
			d.lower(len(where(c.before.entries(name), func(e api.VolumeCopy) bool { return e.Copy && e.NodeName != from.Name })))
		}
		if from == nil || from == d.home || from.Name == c.before.home(name) {
			*d = data{key: d.key, volume: d.volume, owed: map[string]bool{}, forked: c.contested() || !y.calmSince(c.began)}
		}
	})
}

// outlasts reports whether a volume is still there after c has removed jobs with their volumes, or has to be for another job.
func (y *year) outlasts(c *call, name string) bool {
	after := y.viewOf(c.on)
	listed := slices.ContainsFunc(after.entries(name), func(e api.VolumeCopy) bool { return e.Used && e.CreatedAt.Before(c.began) })
	return listed || !c.contested() && c.leavesUserOf(name, after)
}

// leavesUserOf reports whether a job mounts a volume both before and after c.
func (c *call) leavesUserOf(volume string, after view) bool {
	return slices.ContainsFunc(after.jobs, func(j api.Job) bool { return j.Mounts(volume) && c.before.job(j.Name).Mounts(volume) })
}

var copiesKey = regexp.MustCompile(`x-orch-copies: (\d+)`)

// noteResult notes what a command that has ended has asked for.
func (y *year) noteResult(c *call) {
	if c.refused {
		return
	}
	for _, effect := range c.effects {
		effect()
	}
	numbers := c.values("--copies")
	if c.mayDeploy() {
		for _, match := range copiesKey.FindAllStringSubmatch(c.file.file, -1) {
			numbers = append(numbers, match[1])
		}
	}
	switch c.verb {
	case "node rm":
		m := y.named(c.operand(0))
		m.gone = m.gone || c.code == 0 && m.Agent == nil

		// The removal can leave an isolated node as the only voter, so it acts like a move on that node.
		for _, d := range y.allData() {
			d.forked = d.forked || c.on.isolated && slices.Contains(d.homes, m)
		}
	case "volume create":
		if d := y.dataNamed(c.operand(0)); d.home != nil && (d.harmed || d.home.gone) {
			d.accept(c, true)
		} else if !y.calmSince(c.began) && c.before.home(d.key) == "" {
			d.forked = true
		}
	}
	for _, number := range numbers {
		n, err := strconv.Atoi(number)
		y.must(err)
		jobs := slices.Concat(c.jobsIn(c.before), c.jobsIn(y.viewOf(c.on)), c.jobsIn(y.viewOf(y.asked())))
		for _, d := range y.dataOfJobs(jobs...) {
			d.lower(n)
		}
	}
}

// noteSetBack notes that a machine has the disks of its snapshot. Its tasks run with what is there.
func (y *year) noteSetBack(m *machine) {
	for _, d := range y.data {
		y.noteHarm(d)
		if slices.Contains(d.homes, m) {
			d.consents = append(d.consents, consent{span{time.Now(), time.Now()}, true})
		}
	}
}

// noteHarm notes that a fault has destroyed d on some machine. What its home and its whole copies have is still owed.
func (y *year) noteHarm(d *data) {
	d.harmed = true
	d.lower(d.wanted)
	var left []string
	for _, e := range y.viewOf(y.asked()).entries(d.volume) {
		if m := y.named(e.NodeName); m != nil && (e.Used || e.Shows != nil) {
			left = append(left, y.logsIn(m.partsOf(d.volume)...)...)
		}
	}
	was := d.owed
	d.owed = map[string]bool{}
	for log := range was {
		for !covers(left, log) {
			log = log[:strings.LastIndex(log, "w")]
		}
		d.owed[log] = true
	}
}

// accepted returns the consents that were given between two times.
func (d *data) accepted(from, to time.Time) []consent {
	return where(d.consents, func(c consent) bool { return !c.to.Before(from) && !c.from.After(to) })
}
