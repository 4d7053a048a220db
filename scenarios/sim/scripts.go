package sim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// script is a kind of plan. It causes a few faults in an order that a random mix seldom has. The
// seed still decides on the details.
type script struct {
	name  string
	write func(p *Plan, rng *rand.Rand, at time.Duration)
}

var scripts = []script{
	{"absence", absence}, {"sudden", sudden}, {"mute", mute}, {"blackout", blackout},
	{"doomed", doomed}, {"hole", hole}, {"orphan", orphan}, {"ambush", ambush},
	{"emptying", emptying}, {"blind", blind}, {"flap", flap}, {"single", single},
	{"hasty", hasty}, {"reborn", reborn}, {"crowd", crowd}, {"estranged", estranged},
	{"relapse", relapse}, {"nap", nap}, {"shock", shock}, {"heir", heir},
	{"interlude", interlude}, {"rewind", rewind}, {"reunion", reunion}, {"beside", beside},
	{"rivals", rivals}, {"wall", wall}, {"crush", crush}, {"drawl", drawl}, {"detour", detour},
	{"recast", recast}, {"duel", duel}, {"solitary", solitary}, {"schism", schism},
	{"scramble", scramble}, {"bereft", bereft}, {"reboot", reboot},
}

// later holds scripts that only one seed in 16 follows. So adding one here changes the plans of few
// seeds.
var later = []script{{"custody", custody}, {"famine", famine}, {"toil", toil}, {"strain", strain}}

// rarest holds scripts that only one seed in 64 follows, for the same reason.
var rarest = []script{{"outlived", outlived}, {"vault", vault}, {"relic", relic}, {"twins", twins}, {"borders", borders}, {"lemon", lemon}, {"verdict", verdict}, {"ailing", ailing}, {"visitors", visitors}}

// newest is like rarest, and has its own seeds.
var newest = []script{{"everywhere", everywhere}, {"stubborn", stubborn}, {"medley", medley}, {"pantry", pantry}, {"rota", rota}, {"jar", jar}, {"errand", errand}, {"ruin", ruin}, {"hoard", hoard}, {"misfire", misfire}, {"hindsight", hindsight}, {"remnant", remnant}, {"fileserver", fileserver}, {"retreat", retreat}, {"estate", estate}, {"latedisk", latedisk}, {"recant", recant}, {"tether", tether}, {"timetable", timetable}, {"porter", porter}, {"courier", courier}, {"shelved", shelved}, {"succession", succession}, {"misjudged", misjudged}, {"laggard", laggard}, {"recruits", recruits}}

// fewest holds scripts that only one seed in 512 follows.
var fewest = []script{{"abrupt", abrupt}, {"deserter", deserter}, {"overeager", overeager}}

// disasters is like fewest, and has its own seeds.
var disasters = []script{{"amnesia", amnesia}}

// Scripts returns the names of all scripts.
func Scripts() (names []string) {
	for _, s := range slices.Concat(scripts, later, rarest, newest, fewest, disasters) {
		names = append(names, s.name)
	}
	return append(names, lasting)
}

// add appends a step at a host.
func (p *Plan) add(at time.Duration, host int, do string, d time.Duration) {
	p.Steps = append(p.Steps, Step{At: at, Do: do, Host: host, Peer: -1, For: d})
}

// addOf appends a step at the host that has the given part in a job when the step is due, such as
// "owner" or "coordinator".
func (p *Plan) addOf(at time.Duration, of, job, do string, d time.Duration) {
	p.Steps = append(p.Steps, Step{At: at, Do: do, Of: of, Job: job, Peer: -1, N: 1, For: d})
}

// addWrite appends a write to a job.
func (p *Plan) addWrite(at time.Duration, host int, do, job string, n int) {
	p.Steps = append(p.Steps, Step{At: at, Do: do, Host: host, Peer: -1, Job: job, N: n})
}

