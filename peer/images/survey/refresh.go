package survey

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/peer/core/platforms"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	backgroundWait = 30 * time.Second // for a registry
	maxSurveys     = 10               // in one call of Refresh

	repeatEvery = time.Hour
	retryEvery  = 30 * time.Second // while a task waits for the image, or a response is missing
	keepUnused  = 24 * time.Hour   // spares the registry when one-off jobs use an image again
)

// A schedule remembers what Refresh has done.
type schedule struct {
	nodes    map[peer.ID]string // the other nodes at the last call, with their architectures
	surveys  map[record.PlatformsKey]*lastSurvey
	unneeded map[record.PlatformsKey]time.Time // since when no job has used each recorded image
}

type lastSurvey struct {
	at    time.Time
	pause time.Duration // until the next survey, unless a task is waiting
}

// Refresh implements [state.Surveyor].
func (sv *Surveyor) Refresh(ctx context.Context, w *world.World) {
	if sv.engine == nil || !w.IsCaughtUp() {
		return
	}
	if !platforms.IsMixed(w.Index) {
		sv.removeUnused(ctx, w, nil, 0)
		sv.schedule = schedule{}
		return
	}

	uses := platforms.InUse(w, sv.engine.Name())
	sv.removeUnused(ctx, w, uses, keepUnused)

	var surveying sync.WaitGroup
	for _, key := range sv.schedule.due(uses, sv.state.PeersWithDriver(w, sv.engine.Name()), w.Now) {
		last := sv.schedule.surveys[key]
		surveying.Go(func() {
			result, final := sv.survey(ctx, uses[key].Spec, backgroundWait)
			sv.store(ctx, result)

			last.at = w.Now
			last.pause = min(max(2*last.pause, retryEvery), repeatEvery)
			if final {
				last.pause = repeatEvery
			}
		})
	}
	surveying.Wait()
}

// due returns the images to survey now, the least recently surveyed first.
func (s *schedule) due(uses map[record.PlatformsKey]platforms.Use, nodes map[peer.ID]string, now time.Time) (due []record.PlatformsKey) {
	// A node that joins or returns may have images and emulators of its own.
	hasNewNode := false
	for id, arch := range nodes {
		hasNewNode = hasNewNode || s.nodes[id] != arch
	}
	s.nodes = nodes

	if s.surveys == nil {
		s.surveys = map[record.PlatformsKey]*lastSurvey{}
	}
	maps.DeleteFunc(s.surveys, func(key record.PlatformsKey, _ *lastSurvey) bool { return uses[key].Spec == nil })

	for key, use := range uses {
		if s.surveys[key] == nil {
			s.surveys[key] = &lastSurvey{}
		}
		last := s.surveys[key]
		if hasNewNode {
			last.pause = 0
		}

		age := now.Sub(last.at)
		if age >= last.pause || use.Waiting && age >= retryEvery {
			due = append(due, key)
		}
	}

	slices.SortFunc(due, func(a, b record.PlatformsKey) int { return s.surveys[a].at.Compare(s.surveys[b].at) })
	return due[:min(len(due), maxSurveys)]
}

// removeUnused removes the records of images that have not been among the uses for the duration keep.
func (sv *Surveyor) removeUnused(ctx context.Context, w *world.World, uses map[record.PlatformsKey]platforms.Use, keep time.Duration) {
	earlier := sv.schedule.unneeded
	sv.schedule.unneeded = map[record.PlatformsKey]time.Time{}
	for key, known := range w.Index.Platforms {
		if known.Removed || uses[key].Spec != nil {
			continue
		}

		since, noted := earlier[key]
		if !noted {
			since = w.Now
		}
		sv.schedule.unneeded[key] = since
		if w.Now.Sub(since) < keep {
			continue
		}

		sv.write(ctx, key, func(writer record.Writer, old *record.Platforms) *record.Platforms {
			if old != known {
				return nil // another node has just surveyed the image
			}
			return &record.Platforms{Key: key, Stamp: writer.RemovalStamp(old.Stamp), Removed: true}
		})
	}
}
