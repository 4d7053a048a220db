package year

import (
	"cmp"
	"flag"
	"testing"
	"time"
)

var absentEvery = flag.Uint64("absent-every", 15, "one in so many years ends with the operator's absence; 0 for none")

// absence ends some years with faults that nobody attends to: a machine reboots, is then lost for longer than the receiver may stay
// uninformed, and comes back. That takes several times as long as the rest of a year.
func (y *year) absence() {
	up := y.those((*machine).reachable)
	if *absentEvery == 0 || y.seed == 0 || y.seed%*absentEvery != 0 || len(up) < 2 {
		return
	}
	if d := y.dataThatCanFailOver(); d != nil && y.seed%2 == 1 {
		y.losePrimary(d)
		y.checkAllClear()
		return
	}

	m := cmp.Or(first(where(up, func(m *machine) bool { return len(m.running("")) > 0 })), up[0])
	y.tell("the operator is away, and %s fails twice", m)
	y.relapse(m, y.seed%2 == 0)
	y.checkAllClear()
}

// dataThatCanFailOver returns a volume that has copies and a running writer, or nil.
func (y *year) dataThatCanFailOver() *data {
	return first(where(y.allData(), func(d *data) bool {
		return d.judged() && d.home.reachable() && len(d.held) > 0 && len(y.writersOf(d)) > 0
	}))
}

// losePrimary has the primary of d fail, and stay away for longer than the receiver may stay uninformed.
func (y *year) losePrimary(d *data) {
	lost := d.home
	y.tell("the operator is away, and %s fails for long", lost)
	lost.crash()
	y.idle(toldWithin + news)

	if now := y.homeOf(d.volume); now != nil && now != lost {
		y.checkFailoverTold(d.volume)
	}
	lost.boot()
}

// relapse has m reboot slowly, and then lose its line or its power for long.
func (y *year) relapse(m *machine, line bool) {
	m.crash()
	y.idle(3 * time.Minute)
	y.bootLate(m)
	y.idle(2 * time.Minute)
	if line {
		m.isolate()
	} else {
		m.crash()
	}
	y.idle(toldWithin + news)
	m.boot()
}

// bootLate boots a machine that has crashed, whose network comes up a minute after its agent.
func (y *year) bootLate(m *machine) {
	y.tell("%s boots without its network", m)
	y.census.late = m
	m.isolated = true
	m.Start()
	y.idle(time.Minute)
	y.tell("%s has its network", m)
	m.boot()
	y.census.late = nil
}

// idle lets time pass, and checks messages and tasks, but no data.
func (y *year) idle(d time.Duration) {
	for range d / time.Second {
		y.pass(time.Second)
		y.noteLeft()
		y.observe()
	}
}

// observe does the checks of what the world outside sees. It is called each second.
func (y *year) observe() {
	y.receiver.noteUplinks(y.machines)
	y.checkDoubles()
	if time.Since(y.client.tried) < tryEvery {
		return
	}
	if m := y.asked(); m != nil {
		if jobs, err := m.Agent.Jobs(y.t.Context()); err == nil {
			y.pass(0)
			y.census.noteSchedules(jobs)
			y.checkMessages(jobs)
		}
	}
}

func TestReceiverIsToldWhatHappened(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]func(*year){
		"a relapse": func(y *year) {
			y.play("orch run --name a --constraint node.hostname==m3 a:1")
			y.relapse(y.named("m3"), false)
		},
		"the end of an alert": func(y *year) {
			y.play("crash m3\nwait 3m\nboot m3")
			y.checkAllClear()
		},
		"no short alert": func(y *year) {
			y.play(`
				crash m3
				boot m3
				wait 90s
				orch node label m1 zone=a
				orch run --name each --type global --constraint node.labels.zone==a each:1
				wait 2m
				orch node label m1 zone-
				wait 40s
				orch node label m2 zone=a
				wait 2m`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 3}, script)
		})
	}
}

// The cluster has two machines, because one of three would be a minority, and repeat no work for that reason.
func TestBootedNodeRepeatsNoWork(t *testing.T) {
	t.Parallel()
	for name, job := range map[string]string{
		"scheduled run": `orch run --name cron --schedule "*/2 * * * *" cron:1 sleep 5`,
		"service":       "orch node cordon m2\norch run --name a a:1",
	} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 2}, func(y *year) {
				y.play(job + "\norch node resume m2\ncrash m2\nwait 150s")
				y.bootLate(y.named("m2"))
			})
		})
	}
}