// absence stops a node, removes a job, and starts the node again when the others have forgotten the
// removal. It may also remove the node from the cluster. The node must not bring the job back.
func absence(p *Plan, rng *rand.Rand, at time.Duration) {
	p.retention = 10 * time.Second
	away := rng.IntN(p.Nodes)
	job := p.write(rng, at, "submit")
	remove := job
	remove.Do, remove.Host, remove.At = "remove", p.other(rng, away), at+7*time.Second
	p.Steps = []Step{job, p.write(rng, at+time.Second, "submit"), remove}
	p.add(at+4*time.Second, away, []string{"kill", "crash"}[rng.IntN(2)], 0)
	if rng.IntN(2) == 0 {
		p.Steps = append(p.Steps, Step{At: at + 18*time.Second, Do: "forget", Host: remove.Host, Peer: away})
	}
}

// reborn removes a stopped node and a job from the cluster. When the removals are forgotten, the
// node starts again, cut off at first, and scales the job while it meets the others. The job must
// stay removed.
func reborn(p *Plan, rng *rand.Rand, at time.Duration) {
	p.retention, p.noise = 10*time.Second, noise{late: 0.5, delay: 2 * time.Second}
	away := rng.IntN(p.Nodes)
	by := p.other(rng, away)
	p.addWrite(at, by, "submit", "web", 1)
	p.add(at+4*time.Second, away, "crash", 0)
	p.addWrite(at+6*time.Second, by, "remove", "web", 0)
	p.Steps = append(p.Steps, Step{At: at + 20*time.Second, Do: "forget", Host: by, Peer: away})
	p.add(at+24*time.Second, away, "isolate", 14*time.Second)
	p.add(at+25*time.Second, away, "boot", 0)
	for i := range 20 {
		p.addWrite(at+37*time.Second+time.Duration(i)*200*time.Millisecond, away, "scale", "web", 1+i)
	}
}

// sudden destroys the disk of a node right after a write to it. The node may be cut off before, so
// that it cannot pass the write on, or other disks with the write are destroyed too. No
// acknowledged write may be lost.
func sudden(p *Plan, rng *rand.Rand, at time.Duration) {
	for range 4 {
		st := p.write(rng, at, "submit")
		lost := at + time.Duration(rng.Int64N(int64(60*time.Millisecond)))
		switch rng.IntN(4) {
		case 0:
			p.add(at-10*time.Millisecond, st.Host, "isolate", 2*time.Second)
			lost += 500 * time.Millisecond
		case 1:
			p.add(at-10*time.Millisecond, st.Host, "wipeholders", 0)
		case 2: // for so long that it takes the others for dead
			p.add(at-detection-time.Second, st.Host, "isolate", detection+3*time.Second)
			lost += 500 * time.Millisecond
		}
		p.Steps = append(p.Steps, st)
		p.add(lost, st.Host, "wipe", 0)
		p.add(at+2*time.Second, st.Host, "boot", 0)
		at += 8 * time.Second
	}
}

// mute lets only gossip through to and from the coordinator of a job, and then submits the job.
// Other nodes must take over.
func mute(p *Plan, _ *rand.Rand, at time.Duration) {
	p.noise, p.promises = noise{}, promises{sturdy: true, prompt: 30 * time.Second}
	p.addWrite(at, 0, "submit", "web", 2)
	p.addOf(at+4*time.Second, "coordinator", "api", "mute", time.Minute)
	p.addOf(at+7*time.Second, "other", "api", "submit", 0)
}

// blackout cuts the power of all hosts, which start again within 15 seconds. Their clocks may be
// off by hours, or they were away for longer than removals are kept. No task may move.
func blackout(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise.lost, p.sturdy = 0, true
	if rng.IntN(2) == 0 {
		p.retention = time.Second
	}
	for i := range p.Nodes {
		p.add(at+11*time.Second, i, "skew", 0) // an agent reads the clock's error when it starts
	}
	for i, name := range drawnNames[:3] {
		p.addWrite(at+time.Duration(i)*time.Second, rng.IntN(p.Nodes), "submit", name, 1+rng.IntN(3))
	}
	p.add(at+11*time.Second, 0, "stay", 0)
	p.add(at+12*time.Second, 0, "poweroff", 0)
}

