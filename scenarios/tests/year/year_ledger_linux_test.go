package year

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

// ledger knows what the containers of a year have written: by service and path, and by the volumes and directories that the user has named.
type ledger struct {
	mu sync.Mutex // held by agents and containers; the test reads and writes while these wait
	asks
	trails     map[servicePath]*trail
	data       map[string]*data      // by the path of a directory, or else the name of a volume
	states     map[string]state      // all that was ever written, by its log
	containers []*container          // the last start of each
	completed  map[string]*container // by job, the last complete run of a program that overwrites
	lastLogs   map[string]string     // by real directory, the log that a container last wrote there
	doubts     []doubt
	verdicts   []func()  // see later
	faults     []finding // of starts that nothing can excuse
}

// logFile gets a word with each write. So data descend from others if their log begins with the log of those.
const logFile = "log"

// data is the contents of a volume or a directory, wherever they lie.
type data struct {
	key    string
	volume string // the name under which orch lists them; "" for a plain directory

	newest string          // the log with which a task has to start
	home   *machine        // where that is; nil if the next start may find anything
	born   time.Time       // of the first start
	since  time.Time       // when they came to this home, or a task started on other data
	homes  []*machine      // all that they have had
	ousted []*machine      // the former homes that a failover has replaced
	owed   map[string]bool // logs that must be somewhere

	consents []consent
	moving   bool // the last move had not ended with its command
	harmed   bool // a fault has destroyed them, or a copy, on some machine
	forked   bool // both sides of a partition may have their own, so that none are the newest
	wish
}

// container is one start of a container.
type container struct {
	on     *machine
	id     string
	spec   runtime.Spec
	mounts []peertest.Mount // the last one stands for the files outside the others
	began  time.Time
}

// A doubt is a start that needs a consent or a failover.
type doubt struct {
	*container
	of     *data
	was    data // before the start
	found  string
	beside *container // still writes on another machine
}

// running lists the running containers of a job, or of all if that is "".
func (m *machine) running(job string) []runtime.Container {
	all, _ := m.Engine.List(context.Background()) // it fails only with its context
	return where(all, func(c runtime.Container) bool {
		return c.State == runtime.Running && (job == "" || c.Labels.Job == job)
	})
}

func (c *container) runs() bool {
	return slices.ContainsFunc(c.on.running(""), func(o runtime.Container) bool { return o.ID == c.id })
}

func (c *container) String() string { return fmt.Sprintf("%s on %s", c.spec.Labels.Task(), c.on) }

// news is longer than nodes take to learn what has happened while they were apart.
const news = 20 * time.Second

// troubled reports whether m was out of reach of some machine between two times, or shortly before.
func (m *machine) troubled(from, to time.Time) bool {
	return slices.ContainsFunc(slices.Concat(m.absences, m.cuts), func(s span) bool {
		return !s.from.After(to) && s.to.Add(news).After(from)
	})
}

func (m *machine) troubledSince(at time.Time) bool { return m.troubled(at, time.Now()) }

// calmSince reports whether all members have been in touch since then.
func (y *year) calmSince(at time.Time) bool {
	return !slices.ContainsFunc(y.machines, func(m *machine) bool { return !m.gone && m.troubledSince(at) })
}

// dataOf returns the data of a mount.
func (l *ledger) dataOf(v api.Volume) *data {
	d := l.dataNamed(placeOf(v))
	if v.Named() {
		d.volume = v.Source
	}
	return d
}

// dataNamed returns the data of a volume or a directory.
func (l *ledger) dataNamed(name string) *data {
	for key, d := range l.data {
		if key == name || d.volume == name {
			return d
		}
	}
	l.data[name] = &data{key: name, owed: map[string]bool{}}
	return l.data[name]
}

// dataOfJobs returns the data to which the tasks of jobs are tied.
func (l *ledger) dataOfJobs(jobs ...api.Job) (all []*data) {
	for _, j := range where(jobs, func(j api.Job) bool { return !l.global[j.Name] }) {
		for _, v := range j.Volumes {
			for slot := range max(1, j.Replicas) {
				if l.isData(v.For(slot)) {
					all = append(all, l.dataOf(v.For(slot)))
				}
			}
		}
	}
	return all
}

func (l *ledger) allData() []*data {
	return slices.SortedFunc(maps.Values(l.data), func(a, b *data) int { return cmp.Compare(a.key, b.key) })
}

// writersOf lists the running containers that write to d.
func (l *ledger) writersOf(d *data) []*container {
	return where(l.containers, func(c *container) bool {
		writes := func(v peertest.Mount) bool { return !v.ReadOnly && l.holdsData(c, v) && l.dataOf(v.Volume) == d }
		return slices.ContainsFunc(c.mounts, writes) && c.runs()
	})
}

// lastWrite names the data that have a log.
func lastWrite(log string) string {
	words := strings.Fields(log)
	if len(words) == 0 {
		return "nothing"
	}
	return fmt.Sprintf("%d writes up to %s", len(words), words[len(words)-1])
}

// asOf returns a log without the writes after a time.
func (l *ledger) asOf(log string, at time.Time) string {
	for l.states[log].since.After(at) {
		log = log[:strings.LastIndex(log, "w")]
	}
	return log
}

// wasWritten reports whether some mount has had exactly these files.
func (l *ledger) wasWritten(f files) bool { return maps.Equal(f, l.states[f[logFile]].files) }

