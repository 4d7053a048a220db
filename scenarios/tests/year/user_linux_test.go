package year

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// How the job is copied.
const (
	copyEvery     = 10 * time.Second
	failoverAfter = time.Minute
)

// service returns the node that a user asks: the first one that is ready.
func (c *cluster) service() api.Service {
	for range 60 {
		if m := first(c.those(func(m *machine) bool { return m.reachable() && m.Agent.Ready(c.t.Context()) == nil })); m != nil {
			return m.Agent
		}
		c.pass(2 * time.Second)
	}
	c.t.Fatal("no node takes requests")
	return nil
}

// mount returns the volume as jobs mount it.
func (c *cluster) mount() api.Volume {
	v := api.NamedVolume(volume, "")
	if c.onDisk {
		v = api.NamedVolume(volume, filepath.Join(c.mountPoint(), volume))
	}
	v.Target = "/data"
	return v
}

// run submits the job.
func (c *cluster) run(copies int) error {
	j := api.NewJob()
	j.Name, j.Image, j.Volumes = job, "db", []api.Volume{c.mount()}
	if copies > 0 {
		j.Copies, j.CopyEvery, j.FailoverAfter = copies, api.Duration(copyEvery), api.Duration(failoverAfter)
	}
	_, err := c.service().Submit(c.t.Context(), j, api.WriteOptions{})
	return c.did(fmt.Sprintf("orch run --name %s --copies %d", job, copies), err)
}

// runBeside submits a second job that reads the volume, and writes to one of its own. With a schedule, it is a batch job.
func (c *cluster) runBeside(name, schedule string) error {
	j, in := api.NewJob(), c.mount()
	in.ReadOnly = true
	j.Name, j.Image, j.Volumes = name, "backup", []api.Volume{in, {Type: "volume", Source: name + "-out", Target: "/out"}}
	if schedule != "" {
		j.Type, j.Schedule, j.Restart.Policy = api.BatchJob, schedule, "on-failure"
	}
	_, err := c.service().Submit(c.t.Context(), j, api.WriteOptions{})
	return c.did(fmt.Sprintf("orch run --name %s --schedule %q -v %s:/data:ro -v %[1]s-out:/out", name, schedule, volume), err)
}

// did notes a command with its result, and returns err.
func (c *cluster) did(line string, err error) error {
	c.said = nil
	if refusal := new(api.Error); errors.As(err, &refusal) {
		c.said = []string{refusal.Detail, refusal.Hint}
		line += fmt.Sprintf("  => %v (%s)", err, refusal.Hint)
	} else if err != nil {
		line += fmt.Sprintf("  => %v", err)
	}
	c.note("$ %s", line)
	return err
}

// orch executes a command as the program would, and tells the model what the user has allowed by it.
func (c *cluster) orch(format string, args ...any) error {
	line := fmt.Sprintf(format, args...)
	words := strings.Fields(line)
	flag := func(name string) string {
		if i := slices.Index(words, name); i >= 0 && i+1 < len(words) {
			return words[i+1]
		}
		return ""
	}
	s, ctx, o := c.service(), c.t.Context(), api.WriteOptions{}
	var err error
	switch verb := words[0]; {
	case verb == "move":
		to := first(slices.DeleteFunc(slices.Clone(words[2:]), func(w string) bool { return strings.HasPrefix(w, "-") }))
		err = c.move(words[1], api.Moving{Node: to, WithoutData: slices.Contains(words, "--without-data")})
	case verb == "update":
		err = c.update(words[1], flag("--copies"))
	case verb == "stop":
		_, err = s.Stop(ctx, words[1], o)
	case verb == "restart":
		_, err = s.Restart(ctx, words[1], o)
	case verb == "rm" && slices.Contains(words, "--volumes"):
		if _, err = s.Remove(ctx, words[1], o); err == nil {
			err = c.removeVolume(volume, "")
		}
	case verb == "rm":
		_, err = s.Remove(ctx, words[1], o)
	case verb == "volume" && words[1] == "rm":
		err = c.removeVolume(words[2], flag("--node"))
	case verb == "volume" && words[1] == "verify":
		err = c.verify(words[2], flag("--node"))
	case verb == "node" && words[1] == "drain":
		_, err = s.DrainNode(ctx, words[2], api.Draining{})
		c.named(words[2]).drained = true
	case verb == "node" && words[1] == "resume":
		if _, err = s.ResumeNode(ctx, words[2]); err == nil {
			c.named(words[2]).drained = false
		}
	default:
		c.fail("the test does not know the command orch %s", line)
	}
	return c.did("orch "+line, err)
}

