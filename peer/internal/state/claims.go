package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/atomicfile"
)

// Labels say which node a container belongs to. But docker commit gives an image the labels of a
// container, and docker run gives a container the labels of its image. So a container that looks
// like a task of this node may be a copy that somebody runs for other reasons. A container counts
// as the node's if its labels are signed, if a record of the node names its id, or if its id was
// noted.
//
// Agents of the first release did not sign labels. Their containers are noted when they are first
// listed, and again if such an agent has run here since. A container that only counts because a
// record names it is noted too, since it has to be stopped once the record names another.

// claims is what a node knows of containers beyond their labels, by driver.
type claims struct {
	noted  map[string][]string        // ids, nil if never listed; replaced, never changed
	others map[string]map[string]bool // ids of the last list that do not count
}

// openClaims reads what was noted. A directory of the first release has nothing.
func (p *State) openClaims() {
	p.claims = claims{noted: map[string][]string{}, others: map[string]map[string]bool{}}
	b, err := os.ReadFile(p.Config.Dir.File(identity.Containers))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	noted := map[string][]string{}
	if err == nil {
		err = json.Unmarshal(b, &noted)
	}
	if err != nil || noted == nil {
		p.Log.WithError(err).Warn("the list of this node's containers cannot be read; all containers with its labels count as its own")
		return
	}
	p.claims.noted = noted
}

func (p *State) writeClaims(noted map[string][]string) error {
	b, err := json.Marshal(noted)
	if err == nil {
		err = atomicfile.Save(p.Config.Dir.File(identity.Containers), b)
	}
	if err != nil {
		return fmt.Errorf("note which containers are this node's: %w", err)
	}
	return nil
}

// SplitClaimed splits containers with a node's labels into those that are its own and others. Noted lists
// the ids noted for the driver, and is nil if the driver was never listed; note lists the ids to
// add. Named reports whether a record of the node names a container.
func SplitClaimed(list []runtime.Container, noted []string, named func(runtime.Container) bool) (own, others []runtime.Container, note []string) {
	counts := func(c runtime.Container) bool { return c.Proof == runtime.Proven || slices.Contains(noted, c.ID) }
	own = slices.Grow(own, len(list))
	first := noted == nil
	again := slices.ContainsFunc(list, func(c runtime.Container) bool { return c.Proof == runtime.Unsigned && !counts(c) && named(c) })
	for _, c := range list {
		switch {
		case counts(c):
		case first, again && c.Proof == runtime.Unsigned, named(c):
			note = append(note, c.ID)
		default:
			others = append(others, c)
			continue
		}
		own = append(own, c)
	}
	return own, others, note
}

// named reports whether a record of this node names the container. Lock held.
func (p *State) named(c runtime.Container) bool {
	a := p.Core.Slot(action.Container{Container: c}.Key())
	return a != nil && a.Owner() == p.ID && a.ContainerID == c.ID
}

// Claim returns those of a driver's containers that are this node's own, and notes the ids that
// need it. It is called for one list at a time.
func (p *State) Claim(driver string, list []runtime.Container) []runtime.Container {
	p.Lock()
	before := p.claims.noted[driver]
	own, others, note := SplitClaimed(list, before, p.named)
	changed := before == nil || len(note) > 0
	if changed {
		p.claims.noted = maps.Clone(p.claims.noted)
		p.claims.noted[driver] = append(append([]string{}, before...), note...) // never nil
	}
	noted, seen, now := p.claims.noted, p.claims.others[driver], map[string]bool{}
	for _, c := range others {
		now[c.ID] = true
	}
	p.claims.others[driver] = now
	p.Unlock()
	if changed {
		if err := p.writeClaims(noted); err != nil {
			p.Log.WithError(err).Warn("after a restart this node may count other containers as its own")
		}
	}
	for _, c := range others {
		if !seen[c.ID] {
			p.Log.WithField("container", c.ID).WithField("task", c.Labels.Task().String()).Warn("a container has the labels of a task, but this node did not start it; it is left alone")
		}
	}
	return own
}

// Own returns those of a driver's containers that are this node's own, without a note. Lock held.
func (p *State) Own(driver string, list []runtime.Container) []runtime.Container {
	own, _, _ := SplitClaimed(list, p.claims.noted[driver], p.named)
	return own
}