// doomed makes every start of a task fail for a while. The nodes must wait longer after each
// failure, and start the tasks in the end.
func doomed(p *Plan, rng *rand.Rand, at time.Duration) {
	for i := range p.Nodes {
		p.add(at, i, "fail", 45*time.Second)
	}
	p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", "web", 1)
	p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", "batch", 1)
}

// hole makes every start fail on one node. That node always has the most free room, so it could win
// all auctions. The tasks must soon run elsewhere.
func hole(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises = noise{}, promises{sturdy: true, prompt: 20 * time.Second}
	bad := rng.IntN(p.Nodes)
	p.add(at, bad, "fail", time.Minute)
	for i, name := range drawnNames[:2] {
		p.addWrite(at+time.Duration(i+1)*time.Second, p.other(rng, bad), "submit", name, 2)
	}
}

// orphan cuts off a node, so that it starts all tasks itself, and then puts back an earlier copy of
// its disk. The node must learn from the labels of its containers what it runs.
func orphan(p *Plan, rng *rand.Rand, at time.Duration) {
	alone := rng.IntN(p.Nodes)
	p.addWrite(at, p.other(rng, alone), "submit", "web", 2)
	p.addWrite(at, p.other(rng, alone), "submit", "api", 2)
	p.add(at+5*time.Second, alone, "copy", 0)
	p.add(at+6*time.Second, alone, "isolate", 30*time.Second)
	p.add(at+20*time.Second, alone, "restore", 0)
	p.add(at+21*time.Second, alone, "boot", 0)
}

// ambush kills agents right after they have accepted an award. They must still know of the award
// when they start again.
func ambush(p *Plan, rng *rand.Rand, at time.Duration) {
	for range 3 {
		p.add(at-50*time.Millisecond, 0, "killacceptor", 0)
		p.Steps = append(p.Steps, p.write(rng, at, "submit"))
		at += 4 * time.Second
	}
}

// emptying drains a node with a task that must not run twice. Later it changes another such job, or
// drains a node where tasks of that job may be complete. No task may run twice, or again once it is
// complete.
func emptying(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises = noise{}, promises{sturdy: true, once: true, prompt: 25 * time.Second}
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "batchlong", 1+rng.IntN(2))
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 1)
	p.addOf(at+5*time.Second, "owner", "batchlong", "drain", 0)
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "batch", 2)
	if rng.IntN(2) == 0 {
		p.addWrite(at+36*time.Second, rng.IntN(p.Nodes), "put", "batch", 2)
	} else {
		p.add(at+36*time.Second, rng.IntN(p.Nodes), "drain", 0)
	}
}

// detour cuts one link of a job's coordinator, and then drains a node with a task that must not run
// twice. If the coordinator cannot reach that node, another one must pass on its request to let the
// task go.
func detour(p *Plan, rng *rand.Rand, at time.Duration) {
	p.Nodes = 3
	p.noise, p.promises = noise{}, promises{sturdy: true, once: true, prompt: 25 * time.Second}
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "batchlong", 1)
	p.addOf(at+3*time.Second, "coordinator", "batchlong", "cut", time.Minute)
	p.Steps[len(p.Steps)-1].Peer = rng.IntN(p.Nodes)
	p.addOf(at+5*time.Second, "owner", "batchlong", "drain", 0)
}

// blind delays the records that reach all nodes but a job's coordinator, and then drains the node
// of a task that must not run twice. An award must bring the records that its receiver needs.
func blind(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises = noise{}, promises{sturdy: true, once: true}
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "batchlong", 1)
	p.addOf(at+30*time.Millisecond, "others", "batchlong", "lag", 12*time.Second)
	p.addOf(at+2*time.Second, "owner", "batchlong", "drain", 0)
}

