package datatest

// This file has the steps that give the machines of a year a past, permissions and engine faults.

import (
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
	case "container":
		y.runOutside(m, words[0], words[1], words[2], first(words[3:]))
	case "remove":
		m.Volumes.RemoveForeign(object)
	case "allow":
		y.allow(m, words)
	case "slow":
		m.SetEngineFaults(peertest.EngineFaults{Jitter: y.duration(object)})
	case "fail":
		m.FailNextCall(object)
	default:
		y.t.Fatalf("there is no step %q", verb)
	}
}

// writeOutside has a program outside orch append to the log of a volume on m. A missing volume is
// created without orch's label.
func (y *year) writeOutside(m *machine, volume string) {
	y.must(m.Volumes.WriteVolume(volume, nil))

	y.mu.Lock()
	defer y.mu.Unlock()
	_, log := y.writeTo(&container{on: m}, m.Volumes.DirOf(volume))
	y.tell("%s on %s has %s", volume, m, lastWrite(log))
}

// runOutside starts a container outside orch. With a project, it has the labels of Docker Compose.
func (y *year) runOutside(m *machine, name, image, volume, project string) {
	volume, readOnly := strings.CutSuffix(volume, ":ro")
	mount := api.NamedVolume(volume, "/data")
	mount.ReadOnly = readOnly

	c := peertest.ForeignContainer{Name: name, Image: image, Mounts: []api.Volume{mount}}
	if project != "" {
		c.Labels = map[string]string{peertest.ComposeProjectLabel: project, peertest.ComposeServiceLabel: name}
	}
	y.must(m.Volumes.RunForeign(c))
}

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
