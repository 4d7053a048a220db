package logcopy

import (
	"context"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	maxStoreWait   = 5 * time.Second  // how long the report of a finished task waits for this node's copy
	maxSendWait    = time.Second      // how much longer it waits for the other copies
	maxCaptures    = 8                // how many logs are read at once
	recaptureDelay = 20 * time.Second // after a log could not be read, or no node had space for it
	readTimeout    = time.Minute      // for reading one log
)

// A Keeper makes, spreads, serves and deletes the copies on one node.
type Keeper struct {
	state    *state.State
	store    *store
	started  time.Time
	captures chan struct{} // has a token for each log that is being read
	wake     chan struct{} // signaled when a copy is stored
	work     sync.WaitGroup

	mu         sync.Mutex // guards the fields below, and all placements and targets
	closed     bool
	captured   map[ID]time.Time // this node's attempts whose logs have been read or are being read, and when they may be read again
	placements map[ID]*placement
	targets    map[api.NodeID]*target
	incoming   map[ID]*incomingCopy
	nextPlan   time.Time    // when some copy may get holders that it lacks; zero if none can
	losers     []api.NodeID // the nodes that have lost copies since the last repair
}

// New returns the Keeper of a node, and registers its RPC handlers.
func New(s *state.State) *Keeper {
	k := &Keeper{
		state:      s,
		store:      newStore(s.Config.Dir.File(identity.LogCopies)),
		started:    time.Now(),
		captures:   make(chan struct{}, maxCaptures),
		wake:       make(chan struct{}, 1),
		captured:   map[ID]time.Time{},
		placements: map[ID]*placement{},
		targets:    map[api.NodeID]*target{},
		incoming:   map[ID]*incomingCopy{},
	}
	rpc.OfferLogCopies.Handle(s.RPC, k.serveOffers)
	rpc.FetchLogCopy.HandleStream(s.RPC, k.serveFetch)
	return k
}

// Copy copies the output of one of this node's exited containers. It returns when the copies are on disk, or when its waits have timed
// out. The work then continues in the background.
func (k *Keeper) Copy(ctx context.Context, container action.Container) {
	// A task is reported again if a power cut has undone its report. That may have damaged the log, so an earlier copy comes first.
	if k.store.hasCopyFrom(k.idOf(&container), container.FinishedAt) {
		return
	}
	source := k.record
	if container.FinishedAt.Before(k.started) {
		source = k.fetchOrRecord
	}

	stored, done := k.beginCapture(container, source)
	await(ctx, stored, maxStoreWait)
	await(ctx, done, maxSendWait)
}

// await waits until a channel is closed, for at most the timeout.
func await(ctx context.Context, closed <-chan struct{}, timeout time.Duration) {
	select {
	case <-closed:
	case <-time.After(timeout):
	case <-ctx.Done():
	}
}

// idOf returns the ID of the copy of a container's output. A batch task never reuses a container, so the labels have its epoch.
func (k *Keeper) idOf(container *action.Container) ID {
	labels := &container.Labels
	return ID{Job: labels.Job, Incarnation: labels.Incarnation, Slot: labels.Slot, Epoch: labels.Epoch, Node: k.state.ID}
}

// A fileSource returns the file for the copy of a container's output.
type fileSource func(context.Context, action.Container) ([]byte, error)

// beginCapture starts to copy a container's output. It closes stored when this node's disk has the copy or cannot take it,
// and done when no node is left to send it to.
func (k *Keeper) beginCapture(container action.Container, source fileSource) (stored, done chan struct{}) {
	id := k.idOf(&container)
	stored, done = make(chan struct{}), make(chan struct{})
	noteStored := sync.OnceFunc(func() { close(stored) })

	k.mu.Lock()
	defer k.mu.Unlock()
	k.captured[id] = time.Now().Add(recheckEvery)
	k.spawn(func(ctx context.Context) {
		defer close(done)
		defer noteStored()
		if err := k.capture(ctx, id, container, source, noteStored); err != nil && ctx.Err() == nil {
			k.state.Log.WithError(err).WithField("task", container.Labels.Task()).Debug("cannot copy the output of a task")

			k.mu.Lock()
			defer k.mu.Unlock()
			k.captured[id] = time.Now().Add(recaptureDelay)
		}
	})
	return stored, done
}

// spawn runs f in the background, unless the node is stopping. The caller holds k.mu.
func (k *Keeper) spawn(f func(context.Context)) {
	if !k.closed {
		k.work.Go(func() { f(k.state.Ctx) })
	}
}

// capture stores the copy of a container's output, and waits until it has been sent.
func (k *Keeper) capture(ctx context.Context, id ID, container action.Container, source fileSource, noteStored func()) error {
	select {
	case k.captures <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	release := sync.OnceFunc(func() { <-k.captures })
	defer release()

	file, err := source(ctx, container)
	if err != nil {
		return err
	}

	// A copy that does not fit on this disk is sent from memory. It keeps its token, which limits that memory.
	p := &placement{id: id, info: fileInfo{size: len(file), finished: container.FinishedAt}, sent: make(chan struct{})}
	if k.store.put(id, container.FinishedAt, file) == nil {
		release()
		state.Signal(k.wake)
	} else {
		p.unstored = file
	}

	// This disk and those of the other nodes sync at the same time.
	sent := k.placeNew(p)
	k.store.flush()
	noteStored()
	select {
	case <-sent:
	case <-ctx.Done():
		return ctx.Err()
	}

	_, isStored := k.store.find(id)
	k.mu.Lock()
	defer k.mu.Unlock()
	if !isStored && len(p.holders) == 0 {
		return errNoSpace
	}
	return nil
}

// record returns the file with the end of a container's output.
func (k *Keeper) record(ctx context.Context, container action.Container) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	driver := k.state.Drivers[container.Driver]
	r := recorder{boot: k.state.Boot}
	if err := driver.Logs(ctx, container.ID, api.LogOptions{Tail: -1}, r.add); err != nil {
		return nil, err
	}

	r.isCut = r.isCut || runtime.HasRotatedLog(ctx, driver, container.ID)
	return r.file(), nil
}
