package year

// This file has the steps that give the machines of a year a past, permissions and engine faults.

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// alter does a step that changes the engine or the configuration of a machine.
func (y *year) alter(m *machine, verb, object string) {
	words := strings.Fields(object)
	switch verb {
	case "write":
		y.writeOutside(m, object)
	case "stray":
		if y.isSpareName(m, object) {
			y.writeOutside(m, object)
		}
	case "container":
		y.runOutside(m, words[0], words[1], words[2], first(words[3:]))
	case "remove":
		m.Volumes.RemoveForeign(object)
		y.outside.running = where(y.outside.running, func(o *outsideContainer) bool { return o.on != m || o.name != object })
	case "allow":
		y.allow(m, words)
	case "slow":
		m.SetEngineFaults(peertest.EngineFaults{Jitter: y.duration(object)})
		m.slow = append(m.slow, span{time.Now(), never})
	case "fail":
		m.FailNextCall(object)
		m.failing = append(m.failing, span{time.Now(), never})
	case "repair":
		m.repairEngine()
	default:
		y.t.Fatalf("there is no step %q", verb)
	}
}

// repairEngine ends the faults of the engine of m.
func (m *machine) repairEngine() {
	m.RepairEngine()
	endSpans(m.slow)
	endSpans(m.failing)
}

// endSpans ends the spans that still last.
func endSpans(spans []span) {
	for i, s := range spans {
		if s.to.Equal(never) {
			spans[i].to = time.Now()
		}
	}
}

// lastedUntil reports whether one of the spans has lasted until shortly before a time, or longer.
func lastedUntil(spans []span, at time.Time) bool {
	return slices.ContainsFunc(spans, func(s span) bool { return s.to.Add(news).After(at) })
}

// failedSince reports whether the engine of m may have failed a call since then.
func (m *machine) failedSince(at time.Time) bool { return lastedUntil(m.failing, at) }

// wellSince is calmSince for checks that also need engines without faults.
func (y *year) wellSince(at time.Time) bool {
	faulty := func(m *machine) bool { return !m.gone && (m.failedSince(at) || lastedUntil(m.slow, at)) }
	return y.calmSince(at) && !slices.ContainsFunc(y.machines, faulty)
}

// isSpareName reports whether m has at most a leftover of a volume, and is not about to get more.
func (y *year) isSpareName(m *machine, volume string) bool {
	v, d := y.viewOf(y.asked()), y.dataNamed(volume)
	inUse := slices.ContainsFunc(v.entries(volume), func(e api.VolumeCopy) bool { return e.NodeName == m.Name && (e.Used || e.Copy) })
	becomesCopy := d.wanted > 0 && slices.Contains(d.homes, m)
	settled := d.judged() && !d.moving && !d.harmed && len(y.calls) == 0 && y.calmSince(time.Now())
	return settled && d.home != m && !inUse && !becomesCopy
}

// ensureVolume creates a volume without orch's label, unless m has one of that name.
func (y *year) ensureVolume(m *machine, volume string) {
	if m.Volumes.DirOf(volume) == "" {
		y.outside.unlabelled[volume] = true
	}
	y.must(m.Volumes.WriteVolume(volume, nil))
}

// writeOutside has a program outside orch append to the log of a volume on m.
func (y *year) writeOutside(m *machine, volume string) {
	y.ensureVolume(m, volume)

	y.mu.Lock()
	defer y.mu.Unlock()
	_, log := y.writeTo(&container{on: m}, m.Volumes.DirOf(volume))
	y.outside.writes = append(y.outside.writes, &outsideWrite{on: m, volume: volume, log: log, early: !y.sources[volume]})
	y.tell("%s on %s has %s", volume, m, lastWrite(log))
}

// runOutside starts a container outside orch. With a project, it has the labels of Docker Compose.
func (y *year) runOutside(m *machine, name, image, volume, project string) {
	volume, readOnly := strings.CutSuffix(volume, ":ro")
	y.ensureVolume(m, volume)
	mount := api.NamedVolume(volume, "/data")
	mount.ReadOnly = readOnly

	c := peertest.ForeignContainer{Name: name, Image: image, Mounts: []api.Volume{mount}}
	if project != "" {
		c.Labels = map[string]string{peertest.ComposeProjectLabel: project, peertest.ComposeServiceLabel: name}
	}
	y.must(m.Volumes.RunForeign(c))
	if readOnly {
		return
	}

	active := map[string]bool{}
	for _, j := range y.viewOf(y.asked()).jobs {
		stopped := j.Status.State == api.JobStopped && len(m.running(j.Name)) == 0
		active[j.Name] = !stopped || !y.calmSince(time.Now())
	}
	y.outside.running = append(y.outside.running, &outsideContainer{m, name, image, volume, active})
}

// join adds the next machine, with outside data in a volume unless that is "". It returns as soon
// as the new agent takes requests.
func (y *year) join(name, volume string) {
	if y.named(name) != nil || !y.machines[0].reachable() || !y.calmSince(time.Now()) {
		return
	}

	y.pass(0)
	m := y.add()
	y.equip(m)
	if volume != "" {
		y.writeOutside(m, volume)
	}

	m.Start()
	y.catch(name+" is ready", 50*time.Millisecond, func() bool { return m.Agent.Ready(y.t.Context()) == nil })
}

func (m *machine) allows(what string) bool { return slices.Contains(m.Allow, what) }

// allow sets the --allow of m, and restarts its agent if one runs.
func (y *year) allow(m *machine, allowed []string) {
	m.Allow = allowed
	if m.Agent == nil {
		return
	}

	m.cuts = append(m.cuts, span{time.Now(), time.Now()})
	y.nodes.Restart(m.Node)
	y.until(time.Minute, y.allReady)
}
