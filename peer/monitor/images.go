package monitor

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	searchEvery = 30 * time.Second // how often the nodes are asked for an image that one of them had; for a missing one, in each round
	maxSearches = 10               // the most images that are searched for in one round

	// Registries limit how often they may be asked, so their answers are believed for this long.
	givesFor   = 6 * time.Hour
	refusesFor = 5 * time.Minute
)

// An imageSearch looks in the background for images that jobs need and that exist nowhere.
type imageSearch struct {
	found  state.Poller
	jobs   alerts.Watchlist
	driver string // the name of the driver that has images, or "" if the node searches for none
	// missing reports whether no live node has an image and, with askRegistry, no registry gives it either.
	missing func(ctx context.Context, image string, askRegistry bool) bool

	surveyor state.Surveyor // shares the rounds of the search, so that an idle node does not wake up for it
}

// newImageSearch returns the search of a node. It finds nothing if transfers is nil.
func newImageSearch(s *state.State, transfers *images.Images) *imageSearch {
	d := s.DriverWith[runtime.ImageDriver]()
	if d == nil || transfers == nil {
		return &imageSearch{}
	}
	missing := func(ctx context.Context, image string, askRegistry bool) bool {
		pull := "never"
		if askRegistry {
			pull = "missing"
		}
		return transfers.Missing(ctx, image, pull, s.PeersWithDriver(s.View(), d.Name()))
	}
	return &imageSearch{driver: d.Name(), missing: missing, surveyor: s.Surveyor}
}

// run searches until ctx ends, if the node searches at all.
func (s *imageSearch) run(ctx context.Context, view func() *world.World) {
	if s.driver == "" {
		return
	}
	known := map[string]*image{}
	s.found.Run(ctx, view, func(w *world.World) []alerts.Condition { return s.searchDue(ctx, w, known) })
}

// An image is what an imageSearch remembers of one image that jobs need.
type image struct {
	missing  bool
	searchAt time.Time // when the nodes are asked next
	refused  bool      // the registry did not give it when it was last asked
	askAt    time.Time // the registry is not asked before this
}

// searchDue searches for those of the needed images that are due, the longest due first, and returns the conditions of all.
func (s *imageSearch) searchDue(ctx context.Context, w *world.World, known map[string]*image) (out []alerts.Condition) {
	mayPull := s.jobs.ImagesToCheck(w, s.driver)
	if isResponsible := mayPull != nil; isResponsible && s.surveyor != nil {
		s.surveyor.Refresh(ctx, w)
	}

	maps.DeleteFunc(known, func(name string, i *image) bool {
		_, needed := mayPull[name]
		i.missing = i.missing && needed
		return !needed && time.Now().After(i.askAt) // a scheduled job needs its image again after each run
	})
	var due []string
	for name := range mayPull {
		if known[name] == nil {
			known[name] = &image{}
		}
		if !time.Now().Before(known[name].searchAt) {
			due = append(due, name)
		}
	}
	slices.SortFunc(due, func(a, b string) int { return known[a].searchAt.Compare(known[b].searchAt) })
	for _, name := range due[:min(len(due), maxSearches)] {
		s.search(ctx, name, known[name], mayPull[name])
	}
	for name, i := range known {
		if i.missing {
			out = append(out, alerts.Condition{Fact: alerts.MissingImage{Image: name}})
		}
	}
	return out
}

// search asks the nodes for an image, and then its registry if none has it, it may be pulled, and the last answer is too old.
func (s *imageSearch) search(ctx context.Context, name string, i *image, mayPull bool) {
	lacking := s.missing(ctx, name, false)
	if lacking && mayPull && !time.Now().Before(i.askAt) {
		i.refused = s.missing(ctx, name, true)
		i.askAt = time.Now().Add(givesFor)
		if i.refused {
			i.askAt = time.Now().Add(refusesFor)
		}
	}
	i.missing = lacking && (!mayPull || i.refused)
	i.searchAt = time.Now()
	if !i.missing {
		i.searchAt = i.searchAt.Add(searchEvery)
	}
}