// move moves a task. Only copies come with a lease, so a user first switches a machine off that runs the task without them, or of
// which orch says so.
func (c *cluster) move(id string, m api.Moving) error {
	if old := c.writer(); old != nil && !old.reachable() {
		j, err := c.service().Job(c.t.Context(), job)
		if err != nil || j.Copies == 0 ||
			strings.Contains(strings.Join(c.messages(), "\n"), "make sure that node "+old.Name+" is powered off") {
			old.crash()
		}
	}
	hasCopies := slices.ContainsFunc(c.volumes(), func(v api.VolumeCopy) bool { return v.Name == volume && v.Copy })
	undo := c.model.allow(leave{empty: m.WithoutData,
		other: m.WithoutData || !hasCopies && id != task, chosen: c.named(m.Node)})
	began := time.Now()
	t, err := c.service().MoveTask(c.t.Context(), id, m)
	if m.WithoutData {
		c.forced = append(c.forced, span{began, time.Now()})
	}
	if err != nil && api.CodeOf(err) != api.Internal {
		undo()
	}
	if t.Moves != "" {
		c.note("orch says: %s", t.Moves)
	}
	if strings.Contains(t.Moves, "damaged or missing") {
		c.model.allow(leave{damaged: true})
	}
	if strings.Contains(t.Moves, "uses the existing data there") { // as for data that were copied by hand
		c.model.allow(leave{other: true})
	}
	return err
}

// update sets the replicas of a job, if that is a number.
func (c *cluster) update(name, copies string) error {
	j, err := c.service().Job(c.t.Context(), name)
	if err != nil {
		return err
	}
	j, before := j.Spec(), j.Copies
	if n, err := strconv.Atoi(copies); err == nil {
		j.Copies = n
	}
	if j.Copies > 0 {
		j.CopyEvery, j.FailoverAfter = api.Duration(copyEvery), api.Duration(failoverAfter)
	}
	if _, err = c.service().Put(c.t.Context(), j, api.WriteOptions{ExplicitCopies: true}); err == nil && j.Copies < before {
		c.model.fewer = true
	} else if err == nil && j.Copies > before && c.model.fewer { // a copy may be dropped and made anew before the next check
		c.model.remade = time.Now()
	}
	return err
}

// removeVolume removes a volume. If the task still writes to it on a machine that is out of reach, the user switches that off.
func (c *cluster) removeVolume(name, node string) error {
	_, err := c.service().RemoveVolume(c.t.Context(), name, node)
	if err == nil || api.CodeOf(err) == api.Internal {
		if old := c.writer(); old != nil && !old.reachable() && name == volume && (node == "" || node == old.Name) {
			old.crash()
		}
		c.model.removed(name, c.named(node))
		for _, m := range c.machines {
			m.removed = m.removed || name == volume && (node == "" || node == m.Name)
		}
	}
	return err
}

// verify has copies read against their checksums. One that is said to be good then must be so.
func (c *cluster) verify(name, node string) error {
	return c.service().VerifyVolume(c.t.Context(), name, node, func(v api.Verification) error {
		if v.State.Final() {
			c.note("the copy on %s is %s %s", v.NodeName, v.State, v.Reason)
		}
		if name == volume && (v.State == api.CopyIntact || v.State == api.CopyRepaired) {
			c.model.verified(c.named(v.NodeName))
		}
		return nil
	})
}

// task returns the task as orch ps shows it, or the zero Task if there is none.
func (c *cluster) task() api.Task {
	t, err := c.service().Task(c.t.Context(), task)
	if code := api.CodeOf(err); code != api.TaskNotFound && code != api.JobNotFound {
		c.must(err)
	}
	return t
}

// volumes returns what orch volume ls lists.
func (c *cluster) volumes() []api.VolumeCopy {
	all, err := c.service().Volumes(c.t.Context())
	c.must(err)
	return slices.DeleteFunc(all, func(v api.VolumeCopy) bool { return strings.HasPrefix(v.Name, restored) })
}

// listed returns the machines that are listed with the volume, if ok is true of their entries.
func (c *cluster) listed(ok func(api.VolumeCopy) bool) []*machine {
	all := c.volumes()
	return c.those(func(m *machine) bool {
		return slices.ContainsFunc(all, func(v api.VolumeCopy) bool { return v.Name == volume && v.NodeName == m.Name && ok(v) })
	})
}

// primary returns the machine whose volume the task uses, or nil.
func (c *cluster) primary() *machine {
	return first(c.listed(func(v api.VolumeCopy) bool { return v.Used && !v.Copy }))
}

// holders returns the machines that are listed with a copy.
func (c *cluster) holders() []*machine {
	return c.listed(func(v api.VolumeCopy) bool { return v.Copy })
}

// spare returns a machine that has neither the volume nor a copy, or nil.
func (c *cluster) spare() *machine {
	has := c.listed(func(api.VolumeCopy) bool { return true })
	return first(c.those(func(m *machine) bool { return !slices.Contains(has, m) }))
}

