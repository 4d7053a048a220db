// Package survey looks in the background for faults of data and images that no record shows: replicas on this node that are old or
// damaged, volumes that are gone from its engine or were left there by an earlier cluster, and images that exist nowhere. Package alerts
// says what to look at and what a finding means. This package has the timers, which keep the looks cheap, and the latest findings.
package survey

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// round is the pause between two looks.
const round = 10 * time.Second

// Config configures a Survey.
type Config struct {
	View func() *world.World

	// SnapshotTime returns the time of this node's replica of a volume, or the zero time if it is not complete. It is nil if the node
	// can have no replicas.
	SnapshotTime func(ctx context.Context, volume string) (time.Time, error)
	// Damaged reports whether files of that replica are missing or known to differ. It looks at each file, but does not read them.
	// Its context limits only the wait for the engine.
	Damaged func(ctx context.Context, volume string) (bool, error)

	// Lost returns those of the volumes that this node's engine does not have. It is nil if the node has no volumes.
	Lost func(ctx context.Context, volumes []string) ([]string, error)
	// Find returns what an earlier cluster has left on this node's engine under a name. It is nil if the node has no volumes.
	Find func(ctx context.Context, volume string) (Found, error)

	// Driver is the name of the driver that has images, or "" if the node has none.
	Driver string
	// Missing reports whether no live node has an image and, with askRegistry, no registry gives it either.
	Missing func(ctx context.Context, image string, askRegistry bool) bool
}

// A Survey has the findings of one node. It is safe for concurrent use.
type Survey struct {
	cfg Config

	mu                               sync.Mutex // guards what follows
	replicas, volumes, found, images []alerts.Condition
	suspects                         map[string]bool // the volumes whose replicas the next look checks for damage
}

// New returns a Survey that finds nothing until Run is called.
func New(cfg Config) *Survey { return &Survey{cfg: cfg, suspects: map[string]bool{}} }

// Run looks again and again, until ctx ends. A slow registry does not delay the replicas, nor a slow disk the images.
func (s *Survey) Run(ctx context.Context) {
	var loops sync.WaitGroup
	if s.cfg.SnapshotTime != nil {
		known := map[string]*replica{}
		loops.Go(func() {
			s.repeat(ctx, &s.replicas, func(w *world.World) []alerts.Condition { return s.lookAtReplicas(ctx, w, known) })
		})
	}
	if s.cfg.Lost != nil {
		known := &primaries{}
		loops.Go(func() {
			s.repeat(ctx, &s.volumes, func(w *world.World) []alerts.Condition { return s.lookForVolumes(ctx, w, known) })
		})
	}
	if s.cfg.Find != nil {
		known := map[string]finding{}
		loops.Go(func() {
			s.repeat(ctx, &s.found, func(w *world.World) []alerts.Condition { return s.lookForFound(ctx, w, known) })
		})
	}
	if s.cfg.Driver != "" {
		known := map[string]*image{}
		loops.Go(func() {
			s.repeat(ctx, &s.images, func(w *world.World) []alerts.Condition { return s.searchImages(ctx, w, known) })
		})
	}
	loops.Wait()
}

// repeat calls look in each round in which the node knows the cluster, and stores its result in found.
func (s *Survey) repeat(ctx context.Context, found *[]alerts.Condition, look func(*world.World) []alerts.Condition) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(round):
		}
		if w := s.cfg.View(); w.Ready() == nil {
			all := look(w)
			s.mu.Lock()
			*found = all
			s.mu.Unlock()
		}
	}
}

// Conditions returns the latest findings at once, in a fixed order. The caller owns the result.
func (s *Survey) Conditions() []alerts.Condition {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Concat(s.replicas, s.volumes, s.found, s.images)
}