// flap drains and resumes all nodes again and again while jobs are submitted and removed. Messages
// come late or twice, and records come late. If an award is sent again, only the later one may
// count.
func flap(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise = noise{twice: 0.5, late: 0.5, delay: time.Second}
	for i := range p.Nodes {
		p.add(at, i, "lag", 10*time.Second)
		for t, n := at, 0; t < at+10*time.Second; n++ {
			p.add(t, i, []string{"drain", "resume"}[n%2], 0)
			t += time.Duration(rng.ExpFloat64() * float64(300*time.Millisecond))
		}
	}
	for i := range 5 {
		name := drawnNames[i%2]
		p.addWrite(at+time.Duration(i)*2*time.Second, rng.IntN(p.Nodes), "submit", name, 3)
		p.addWrite(at+time.Duration(i)*2*time.Second+1900*time.Millisecond, rng.IntN(p.Nodes), "remove", name, 0)
	}
}

// single drains all nodes but one. Once that one has accepted an award, it can send nothing, and
// the others are resumed. The next award must have a higher epoch than the one without an answer.
func single(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise = noise{}
	only := rng.IntN(p.Nodes)
	for i := range p.Nodes {
		if i != only {
			p.add(at, i, "drain", 0)
			p.add(at+4*time.Second+time.Duration(rng.Int64N(int64(2*time.Second))), i, "resume", 0)
		}
	}
	p.add(at+1900*time.Millisecond, 0, "cutacceptor", 12*time.Second)
	p.addWrite(at+2*time.Second, p.other(rng, only), "submit", drawnNames[rng.IntN(len(drawnNames))], 1)
}

// hasty submits jobs, and stops, removes or scales them to 0 while their slots are awarded. No node
// may accept a slot that it knows to be unwanted.
func hasty(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise = noise{late: 0.3, delay: 300 * time.Millisecond}
	for _, name := range drawnNames {
		do := []string{"stop", "remove", "scale"}[rng.IntN(3)]
		p.addWrite(at, rng.IntN(p.Nodes), "submit", name, 2)
		p.addWrite(at+20*time.Millisecond+time.Duration(rng.Int64N(int64(60*time.Millisecond))), rng.IntN(p.Nodes), do, name, 0)
		at += 3 * time.Second
	}
}

// crowd submits a job with more tasks than the cluster has room for, and then another job. The
// nodes must try again less and less often.
func crowd(p *Plan, rng *rand.Rand, at time.Duration) {
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes+2)
	p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "api", 1)
}

// crush fills the cluster with one job. Then it changes the job, so that old copies have to stop
// before new ones start, or it submits another job, which must start soon after the first one
// shrinks.
func crush(p *Plan, rng *rand.Rand, at time.Duration) {
	p.Nodes = 3
	p.noise, p.promises = noise{}, promises{sturdy: true, prompt: 8 * time.Second}
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes)
	if rng.IntN(2) == 0 {
		p.addWrite(at+8*time.Second, rng.IntN(p.Nodes), "put", "web", 5*p.Nodes)
		return
	}
	p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "api", 1)
	p.addWrite(at+30*time.Second, rng.IntN(p.Nodes), "scale", "web", p.Nodes)
}

// duel makes all other nodes take a job's coordinator for dead, and submits the job. Then the
// coordinator and another node both award its slots, while records come late. No slot may run
// twice.
func duel(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises = noise{}, promises{sturdy: true, alone: true}
	p.addOf(at-time.Millisecond, "coordinator", "freeze", "doubt", 3*time.Second)
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "freeze", 1+rng.IntN(3))
	heard := at + time.Duration(rng.Int64N(int64(60*time.Millisecond)))
	for i := range p.Nodes {
		p.add(heard, i, "lag", 4*time.Second)
	}
}

