// Package survey asks the nodes and registries for the platforms of images, and stores what package
// platforms concludes. It does nothing in a cluster whose nodes have the same architecture.
//
// The node that writes a job surveys its image first, so that the first auction has the result. One node repeats the surveys in the
// background. That covers jobs that earlier releases have stored, registries that were down, and images that a user loads on a node.
package survey

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/platforms"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	requestWait = 5 * time.Second // for a registry, while a user waits

	// Registries limit how often they may be queried, so their responses are reused for this long.
	responseLifetime = time.Hour
	failureLifetime  = 5 * time.Minute
)

// Surveyor implements [state.Surveyor].
type Surveyor struct {
	state  *state.State
	images *images.Images
	engine runtime.PlatformDriver // nil if this node cannot survey images

	mu        sync.Mutex                  // guards published
	published map[string]registryResponse // by image

	schedule schedule // only Refresh uses it
}

// A registryResponse is the cached result of a query.
type registryResponse struct {
	published *runtime.Published // nil if the query failed
	waited    time.Duration      // the timeout of the query
	expires   time.Time
}

// New returns the surveyor of a node. It does nothing if transfers is nil.
func New(s *state.State, transfers *images.Images) *Surveyor {
	sv := &Surveyor{state: s, images: transfers, published: map[string]registryResponse{}}
	if transfers != nil {
		sv.engine = s.DriverWith[runtime.PlatformDriver]()
	}
	return sv
}

// IsNeeded implements [state.Surveyor].
func (sv *Surveyor) IsNeeded(old, next *record.Job) bool {
	keepsTasks := old != nil && old.ShouldRun() && old.Incarnation() == next.Incarnation() && old.Hash == next.Hash
	return !keepsTasks && next.ShouldRun() && sv.applies(&next.Spec)
}

// BeforeWrite implements [state.Surveyor].
func (sv *Surveyor) BeforeWrite(ctx context.Context, next *record.Job) {
	result, _ := sv.survey(ctx, &next.Spec, requestWait)
	sv.store(ctx, result)
}

// BeforeJoining surveys the images that have no record, if this node is about to become a member. It
// may be the first of its architecture, and would otherwise win the tasks that wait for capacity.
func (sv *Surveyor) BeforeJoining(ctx context.Context) {
	if sv.engine == nil || sv.state.View().Index.Members[sv.state.ID] != nil {
		return
	}
	w := sv.view()
	if !platforms.IsMixed(w.Index) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	var surveying errgroup.Group
	surveying.SetLimit(maxSurveys)
	for _, use := range platforms.InUse(w, sv.engine.Name()) {
		if w.PlatformsOf(use.Spec) != nil || ctx.Err() != nil {
			continue
		}
		surveying.Go(func() error {
			result, _ := sv.survey(ctx, use.Spec, requestWait/2)
			sv.store(ctx, result)
			return nil
		})
	}
	_ = surveying.Wait() // no call fails
}

// view returns a world that counts this node as a member, even before it has written its record.
func (sv *Surveyor) view() *world.World {
	w := sv.state.View()
	if w.Index.Members[sv.state.ID] != nil {
		return w
	}

	joined := *w.Index
	joined.Members = maps.Clone(joined.Members)
	joined.Members[sv.state.ID] = &record.Member{ID: sv.state.ID, Arch: sv.state.Config.Arch}
	w.Index = &joined
	return w
}

// ForDryRun implements [state.Surveyor].
func (sv *Surveyor) ForDryRun(ctx context.Context, spec *api.Job) func(*bidding.Lot) {
	// A deploy plans a service before it builds the image, so the name may still refer to an earlier build.
	mayBeUnbuilt := spec.Project() != "" && spec.Pull == "never"
	if mayBeUnbuilt || !sv.applies(spec) {
		return func(*bidding.Lot) {}
	}

	result, _ := sv.survey(ctx, spec, requestWait)
	w := sv.state.View()
	isExcluded := func(c bidding.Candidate) bool { return world.WhyWrongPlatform(w.Node(c.ID), spec, result) != nil }
	return func(lot *bidding.Lot) {
		for _, c := range lot.Candidates {
			if why := world.WhyWrongPlatform(w.Node(c.ID), spec, result); why != nil {
				lot.NotAsked = append(lot.NotAsked, api.NotAsked{Node: c.ID, NodeName: c.Name, Reason: why.String()})
			}
		}
		lot.Candidates = slices.DeleteFunc(lot.Candidates, isExcluded)
		lot.Fallbacks = slices.DeleteFunc(lot.Fallbacks, isExcluded)
	}
}