// asides returns the volumes in which orch has set data of the volume aside.
func (c *cluster) asides() []api.VolumeCopy {
	return slices.DeleteFunc(c.volumes(), func(v api.VolumeCopy) bool { return !strings.HasPrefix(v.Name, volume+".") })
}

// events returns the events of a type, as often as there are reachable nodes that know them.
func (c *cluster) events(t api.EventType) (all []api.Event) {
	for _, m := range c.those((*machine).reachable) {
		c.must(m.Agent.Events(c.t.Context(), api.EventFilter{Since: peertest.Epoch, Types: []api.EventType{t}}, func(e api.Event) error {
			if e.Type == t {
				all = append(all, e)
			}
			return nil
		}))
	}
	return all
}

// runs reports whether the task runs, and orch says so.
func (c *cluster) runs() bool {
	t, m := c.task(), c.writer()
	return m != nil && m.reachable() && t.State == api.Running && t.NodeName == m.Name
}

// awaitTask waits until the task runs, for longer than a failover takes, and returns its machine.
func (c *cluster) awaitTask() *machine {
	c.t.Helper()
	c.await("the task runs", 4*time.Minute, c.runs)
	return c.writer()
}

// awaitTaskOn waits until the task runs on m.
func (c *cluster) awaitTaskOn(m *machine) {
	c.t.Helper()
	c.await("the task runs on "+m.Name, 4*time.Minute, func() bool { return c.writer() == m && c.runs() })
}

// replicatedSince reports whether as many copies as the job wants, or as there can be, show a later moment than that.
func (c *cluster) replicatedSince(at time.Time) bool {
	j, err := c.service().Job(c.t.Context(), job)
	current := c.listed(func(v api.VolumeCopy) bool {
		return v.Copy && v.Shows != nil && v.Shows.After(at) && !v.Shows.After(time.Now())
	})
	return err == nil && len(current) >= min(j.Copies, len(c.those((*machine).reachable))-1)
}

// awaitCopies waits until the copies have all that the task has written.
func (c *cluster) awaitCopies() {
	c.t.Helper()
	now := time.Now()
	c.await("the copies are current", 4*time.Minute, func() bool { return c.replicatedSince(now) })
}

// command matches the commands in messages that change something. Names of machines end with a digit, so prose is not taken for one.
var command = regexp.MustCompile(`orch (move [\w-]+\.\d+( m\d+| NODE)?( --without-data)?` +
	`|volume (rm|verify) [\w.-]*\w( --node m\d+)?|update [\w-]+ --copies \d+|restart [\w-]+|node resume m\d+)`)

// messages returns what a user reads: the last refusal, and then what orch ps and orch volume ls say.
func (c *cluster) messages() []string {
	tasks, err := c.service().Tasks(c.t.Context(), api.TaskFilter{})
	c.must(err)
	all := slices.Clone(c.said)
	for _, t := range slices.Backward(tasks) { // that of the model comes first
		all = append(all, t.Reason, t.Stays, t.NotCopied)
	}
	for _, v := range c.volumes() {
		all = append(all, v.Reason)
	}
	return all
}

// advice returns the commands that the messages name, in their order and without the word orch.
func (c *cluster) advice() (lines []string) {
	for _, message := range c.messages() {
		for _, match := range command.FindAllStringSubmatch(message, -1) {
			if !slices.Contains(lines, match[1]) {
				lines = append(lines, match[1])
			}
		}
	}
	return lines
}

// follow executes a line of advice. Where that leaves the node open, it draws one.
func (c *cluster) follow(line string) error {
	c.note("the messages are %q", slices.DeleteFunc(c.messages(), func(s string) bool { return s == "" }))
	return c.orch("%s", strings.Replace(line, "NODE", pick(c, c.those((*machine).reachable)).Name, 1))
}

// pick draws one of all. If there is none, it returns the zero value.
func pick[T any](c *cluster, all []T) (one T) {
	if n := c.rand.Uint32(); len(all) > 0 {
		one = all[int(n>>1)%len(all)]
	}
	return one
}

// describe returns what orch says about the task and the volumes, and what the volumes have.
func (c *cluster) describe() string {
	m := first(c.those((*machine).reachable))
	if m == nil {
		return ""
	}
	t, _ := m.Agent.Task(c.t.Context(), task) // the test has failed already
	all, _ := m.Agent.Volumes(c.t.Context())
	out := fmt.Sprintf("at %s, %s is %s on %q: %q %q %q", time.Now().UTC().Format(stamp),
		task, cmp.Or(t.State, "missing"), t.NodeName, t.Reason, t.Stays, t.NotCopied)
	for _, v := range all {
		has, _ := read(c.named(v.NodeName).Volumes.DirOf(v.Name))
		out += fmt.Sprintf("\n%s on %s: used %t, copy %t of %v, %q, has %v", v.Name, v.NodeName, v.Used, v.Copy, v.Shows, v.Reason, has)
	}
	return out
}
