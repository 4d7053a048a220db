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
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// Labels say which node a container belongs to. But docker commit gives an image the labels of a
// container, and docker run gives a container the labels of its image. So a container that looks
// like a task of this node may be a copy that somebody runs for other reasons. A container counts
// as the node's if its labels are signed, if a record of the node names its id, or if its id was
// noted.
//
// Agents of version 0.1.0 did not sign labels. Their containers are noted when they are first
// listed, and again if such an agent has run here since. A container that only counts because a
// record names it is noted too, since it has to be stopped once the record names another.

// claims says which containers count as this node's although their labels do not prove it, by driver.
type claims struct {
	noted  map[string][]string        // ids that count, as stored on disk; nil if the driver was never listed; replaced, never changed
	others map[string]map[string]bool // ids in the last list that do not count, so that each is logged once
}

// openClaims reads the ids of the containers that count as this node's. A data directory of version 0.1.0 has none.
func (s *State) openClaims() {
	s.claims = claims{noted: map[string][]string{}, others: map[string]map[string]bool{}}
	b, err := os.ReadFile(s.Config.Dir.File(identity.Containers))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	noted := map[string][]string{}
	if err == nil {
		err = json.Unmarshal(b, &noted)
	}
	if err != nil || noted == nil {
		s.Log.WithError(err).Warn("cannot read the saved list of containers; adopting all containers that have this node's labels")
		return
	}
	s.claims.noted = noted
}

func (s *State) writeClaims(noted map[string][]string) error {
	b, err := json.Marshal(noted)
	if err == nil {
		err = atomicfile.Save(s.Config.Dir.File(identity.Containers), b)
	}
	if err != nil {
		return fmt.Errorf("cannot store the list of this node's containers: %w", err)
	}
	return nil
}

// SplitClaimed splits containers with a node's labels into those that are its own and others. Noted lists the ids that the node has
// stored as its own for the driver, and is nil if the driver was never listed; note lists the ids to add to them. Named reports whether
// a record of the node names a container.
func SplitClaimed(
	list []runtime.Container, noted []string, named func(runtime.Container) bool,
) (own, others []runtime.Container, note []string) {
	counts := func(c *runtime.Container) bool { return c.Proof == runtime.Proven || slices.Contains(noted, c.ID) }
	allCount := true
	for i := range list {
		allCount = allCount && counts(&list[i])
	}
	if allCount {
		return list, nil, nil // the usual case needs no copy
	}

	first := noted == nil
	again := slices.ContainsFunc(list, func(c runtime.Container) bool { return c.Proof == runtime.Unsigned && !counts(&c) && named(c) })
	for _, c := range list {
		switch {
		case counts(&c):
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

// named reports whether the record of a slot that this node owns names the container. The caller holds the lock.
func (s *State) named(c runtime.Container) bool {
	a := s.core.Table.Slot(action.Container{Container: c}.Key())
	return a != nil && a.Owner() == s.ID && a.ContainerID == c.ID
}

// Claim returns those of a driver's containers that are this node's own, and stores on disk the ids of those whose labels do not prove
// it. It must be called for one list at a time.
func (s *State) Claim(driver string, list []runtime.Container) []runtime.Container {
	s.lock()
	before := s.claims.noted[driver]
	own, others, note := SplitClaimed(list, before, s.named)
	changed := before == nil || len(note) > 0
	if changed {
		s.claims.noted = maps.Clone(s.claims.noted)
		s.claims.noted[driver] = append(append([]string{}, before...), note...) // never nil
	}
	noted := s.claims.noted
	seen := s.claims.others[driver]
	now := map[string]bool{}
	for _, c := range others {
		now[c.ID] = true
	}
	s.claims.others[driver] = now
	s.unlock()
	if changed {
		if err := s.writeClaims(noted); err != nil {
			s.Log.WithError(err).Warn("after a restart, this node may adopt containers that it did not start")
		}
	}
	for _, c := range others {
		if !seen[c.ID] {
			s.Log.WithField("container", c.ID).WithField("task", c.Labels.Task().String()).
				Warn("ignoring a container that has the labels of a task but was not started by this node")
		}
	}
	return own
}

// OwnContainers returns those of a driver's containers that are this node's own. Unlike Claim it stores no ids.
func (s *State) OwnContainers(driver string, list []runtime.Container) []runtime.Container {
	s.lock()
	defer s.unlock()
	own, _, _ := SplitClaimed(list, s.claims.noted[driver], s.named)
	return own
}
