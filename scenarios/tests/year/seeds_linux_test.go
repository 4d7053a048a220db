package year

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

var (
	seeds     = flag.Uint64("seeds", 0, "how many seeds TestSeeds runs")
	firstSeed = flag.Uint64("first", 1, "the first of these seeds")
	oneSeed   = flag.Uint64("seed", 0, "the only seed that TestSeeds or TestYear runs")
	stepCount = flag.Int("steps", 12, "how many steps it draws from each seed")
)

// chosenSeeds returns the seeds that the flags ask for, and skips the test if there are none.
func chosenSeeds(t *testing.T, wanted uint64) (from, count uint64) {
	t.Helper()
	if *oneSeed != 0 {
		return *oneSeed, 1
	}
	if wanted == 0 {
		t.Skip("draws random steps; make test-random runs it")
	}
	return *firstSeed, wanted
}

func TestSeeds(t *testing.T) {
	from, count := chosenSeeds(t, *seeds)
	for seed := from; seed < from+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := setup{seed: seed, machines: 3 + int(seed%5/3), copies: 1 + int(seed%2), onDisk: seed%3 == 0}
			inCluster(t, s, func(c *cluster) {
				c.note("this is %+v", s)
				for i := range uint64(*stepCount) {
					c.rand = rand.New(rand.NewPCG(seed, 1+i)) // a step that goes another way changes no later draw
					c.step()
					c.pass(pick(c, pauses))
					c.check()
				}
				c.mend()
			})
		})
	}
}

// pauses follow the steps. They end in the middle of what a step has begun, after it, or after the next round of replication.
var pauses = []time.Duration{0, 300 * time.Millisecond, time.Second, 3 * time.Second, copyEvery + time.Second, copyEvery + time.Second}

// steps are what a seed draws from, each as often as its weight says. A step reports false if it is not possible now.
var steps = []struct {
	weight int
	do     func(*cluster) bool
}{
	{8, (*cluster).stepWrite},
	{2, (*cluster).stepDelete},
	{6, (*cluster).stepMove},
	{1, (*cluster).stepDrain},
	{5, (*cluster).stepFailover},
	{2, (*cluster).stepCrash},
	{8, (*cluster).stepReturn},
	{3, (*cluster).stepSnapshot},
	{4, (*cluster).stepSetBack},
	{3, (*cluster).stepPrune},
	{3, (*cluster).stepDamage},
	{1, (*cluster).stepVerify},
	{4, (*cluster).stepDisk},
	{2, (*cluster).stepClock},
	{1, (*cluster).stepPowerCut},
	{2, (*cluster).stepSecondJob},
	{2, (*cluster).stepRunAgain},
	{1, (*cluster).stepCopies},
	{1, (*cluster).stepRemoveVolume},
	{16, (*cluster).stepAdvice},
}

// step draws steps until one is possible.
func (c *cluster) step() {
	var urn []func(*cluster) bool
	for _, s := range steps {
		urn = append(urn, slices.Repeat([]func(*cluster) bool{s.do}, s.weight)...)
	}
	for !pick(c, urn)(c) {
	}
}

// chance draws true once in n times.
func (c *cluster) chance(n int) bool { return c.rand.IntN(n) == 0 }

// anyUp draws a reachable machine.
func (c *cluster) anyUp() *machine { return pick(c, c.those((*machine).reachable)) }

// victim draws a machine, and the primary more often than others.
func (c *cluster) victim() *machine {
	if primary := c.primary(); c.chance(2) && primary != nil {
		return primary
	}
	return pick(c, c.machines)
}

// canSpare reports whether most machines are reachable without m.
func (c *cluster) canSpare(m *machine) bool {
	return 2*len(c.those(func(o *machine) bool { return o != m && o.reachable() })) > len(c.machines)
}

// maybeWrite often has the task write what no copy has yet.
func (c *cluster) maybeWrite() {
	if c.chance(2) {
		c.write()
	}
}

func (c *cluster) stepWrite() bool {
	c.write()
	return c.writer() != nil
}

func (c *cluster) stepDelete() bool {
	c.deleteMost()
	return c.writer() != nil
}

// stepMove moves the task, which goes on writing meanwhile.
func (c *cluster) stepMove() bool {
	from, to := c.writer(), c.anyUp()
	if from == to || c.task().ID == "" {
		return false
	}
	c.maybeWrite()
	if from == nil && c.chance(4) {
		_ = c.orch("move %s %s --without-data", task, to) // a refusal is as good a result here as any
		return true
	}
	_ = c.orch("move %s %s", task, to)
	c.pass(pick(c, pauses[:3]))
	c.maybeWrite()
	return true
}

