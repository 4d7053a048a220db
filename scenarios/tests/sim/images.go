package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// In a run, the tag that all jobs use points to a new image at every instant. A task must run an image that the registry had when the
// job was written, not when the task started.

// digestAt returns the digest of what the registry has at that time of the run.
func digestAt(t time.Duration) string { return fmt.Sprintf("sha256:%064x", int64(t)) }

// next returns the version of a job that a change makes. It plays the registry if the core asks for a digest, and tells the oracle
// which digest it gave.
func (s *Sim) next(a *agent, ch change.Change) (*record.Job, error) {
	ch.CanQueryRegistry = true
	next, err := a.core.Editor().Next(ch, a.now())
	if !errors.As(err, new(*change.AskRegistry)) {
		if next != nil && next.Spec.Digest == "" { // not all nodes were known to understand digests
			s.pinned[ch.Name] = append(s.pinned[ch.Name], "")
		}
		return next, err
	}
	ch.CanQueryRegistry, ch.Digest = false, digestAt(s.now)
	s.pinned[ch.Name] = append(s.pinned[ch.Name], ch.Digest)
	return a.core.Editor().Next(ch, a.now())
}

// checkImage checks that a task starts with a digest that the registry gave when its job was written.
func (s *Sim) checkImage(job, image string) {
	_, digest, _ := strings.Cut(image, "@")
	if all := s.pinned[job]; len(all) > 0 && !slices.Contains(all, digest) {
		s.broken(fmt.Sprintf("moved: a task of %s runs the image %s, and not one that the registry had when the job was written",
			job, image))
	}
}
