package standby

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file removes this node's standby copies: for a task that needs the space, when the disk is low, and when they are surplus.

const (
	diskEvery       = 10 * time.Second       // between two checks of the disk
	watchEvery      = 100 * time.Millisecond // between two such checks during a pull, a transfer or a start
	relieveEvery    = time.Minute            // between two tries to free a disk that stays low
	surplusEvery    = 5 * time.Minute        // between two searches for surplus copies
	pauseAfterFull  = time.Hour              // without new copies after a lack of space, which would only remove them again
	settleTime      = time.Minute            // after a fetch, until no other node still takes the new copy for an ordinary image
	registryTimeout = 5 * time.Second        // for a registry to confirm that it has an image
	maxQueries      = 8                      // copies about which other nodes are asked at once
)

// tidy removes copies while the disk is low, and surplus ones, until ctx ends.
func (k *Keeper) tidy(ctx context.Context) {
	var relievedAt, searchedAt time.Time
	for timing.Sleep(ctx, timing.OnGrid(diskEvery)) {
		if time.Since(relievedAt) >= relieveEvery && k.isDiskLow() {
			k.relieveDisk(ctx)
			relievedAt = time.Now()
		}
		if time.Since(searchedAt) >= surplusEvery && k.fetches.isSettled() {
			k.removeSurplus(ctx)
			searchedAt = time.Now()
		}
	}
}

// WatchDisk implements [images.RoomMaker]. Once the disk is full it may be too late: an engine needs some space to remove an image, and
// only the text of its error tells that space was missing.
func (k *Keeper) WatchDisk(ctx context.Context) (stop func()) {
	watching, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for timing.Sleep(watching, watchEvery) {
			var isLow bool
			k.diskChecks.Do(func() { isLow = k.isDiskLow() })
			if !isLow {
				continue
			}

			seen := k.Freed()
			k.relieveDisk(ctx)
			if k.Freed() == seen {
				return
			}
		}
	})

	return func() {
		cancel()
		watcher.Wait()
	}
}

// relieveDisk removes dispensable copies until the disk is no longer low.
func (k *Keeper) relieveDisk(ctx context.Context) {
	k.removing.Lock()
	defer k.removing.Unlock()
	for _, c := range k.survey(ctx) {
		if c.isDispensable() && k.isDiskLow() {
			k.fetches.pause(ctx)
			k.remove(ctx, c, "the disk is low")
		}
	}
}

func (k *Keeper) removeSurplus(ctx context.Context) {
	k.removing.Lock()
	defer k.removing.Unlock()
	for _, c := range k.survey(ctx) {
		if c.isSurplus() {
			k.remove(ctx, c, "it is surplus")
		}
	}
}

// Freed implements [images.RoomMaker].
func (k *Keeper) Freed() int64 { return k.freed.Load() }

// MakeRoom implements [images.RoomMaker]. It removes all copies that it may, because nobody knows how much space a pull needs.
func (k *Keeper) MakeRoom(ctx context.Context, seen int64) {
	k.removing.Lock()
	defer k.removing.Unlock()

	if k.fetches.pause(ctx) {
		k.freed.Add(1)
	}

	var doubtful []heldCopy
	for _, c := range k.survey(ctx) {
		if c.isDispensable() {
			k.remove(ctx, c, "the disk is full")
		} else if !c.isUsedHere() {
			doubtful = append(doubtful, c)
		}
	}

	if k.Freed() != seen {
		return
	}

	// A copy that may be the cluster's last one goes only if nothing else has helped, and only if its registry has the image.
	asking, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	doubtful = slices.DeleteFunc(doubtful, func(c heldCopy) bool { return !k.isInRegistry(asking, c) })
	for _, c := range doubtful {
		k.remove(ctx, c, "the disk is full")
	}

	// A step that fails without any copy in its way, as for an image larger than the disk, must not keep the copies away.
	if k.Freed() == seen {
		k.fetches.resume()
	}
}

// remove removes a copy. The caller holds k.removing.
func (k *Keeper) remove(ctx context.Context, c heldCopy, why string) {
	log := k.state.Log.WithField("image", c.Pinned).WithField("why", why)
	removed, err := k.store.RemoveStandby(ctx, c.ID)
	if err != nil {
		log.WithError(err).Warn("failed to remove a standby copy of an image")
	}
	if removed {
		log.Info("removed a standby copy of an image")
		k.freed.Add(1)
	}
}