func (c *cluster) stepDrain() bool {
	if m := first(c.those(func(m *machine) bool { return m.drained && m.reachable() })); m != nil {
		_ = c.orch("node resume %s", m)
		return true
	}
	m := c.victim()
	if !m.reachable() {
		return false
	}
	_ = c.orch("node drain %s", m)
	return true
}

// stepFailover loses the primary, and waits until its loss is noticed, or until a copy has had the time to be promoted.
func (c *cluster) stepFailover() bool {
	m := c.writer()
	if m == nil || !m.reachable() || !c.canSpare(m) {
		return false
	}
	c.maybeWrite()
	pick(c, []func(){m.crash, m.crash, m.kill, m.isolate})()
	c.pass(copyEvery)
	c.maybeWrite()
	if !c.chance(3) {
		c.within(2*failoverAfter, c.runs)
	}
	return true
}

// stepCrash has any machine fail, as long as two are left.
func (c *cluster) stepCrash() bool {
	if len(c.those((*machine).reachable)) < 3 {
		return false
	}
	c.anyUp().crash()
	c.pass(copyEvery)
	return true
}

func (c *cluster) stepReturn() bool {
	m := pick(c, c.those(func(m *machine) bool { return !m.reachable() }))
	if m != nil {
		c.bringBack(m)
	}
	return m != nil
}

// bringBack boots a machine, and waits until it answers.
func (c *cluster) bringBack(m *machine) {
	m.boot()
	c.await("the nodes see each other", 3*time.Minute, c.allReady)
}

// stepSnapshot takes a snapshot, which the writes after it make an old one. Sometimes it is used as soon as the copies have those.
func (c *cluster) stepSnapshot() bool {
	m := c.victim()
	if m.diskless {
		return false
	}
	m.save()
	c.write()
	if c.chance(3) {
		c.pass(copyEvery + time.Second)
		c.check()
		c.stepSetBack()
	}
	return true
}

func (c *cluster) stepSetBack() bool {
	m := pick(c, c.those(func(m *machine) bool { return m.saved != nil && !m.diskless && c.mayReboot(m) }))
	if m == nil {
		return false
	}
	m.setBack(!c.chance(3))
	c.bringBack(m)
	return true
}

// mayReboot reports whether a user still has a node to ask while m is down.
func (c *cluster) mayReboot(m *machine) bool {
	return slices.ContainsFunc(c.machines, func(o *machine) bool { return o != m && o.reachable() })
}

// stepPrune deletes the volume or a copy. Docker deletes no volume that is in use, so a primary stops or reboots for that.
func (c *cluster) stepPrune() bool {
	m := c.victim()
	switch {
	case m != c.writer():
		return m.prune()
	case c.chance(2) && m.reachable():
		_ = c.orch("stop %s", job)
		c.within(copyEvery, func() bool { return c.writer() == nil })
		c.check()
		m.prune()
		c.pass(pick(c, pauses))
		_ = c.orch("restart %s", job)
	default:
		m.crash()
		m.prune()
		c.bringBack(m)
	}
	return true
}

// stepDamage damages a volume or a copy. Often the task is about to need that copy.
func (c *cluster) stepDamage() bool {
	m := pick(c, c.machines)
	if !m.damage(pick(c, []string{table, photos}), pick(c, []func(string) string{zeroed, cutShort})) {
		return false
	}
	switch c.rand.IntN(4) {
	case 0:
		c.stepFailover()
	case 1, 2:
		_ = c.orch("move %s %s", task, m)
	}
	return true
}

func (c *cluster) stepVerify() bool {
	_ = c.orch("volume verify %s", volume)
	return true
}

// stepDisk boots a machine without its disk, or with it again.
func (c *cluster) stepDisk() bool {
	m := first(c.those(func(m *machine) bool { return m.diskless }))
	switch {
	case !c.onDisk:
		return false
	case m != nil:
		m.findDisk()
	default:
		m = c.victim()
		m.loseDisk()
	}
	c.bringBack(m)
	return true
}

func (c *cluster) stepClock() bool {
	c.victim().jump(pick(c, []time.Duration{month, month, -month, 2 * time.Hour, -5 * time.Minute}), 15*time.Second)
	return true
}