// recast fills the cluster with a job, and removes the job and submits it again while its tasks
// still start, slowly. A start that can no longer be stopped must count as used room.
func recast(p *Plan, rng *rand.Rand, at time.Duration) {
	p.Nodes = 3
	p.noise = noise{}
	for i := range p.Nodes {
		p.add(at, i, "slow", 3*time.Second)
	}
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes)
	p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "remove", "web", 0)
	p.addWrite(at+3*time.Second, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes)
}

// estranged cuts off a node. Meanwhile a slot of a job with "freeze" moves from a draining node to
// another one, whose agent then dies. When the first node is back, it must not award the slot
// because of its old records.
func estranged(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise = noise{}
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "freeze", 1+rng.IntN(3))
	p.add(at+5*time.Second, rng.IntN(p.Nodes), "isolate", 20*time.Second+time.Duration(rng.Int64N(int64(10*time.Second))))
	p.addOf(at+8*time.Second, "owner", "freeze", "drain", 0)
	p.addOf(at+15*time.Second, "owner", "freeze", "kill", 0)
}

// relapse runs a job on two nodes, separates them, and crashes the second one's host. When that is
// back, its old records say that it runs tasks which it has lost. The first node must not stop its
// own copies because of them.
func relapse(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises = noise{}, promises{sturdy: true, seamless: true}
	for i := 2; i < p.Nodes; i++ {
		p.add(at, i, "drain", 0)
	}
	p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", "web", 2+rng.IntN(2))
	p.add(at+5*time.Second, 0, "isolate", 20*time.Second)
	p.add(at+15*time.Second, 1, "crash", 0)
	p.add(at+23*time.Second+time.Duration(rng.Int64N(int64(4*time.Second))), 1, "boot", 0)
}

// nap pauses the agent of a job's coordinator while the job is submitted, until other nodes have
// placed the tasks. When the agent goes on, no task may move.
func nap(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.sturdy = noise{}, true
	wakes := at + detection + time.Duration(rng.Int64N(int64(3*time.Second)))
	p.addOf(at, "coordinator", "web", "pause", wakes-at)
	for i := range p.Nodes {
		p.addWrite(at+time.Duration(i+1)*100*time.Millisecond, i, "submit", "web", 2)
	}
	p.add(wakes-time.Millisecond, 0, "stay", 0)
}

// custody runs tasks that write to their node's disk. Again and again it drains, stops or cuts off
// the node, and changes the job or submits it anew. The tasks must stay where their data is, and
// only one copy at a time may write.
func custody(p *Plan, rng *rand.Rand, at time.Duration) {
	p.disturb(rng, at, "data")
}

// disturb submits a job. Again and again it drains, stops or cuts off the node that runs it, and
// changes the job or submits it anew. It returns when the next step would be due.
func (p *Plan) disturb(rng *rand.Rand, at time.Duration, job string) time.Duration {
	p.noise, p.promises = noise{}, promises{sturdy: true, kept: true}
	p.addWrite(at, rng.IntN(p.Nodes), "submit", job, 1+rng.IntN(2))
	for at += 4 * time.Second; at < chaosEnds-10*time.Second; at += 9 * time.Second {
		p.addOf(at, "owner", job, []string{"drain", "resume", "crash", "kill", "isolate", "upgrade"}[rng.IntN(6)], 4*time.Second)
		if rng.IntN(3) == 0 {
			p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "remove", job, 0)
			p.addWrite(at+4*time.Second, rng.IntN(p.Nodes), "submit", job, 2)
		} else {
			p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "put", job, 2)
		}
	}
	return at
}

// famine fills the cluster with a job, and changes the job while no node can fetch images. No old
// copy may stop before the new image is there.
func famine(p *Plan, rng *rand.Rand, at time.Duration) {
	p.Nodes = 3
	p.noise, p.promises = noise{}, promises{sturdy: true, fed: true}
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes)
	for i := range p.Nodes {
		p.add(at+7*time.Second, i, "barren", 20*time.Second)
	}
	p.addWrite(at+8*time.Second, rng.IntN(p.Nodes), "put", "web", 5*p.Nodes)
}