// fault notes a finding for the goroutine of the test.
func (l *ledger) fault(c check, format string, args ...any) {
	l.faults = append(l.faults, finding{check: c, text: fmt.Sprintf(format, args...)})
}

// later has the goroutine of the test judge a start, once the commands that could excuse it have ended.
func (l *ledger) later(judge func()) { l.verdicts = append(l.verdicts, judge) }

// noteStart notes what a container finds, and has it write from now on. It is called by an agent.
func (y *year) noteStart(c *container) {
	y.mu.Lock()
	defer y.mu.Unlock()
	y.containers = where(y.containers, func(o *container) bool { return o.on != c.on || o.id != c.id })
	y.noteReplacements()

	for _, v := range c.mounts {
		has, err := read(v.Dir)
		y.tell("%v starts with %s at %s (%s)", c, lastWrite(has[logFile]), v.Target, v.Source)
		switch {
		case err != nil || !y.wasWritten(has):
			y.fault(checkNewest, "%v starts with files that %s never had: %v, %v", c, v.Source, has, err)
		case v.OfCopy():
			y.noteReader(c, y.dataNamed(v.Source), has[logFile])
		case y.holdsData(c, v):
			y.noteMount(c, v, has[logFile])
			y.noteOutsideData(c, v.Source, has[logFile])
		}
	}
	y.notePaths(c)
	y.noteOutsideWriters(c)
	if overwrites(c.spec.Command) {
		y.noteOverwriter(c)
	}

	y.containers = append(y.containers, c)
	go y.work(c)
}

// noteReader judges the log that a container finds in a copy.
func (y *year) noteReader(c *container, d *data, found string) {
	due := time.Now().Add(-d.patience())
	steady := d.judged() && !d.harmed && d.since.Before(due) && y.wellSince(due)
	if steady && !strings.HasPrefix(found, y.asOf(d.newest, due)) {
		y.fault(checkReader, "%v reads %s in a copy of %s, which has %s", c, lastWrite(found), d.key, lastWrite(d.newest))
	}
}

// judged reports whether the ledger knows which data are the newest.
func (d *data) judged() bool { return d.home != nil && !d.forked }

// noteMount notes that a container starts with a log, which is the newest from then on.
func (y *year) noteMount(c *container, v peertest.Mount, found string) {
	d := y.dataOf(v.Volume)
	var beside *container
	for _, o := range y.writersOf(d) {
		sameProgram := o.spec.Image == c.spec.Image && len(o.spec.Command)+len(c.spec.Command) == 0
		switch {
		case v.ReadOnly, o.on != d.home: // a writer on an earlier home was judged when the data left it
		case o.on != c.on:
			beside = o
		case sameProgram && c.spec.Options.Attended:
			y.fault(checkTwice, "%v runs the program of %v once more on %s", c, o, d.key)
		default:
			y.noteMigration(c, o, d)
		}
	}
	switch {
	case d.home == nil:
		d.born = time.Now()
	case d.forked, found == d.newest && beside == nil:
	case d.unknownTo(c.on, found == "" || y.outside.isUntouched(found)):
		y.tell("%s is not judged any more: %s cannot know of the data on %s", d.key, c.on, d.home)
		d.forked = true
	default:
		y.doubts = append(y.doubts, doubt{c, d, *d, found, beside})
	}
	d.settle(c.on, found)
}

// unknownTo reports whether m may have been out of touch ever since the data came to their home.
// With fresh, a task on m finds nothing that any task has written.
func (d *data) unknownTo(m *machine, fresh bool) bool {
	apartSince := func(m *machine, at time.Time) bool {
		return m.troubled(at, at.Add(news/4)) && m.troubledSince(time.Now())
	}
	switch {
	case m == d.home:
		return false
	case fresh:
		return apartSince(m, d.born) || apartSince(d.home, d.born)
	}
	return slices.Contains(d.homes, m) && m.isolated && apartSince(m, d.since)
}

// settle notes that tasks go on with a log on a machine.
func (d *data) settle(on *machine, log string) {
	if on != d.home || log != d.newest {
		d.since = time.Now()
		d.homes = append(d.homes, on)
	}
	d.home, d.newest = on, log
	d.ousted = where(d.ousted, func(m *machine) bool { return m != on })
}

// noteWrite notes that c has replaced the log was by now.
func (d *data) noteWrite(c *container, was, now string) {
	if d.home == nil { // a person has removed them
		return
	}

	delete(d.owed, was)
	if overwrites(c.spec.Command) { // checkOnce judges whether it may
		maps.DeleteFunc(d.owed, func(log string, _ bool) bool { return strings.HasPrefix(was, log) })
	}
	d.owed[now] = true
	if d.home == c.on {
		d.newest = now
	}
}

// logsIn returns the logs below directories, under whichever names.
func (y *year) logsIn(dirs ...string) (logs []string) {
	for _, dir := range dirs {
		all, err := read(dir)
		y.must(err)
		for _, content := range all {
			if y.states[content].files != nil {
				logs = append(logs, content)
			}
		}
	}
	return logs
}

// covers reports whether one of logs has all writes of another.
func covers(logs []string, log string) bool {
	return log == "" || slices.ContainsFunc(logs, func(l string) bool { return strings.HasPrefix(l, log) })
}