// stepPowerCut lets so much time pass that histories thin.
func (c *cluster) stepPowerCut() bool {
	c.powerCut(pick(c, []time.Duration{20 * time.Minute, 3 * time.Hour, 50 * time.Hour}))
	return true
}

// stepSecondJob adds a job that reads the volume, and runs now or has not run yet. If there is one, it removes it.
func (c *cluster) stepSecondJob() bool {
	if _, err := c.service().Job(c.t.Context(), "backup"); err == nil {
		_ = c.orch("rm backup")
	} else {
		_ = c.runBeside("backup", pick(c, []string{"", "0 3 1 7 *"}))
	}
	return true
}

// stepRunAgain removes the job and runs it again, with or without copies.
func (c *cluster) stepRunAgain() bool {
	_ = c.orch("rm %s", job)
	c.pass(pick(c, pauses))
	if c.chance(3) {
		c.check()
		c.stepRemoveVolume()
	}
	_ = c.run(pick(c, []int{0, 1, c.copies}))
	return true
}

func (c *cluster) stepCopies() bool {
	_ = c.orch("update %s --copies %d", job, c.rand.IntN(3))
	return true
}

func (c *cluster) stepRemoveVolume() bool {
	v := pick(c, c.volumes())
	if v.Name != "" {
		_ = c.orch("volume rm %s --node %s", v.Name, v.NodeName)
	}
	return v.Name != ""
}

// stepAdvice does what a message advises, and mostly what it advises first.
func (c *cluster) stepAdvice() bool {
	lines := c.advice()
	if len(lines) == 0 {
		return false
	}
	c.checkAdvice(lines[0])
	if c.chance(3) {
		lines[0] = pick(c, lines)
	}
	_ = c.follow(lines[0])
	return true
}

// checkAdvice ends the test if the first advice gives up the data, although a whole copy is in reach.
func (c *cluster) checkAdvice(line string) {
	whole := c.listed(func(v api.VolumeCopy) bool {
		m := c.named(v.NodeName)
		return v.Copy && v.Shows != nil && m.reachable() && !m.drained &&
			c.model.doubted[m].IsZero() && c.model.seen[place{on: m, name: volume}].latest() != nil
	})
	away := strings.Contains(strings.Join(c.messages(), "\n"), "bring the node back") // is no command, and comes first
	if len(whole) > 0 && len(c.said) == 0 && !away && strings.Contains(line, "--without-data") {
		c.fail("the first advice is orch %s, although %v has a whole copy", line, whole)
	}
}

// mend ends all faults and follows the first advice, until the task runs and its copies are current.
func (c *cluster) mend() {
	c.note("all faults end")
	for _, m := range c.machines {
		if m.diskless {
			m.findDisk()
		}
		if !m.reachable() {
			c.bringBack(m)
		}
	}
	for _, m := range c.those(func(m *machine) bool { return m.drained }) {
		c.must(c.orch("node resume %s", m))
	}
	c.clearDirectories()
	if c.task().ID == "" {
		c.must(c.run(c.copies))
	}
	if j, err := c.service().Job(c.t.Context(), job); err != nil || j.Copies == 0 {
		c.must(c.orch("update %s --copies %d", job, c.copies))
	}
	c.said = nil
	for range 8 {
		c.write()
		now := time.Now()
		if c.within(40*time.Second, func() bool { return c.runs() && c.replicatedSince(now) }) {
			return
		}
		c.check()
		c.clearDirectories()
		if lines := c.advice(); len(lines) > 0 {
			c.checkAdvice(lines[0])
			_ = c.follow(lines[0])
		}
	}
	c.fail("no fault is left and the advice was followed, but the task does not run with current copies")
}

// clearDirectories empties the volumes that a user has removed, if they are in the way of copies. Orch leaves directories alone, and
// what a snapshot has brought back.
func (c *cluster) clearDirectories() {
	for _, m := range c.machines {
		dir := filepath.Join(m.disk(), volume)
		if own := m.Volumes.DirOf(volume); own != "" && strings.Contains(strings.Join(c.messages(), "\n"), own+" contains other data") {
			dir = own
		}
		if left, _ := read(dir); m.removed && len(left) > 0 && len(m.Volumes.Users(volume, false)) == 0 && m != c.primary() {
			c.note("a person empties %s on %s", dir, m)
			c.must(errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)))
			c.model.destroyed(func(p place) bool { return p.on == m && p.name == volume })
		}
	}
}
