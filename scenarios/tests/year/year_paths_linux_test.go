package year

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// What a service finds at a path continues what it last wrote there. Each way to break that rule has its own check.
const (
	checkMount    check = "mount"    // a path has other data only if the user has changed that mount
	checkUnnamed  check = "unnamed"  // an anonymous volume or a VOLUME follows its task
	checkBorrowed check = "borrowed" // volumes_from and pre_start see the anonymous volumes and VOLUMEs of their service
	checkFiles    check = "files"    // a restart keeps the files outside volumes
	checkUncopied check = "uncopied" // an alert names the storage that the copies of a job lack
)

// A servicePath is a path in one task of a service. The path "/" stands for the files outside all mounts.
type servicePath struct {
	job  string
	slot int
	path string
}

// A trail is what a service last wrote at a path.
type trail struct {
	by     *container
	at     time.Time
	log    string
	mount  peertest.Mount
	source string // see sourceOf

	removed  bool      // the task has been missing from its job since, after a removal or a lower scale
	uncopied time.Time // since when its job has had copies, and no alert about this path
}

func (t trail) isUnnamed() bool { return t.source == anonymous || t.source == ofImage }

// A gap is a start at which a path does not continue a trail.
type gap struct {
	*container
	was trail
	now trail // what the container has found
}

func (g gap) String() string {
	describe := func(t trail) string {
		if t.isUnnamed() {
			return fmt.Sprintf("%s (%s)", t.source, t.mount.Source)
		}
		return t.source
	}
	return fmt.Sprintf("at %s, %v finds %s at %s, which is %s; but at %s, %v left %s there, in %s",
		clock(g.began), g.container, lastWrite(g.now.log), g.was.mount.Target, describe(g.now),
		clock(g.was.at), g.was.by, lastWrite(g.was.log), describe(g.was))
}

// mountAt returns the mount of c at a path, or the zero Mount.
func (c *container) mountAt(path string) peertest.Mount {
	return first(where(c.mounts, func(v peertest.Mount) bool { return v.Target == path }))
}

// stepOf returns the job for which c runs a step of pre_start, or "".
func (c *container) stepOf() string {
	job, _, isStep := strings.Cut(c.spec.Labels.Job, "-pre-start")
	isOneOff := strings.Contains(c.spec.Labels.Job, "-run-")
	if !isStep || isOneOff || !endsByItself(c.spec.Command) { // orch also starts containers of that name to fetch images
		return ""
	}
	return job
}

// lenderOf returns the job whose storage c is to see, or "".
func (y *year) lenderOf(c *container) string {
	if job := c.stepOf(); job != "" {
		return job
	}
	service, _, _ := strings.Cut(c.spec.Labels.Job, "-run-") // a one-off command is named after its service
	return y.lenders[service]
}

// notePathWrite notes that c has left a log in a mount. While two instances of a task run, the later one counts.
func (y *year) notePathWrite(c *container, v peertest.Mount, log string) {
	key := servicePath{c.spec.Labels.Job, c.spec.Labels.Slot, v.Target}
	now := trail{by: c, at: time.Now(), log: log, mount: v, source: y.sourceOf(c, v)}
	borrowed := now.isUnnamed() && y.lenderOf(c) != ""
	if len(y.layouts[key.job]) == 0 || y.scratch[v.Source] || borrowed {
		return
	}

	switch was := y.trails[key]; {
	case was == nil, !was.by.runs():
		y.trails[key] = &now
	case was.by == c:
		now.uncopied = was.uncopied
		*was = now
	}
}

// notePaths compares what a container finds when it starts with the trails of its task, and with those of its lender.
func (y *year) notePaths(c *container) {
	for key, was := range y.trails {
		own := key.job == c.spec.Labels.Job && key.slot == c.spec.Labels.Slot
		borrowed := key.job == y.lenderOf(c) && key.slot == 0 && was.isUnnamed()
		if !own && !borrowed {
			continue
		}

		g := gap{c, *was, y.foundAt(c, key.path)}
		switch {
		case strings.HasPrefix(g.now.log, was.log):
		case own:
			y.noteGap(g)
		default:
			y.noteBorrowedGap(g)
		}

		if own && (g.now.source == unmounted || g.now.mount.ReadOnly) {
			delete(y.trails, key)
		} else if own {
			*was = g.now
		}
	}
}

// foundAt returns what c has at a path now.
func (y *year) foundAt(c *container, path string) trail {
	v := c.mountAt(path)
	found := trail{by: c, at: time.Now(), mount: v, source: y.sourceOf(c, v)}
	if found.source != unmounted {
		has, _ := read(v.Dir) // noteStart has reported an error
		found.log = has[logFile]
	}
	return found
}

// noteGap has a gap in a task's own trail judged. If the user has named the volume or directory, other services may have written to it, so
// noteMount judges that against the newest write of all.
func (y *year) noteGap(g gap) {
	switch {
	case g.now.source != g.was.source:
		if want := y.askedAt(g.container, g.was.mount.Target); !slices.Contains(want, g.now.source) {
			y.fault(checkMount, "%v. Its user has asked for %s", g, strings.Join(want, " or "))
		}
	case g.was.source == ownFiles:
		y.later(func() {
			if c := y.restartThatCaused(g); c != nil {
				y.report(checkFiles, "%v. The cause is: %s", g, c.line)
			}
		})
	case g.was.isUnnamed() && !endsByItself(g.spec.Command): // each run of a batch job begins with new ones
		y.later(func() { y.judgeUnnamed(checkUnnamed, g) })
	}
}

