package datatest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// ledger knows what the containers of a year have written.
type ledger struct {
	mu         sync.Mutex       // held by agents and containers; the test reads and writes while these wait
	data       map[string]*data // by the path of a directory, or else the name of a volume
	states     map[string]state // all that was ever written, by its log
	containers []*container     // the last start of each
	doubts     []doubt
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
	mounts []peertest.Mount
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

// behaviour says what the containers of a year do.
func behaviour(spec runtime.Spec) (b fake.Behaviour) {
	if spec.Image == "bad" || configOf(spec) == "bad" {
		b.StartErr = errors.New("the release is bad")
	}
	if len(spec.Command) == 2 && spec.Command[0] == "sleep" {
		b.RunFor, _ = time.ParseDuration(spec.Command[1] + "s") // what is no number ends at once
		b.Ends = !spec.Options.Attended
	}
	return b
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

// binds reports whether a mount ties a task to its data. A directory that it only reads does not.
func binds(v api.Volume, scratch []string) bool {
	onNode := v.Named() && !v.Anywhere() || v.OfNode() && !v.ReadOnly
	return onNode && v.Source != "local" && !slices.Contains(scratch, v.Target)
}

// dataOf returns the data of a mount.
func (l *ledger) dataOf(v api.Volume) *data {
	d := l.dataNamed(cmp.Or(v.Directory(), v.Source))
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
	for _, j := range jobs {
		for _, v := range where(j.Volumes, func(v api.Volume) bool { return binds(v, j.Scratch) }) {
			for slot := range max(1, j.Replicas) {
				all = append(all, l.dataOf(v.For(slot)))
			}
		}
	}
	return all
}

func (l *ledger) allData() []*data {
	return slices.SortedFunc(maps.Values(l.data), func(a, b *data) int { return cmp.Compare(a.key, b.key) })
}

// written lists the mounts to which c writes.
func (c *container) written() []peertest.Mount {
	return where(c.mounts, func(v peertest.Mount) bool { return !v.ReadOnly && binds(v.Volume, c.spec.Scratch) })
}

// writersOf lists the running containers that write to d.
func (l *ledger) writersOf(d *data) []*container {
	return where(l.containers, func(c *container) bool {
		return slices.ContainsFunc(c.written(), func(v peertest.Mount) bool { return l.dataOf(v.Volume) == d }) && c.runs()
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

// noteStart notes what a container finds, and has it write from now on. It is called by an agent.
func (y *year) noteStart(c *container) {
	y.mu.Lock()
	defer y.mu.Unlock()
	y.containers = where(y.containers, func(o *container) bool { return o.on != c.on || o.id != c.id })
	for _, v := range c.mounts {
		has, err := read(v.Dir)
		y.tell("%v starts with %s in %s", c, lastWrite(has[logFile]), v.Source)
		switch {
		case err != nil || !y.wasWritten(has):
			y.fault(checkNewest, "%v starts with files that %s never had: %v, %v", c, v.Source, has, err)
		case v.OfCopy():
			y.noteReader(c, y.dataNamed(v.Source), has[logFile])
		case binds(v.Volume, c.spec.Scratch):
			y.noteMount(c, v, has[logFile])
		}
	}
	y.containers = append(y.containers, c)
	go y.work(c)
}

// noteReader judges the log that a container finds in a copy.
func (y *year) noteReader(c *container, d *data, found string) {
	due := time.Now().Add(-d.patience())
	steady := d.judged() && !d.harmed && d.since.Before(due) && y.calmSince(due)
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
		}
	}
	switch {
	case d.home == nil:
		d.born = time.Now()
	case d.forked, found == d.newest && beside == nil:
	case d.unknownTo(c.on, found):
		y.tell("%s is not judged any more: %s cannot know of the data on %s", d.key, c.on, d.home)
		d.forked = true
	default:
		y.doubts = append(y.doubts, doubt{c, d, *d, found, beside})
	}
	d.settle(c.on, found)
}

// unknownTo reports whether m, where a task finds a log, may have been out of touch ever since the data came to their home.
func (d *data) unknownTo(m *machine, found string) bool {
	apartSince := func(m *machine, at time.Time) bool {
		return m.troubled(at, at.Add(news/4)) && m.troubledSince(time.Now())
	}
	switch {
	case m == d.home:
		return false
	case found == "":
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
}

// work has a container write until it ends. The odd nanoseconds give it instants at which nothing else runs.
func (y *year) work(c *container) {
	const soon, later = time.Millisecond + 137, 7*time.Second + 137
	for pause := soon; ; {
		time.Sleep(pause)
		switch {
		case y.t.Context().Err() != nil:
			return
		case c.on.Volumes.Frozen.Load() > 0:
			pause = 50 * soon
		case y.writeOnce(c):
			pause = later
		default:
			return
		}
	}
}

// writeOnce has a container write to its mounts. It reports false if the container has ended.
func (y *year) writeOnce(c *container) bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	if !slices.Contains(y.containers, c) || !c.runs() {
		return false
	}
	for _, v := range c.written() {
		was, err := read(v.Dir)
		n := len(y.states)
		now := maps.Clone(was)
		now[logFile] += fmt.Sprintf("w%d ", n)
		now[fmt.Sprint("note", n%3)] = fmt.Sprint(n)
		delete(now, fmt.Sprint("note", (n+1)%3))
		if err := errors.Join(err, store(v.Dir, was, now)); err != nil {
			y.fault(checkKept, "%v cannot write: %v", c, err)
		}
		y.states[now[logFile]] = state{time.Now(), now}
		d := y.dataOf(v.Volume)
		if d.home == nil { // a person has removed them
			continue
		}
		delete(d.owed, was[logFile])
		d.owed[now[logFile]] = true
		if d.home == c.on {
			d.newest = now[logFile]
		}
	}
	return true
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