// isInRegistry reports whether the registry from which a copy came confirms that it still has the image.
func (k *Keeper) isInRegistry(ctx context.Context, c heldCopy) bool {
	registry, ok := k.engine.(runtime.CatalogDriver)
	image, err := k.engine.FindImage(ctx, c.ID)
	if !ok || err != nil || len(image.Digests) == 0 {
		return false
	}

	_, err = registry.TagDigest(ctx, image.Digests[0])
	return err == nil
}

// isDiskLow reports whether the disk with the images is low. If the agent does not see that disk, it assumes that of its data directory.
func (k *Keeper) isDiskLow() bool {
	disks := k.engineDisks()
	if len(disks) == 0 {
		disks = []world.Disk{k.dataDisk()}
	}
	return slices.ContainsFunc(disks, world.Disk.IsLowForStandby)
}

// survey lists this node's copies, the largest first, and finds out who else has their images. It returns none if it cannot tell.
func (k *Keeper) survey(ctx context.Context) []heldCopy {
	w := k.state.View()
	needed, err := w.Images()
	if err != nil {
		return nil
	}
	listed, err := k.store.ListStandby(ctx, needed)
	if err != nil {
		k.state.Log.WithError(err).Debug("failed to list the standby copies of images")
		return nil
	}

	copies := make([]heldCopy, len(listed))
	var asking errgroup.Group
	asking.SetLimit(maxQueries)
	for at, c := range listed {
		asking.Go(func() error {
			copies[at] = k.examine(ctx, w, c)
			return nil
		})
	}
	_ = asking.Wait() // no query fails

	slices.SortFunc(copies, func(a, b heldCopy) int { return cmp.Compare(b.Size, a.Size) })
	return copies
}

// examine finds the jobs that need a copy, and asks the other nodes for the same images.
func (k *Keeper) examine(ctx context.Context, w *world.World, listed runtime.StandbyCopy) heldCopy {
	c := heldCopy{StandbyCopy: listed, self: w.Self}
	isCopy := func(name string) bool { return slices.Contains(listed.Names, name) }
	for _, job := range w.CurrentJobs() {
		isCurrent := slices.ContainsFunc(job.Spec.Images(), isCopy)
		isPrevious := job.Previous != nil && slices.ContainsFunc(job.Previous.Images(), isCopy)
		if isCurrent {
			c.uses = append(c.uses, k.examineCurrent(ctx, w, job))
		} else if isPrevious {
			c.uses = append(c.uses, use{isHere: hasOldTaskHere(w, job)})
		}
	}
	if c.isUsedHere() || c.isWithOwner() {
		return c
	}

	// Any node may have run an earlier version of a job.
	for nodes := range slices.Chunk(othersThatAreUp(w, slices.Sorted(maps.Keys(w.Nodes))), maxNodes) {
		for _, isOrdinary := range k.findHolders(ctx, []string{c.Pinned}, nodes) {
			c.hasOriginal = c.hasOriginal || isOrdinary
		}
		if c.hasOriginal {
			break
		}
	}
	return c
}

// examineCurrent finds out who else has the images of a job's current version.
func (k *Keeper) examineCurrent(ctx context.Context, w *world.World, job *record.Job) use {
	u := use{owners: w.NodesOfJob(job.Spec.Name)}
	if slices.Contains(u.owners, w.Self) {
		return use{isHere: true}
	}

	for slot := range w.DesiredSlots(job) {
		if task := w.AssignmentOf(job.Slot(slot)); task != nil && task.Hash == job.Hash && task.Good() {
			u.runners = append(u.runners, task.Owner())
		}
	}
	if task := w.LoneImageUser(job); task != nil {
		u.standbys = firstFew(w.StandbyNodes(job, task))
	}

	nodes := slices.Concat(firstFew(u.owners), u.standbys)
	u.holders = k.findHolders(ctx, job.Spec.Images(), othersThatAreUp(w, nodes))
	return u
}

// hasOldTaskHere reports whether this node has a live task of an earlier version of the job, as after a repair during an update.
func hasOldTaskHere(w *world.World, job *record.Job) bool {
	for _, task := range w.Index.Slots.Get(job.Spec.Name) {
		if task.Owner() == w.Self && task.Hash != job.Hash && task.State.Live() {
			return true
		}
	}
	return false
}

// othersThatAreUp returns those of the nodes that are up, without this node and those that share its engine.
func othersThatAreUp(w *world.World, nodes []api.NodeID) []api.NodeID {
	engine := w.Node(w.Self).Engine()
	return slices.DeleteFunc(nodes, func(id api.NodeID) bool {
		return id == w.Self || !w.Node(id).Up() || engine != "" && w.Node(id).Engine() == engine
	})
}