// noteBorrowedGap has a gap in a lender's trail judged, unless the borrower's Compose file has another mount at that path.
func (y *year) noteBorrowedGap(g gap) {
	sameMount := g.now.source == g.was.source
	if g.was.source == ofImage {
		sameMount = g.now.isUnnamed() || g.now.source == unmounted
	}
	if sameMount && !(g.was.source == anonymous && y.precedesMove(g)) {
		y.later(func() { y.judgeUnnamed(checkBorrowed, g) })
	}
}

// precedesMove reports whether g is at a step of pre_start that runs on another machine than its service did, with data that the service
// has not had. The same deploy moves the service there, and only then its anonymous volumes.
func (y *year) precedesMove(g gap) bool {
	isNew := func(v peertest.Mount) bool {
		return y.holdsData(g.container, v) && g.was.by.mountAt(v.Target).Source != v.Source
	}
	return g.stepOf() != "" && g.on != g.was.by.on && slices.ContainsFunc(g.mounts, isNew)
}

// judgeUnnamed reports a gap in an anonymous volume or a VOLUME, unless a fault or the user has caused it. Such storage has no copies.
func (y *year) judgeUnnamed(name check, g gap) {
	away := g.was.by.on.troubled(g.was.at, g.began) || g.on.troubled(g.began, g.began)
	leftDatabase := g.on != g.was.by.on && strings.HasPrefix(g.spec.Image, databaseImage) // it has to wait for its node
	if !leftDatabase && (away || y.census.apart.Add(news).After(g.was.at)) {
		y.oweDataLeft(g)
		return
	}

	calls := y.callsBetween(g.was.by.began, g.began)
	removed := g.was.removed || slices.ContainsFunc(calls, func(c *call) bool { return c.verb == "rm" && c.names(g.was.by.spec.Labels.Job) })
	outlastsTask := g.was.source == anonymous && g.was.by.spec.Labels.Slot == 0
	givesUp := func(c *call) bool {
		return removed && c.has("--volumes") || c.verb == "volume rm" && c.operand(0) == g.was.mount.Source || y.leavesBehind(c, g.was)
	}
	if removed && !outlastsTask || slices.ContainsFunc(calls, givesUp) {
		return
	}

	var lines []string
	for _, c := range y.callsBetween(g.was.at.Add(-time.Minute), g.began) {
		lines = append(lines, c.line)
	}
	y.report(name, "%v. The last commands are %q", g, lines[max(0, len(lines)-3):])
}

// leavesBehind reports whether c has --without-data for the job of t, or for one that moves together with it.
func (y *year) leavesBehind(c *call, t trail) bool {
	if !c.has("--without-data") {
		return false
	}
	job := t.by.spec.Labels.Job
	group := y.groupOf(c)
	return c.names(job) || slices.ContainsFunc(y.dataOfJobs(c.before.job(job)), func(d *data) bool { return slices.Contains(group, d) })
}

// restartThatCaused returns the restart command that is the only reason for the start in g, or nil.
func (y *year) restartThatCaused(g gap) *call {
	calls := y.callsBetween(g.was.by.began, g.began)
	if len(calls) == 0 || slices.ContainsFunc(calls, func(c *call) bool { return c.verb == "move" }) {
		return nil
	}

	c := calls[len(calls)-1]
	j := c.before.job(g.spec.Labels.Job)
	inPlace := c.name == "compose restart" || c.name == "restart" && c.has("--in-place")
	restarts := inPlace && c.names(j.Name) && len(c.beside) == 0
	steady := serves(j) && j.Status.State == api.JobRunning && g.was.by.isOf(j) && j.NetworkMode == ""
	node := c.nodeBefore(g.was.by.on.Name)
	if restarts && steady && node.Status == api.NodeReady && !node.Cordoned && y.calmSince(c.began) {
		return c
	}
	return nil
}

// noteRemovedTasks notes the tasks that v does not have any more. A service that is created again may get any of its earlier mounts.
func (y *year) noteRemovedTasks(v view) {
	if !v.answered {
		return
	}
	for key, t := range y.trails {
		j := v.job(key.job)
		t.removed = t.removed || key.slot >= j.Replicas
		if j.Name == "" {
			y.allowEarlierLayouts(key.job)
		}
	}
}

// checkUncopied checks that an alert names each anonymous volume and VOLUME of a job with copies.
func (y *year) checkUncopied(v view) {
	const patience = 2 * time.Minute
	hasCopies := func(volume string) bool { // as an anonymous volume that volumes_from shares
		return slices.ContainsFunc(v.entries(volume), func(e api.VolumeCopy) bool { return e.Copy })
	}

	for key, t := range y.trails {
		j := v.job(key.job)
		due := t.isUnnamed() && !hasCopies(t.mount.Source) && j.Copies > 0 && len(y.dataOfJobs(j)) > 0 && t.by.runs() && y.calmSince(time.Now())
		if lasts(&t.uncopied, due && !y.alertNames(key)) > patience {
			y.report(checkUncopied, "%s has copies, which lack %s at %s, and no alert names that path", key.job, t.source, key.path)
		}
	}
}

// alertNames reports whether an alert is about a path of a service, or no node can tell.
func (y *year) alertNames(key servicePath) bool {
	all, known := y.alerts()
	return !known || slices.ContainsFunc(all, func(a api.Alert) bool {
		return strings.Contains(a.Job+" "+a.Message, key.job) && strings.Contains(a.Message, key.path)
	})
}