// applies reports whether this node should survey the job's image.
func (sv *Surveyor) applies(spec *api.Job) bool {
	if sv.engine == nil || spec.Driver != sv.engine.Name() || spec.Image == "" {
		return false
	}
	return sv.state.Get(func(c *core.Core) bool { return platforms.IsMixed(c.Editor().Index) })
}

// survey queries the nodes and, if necessary, the registry. The result is not final if a missing
// response has left something unknown.
func (sv *Surveyor) survey(ctx context.Context, spec *api.Job, registryWait time.Duration) (result *record.Platforms, final bool) {
	w := sv.view()
	image := spec.PinnedImage()
	own, others := sv.images.Describe(ctx, image, sv.state.PeersWithDriver(w, spec.Driver))

	found := platforms.Survey{Nodes: map[api.NodeID]*platforms.Response{sv.state.ID: own}}
	final = own != nil
	for id, response := range others {
		found.Nodes[sv.state.RPC.NodeID(id)] = response
		final = final && response != nil
	}
	if !found.NeedsRegistry(w, spec) {
		return platforms.Conclude(w, spec, found), final
	}

	found.Published = sv.queryRegistry(ctx, image, registryWait)
	result = platforms.Conclude(sv.view(), spec, found)
	return result, final && len(result.Archs) > 0
}

// queryRegistry returns the platforms that the registry has for an image, or nil if they are unknown.
func (sv *Surveyor) queryRegistry(ctx context.Context, image string, wait time.Duration) *runtime.Published {
	sv.mu.Lock()
	maps.DeleteFunc(sv.published, func(_ string, r registryResponse) bool { return time.Now().After(r.expires) })
	cached := sv.published[image]
	sv.mu.Unlock()
	if cached.published != nil || cached.waited >= wait {
		return cached.published
	}

	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	published, err := sv.engine.PublishedPlatforms(limited, image)
	if ctx.Err() != nil {
		return nil
	}

	response := registryResponse{published: &published, expires: time.Now().Add(responseLifetime)}
	if err != nil {
		sv.state.Log.WithError(err).WithField("image", image).Debug("failed to query a registry for the platforms of an image")
		response = registryResponse{waited: wait, expires: time.Now().Add(failureLifetime)}
	}

	sv.mu.Lock()
	defer sv.mu.Unlock()
	sv.published[image] = response
	return response.published
}

// store writes the result of a survey, if it differs from the record.
func (sv *Surveyor) store(ctx context.Context, result *record.Platforms) {
	sv.write(ctx, result.Key, func(writer record.Writer, old *record.Platforms) *record.Platforms {
		return platforms.NextVersion(writer, old, *result, time.Now())
	})
}

// write replaces a record with what edit returns, unless that is nil. A later survey repairs a failed write.
func (sv *Surveyor) write(ctx context.Context, key record.PlatformsKey, edit func(record.Writer, *record.Platforms) *record.Platforms) {
	if ctx.Err() != nil {
		return // the survey was cut short
	}

	_, err := sv.state.WriteRecord(ctx, "the platforms of an image", func(c *core.Core, now time.Time) (*gossip.Record, error) {
		editor := c.Editor()
		next := edit(editor.Writer, editor.Index.Platforms[key])
		if next == nil {
			return nil, nil
		}
		encoded, err := next.Record(now)
		return &encoded, err
	})
	if err != nil {
		sv.state.Log.WithError(err).Warn("failed to record the platforms of an image")
	}
}
