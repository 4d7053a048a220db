package pathmtu

import (
	"context"
	"time"
)

const (
	// lostProbes is how many probes with one size have to stay unanswered. One alone may have met a router that restarts.
	lostProbes = 3
	// headStart is how long a probe has before a smaller one follows it. In that time TCP repeats a packet that was lost by chance.
	headStart = 500 * time.Millisecond
	// measureTimeout is for all probes of one measurement.
	measureTimeout = 12 * time.Second
)

// A prober connects, and sends a probe in segments of that size. It calls answered when the answer has come, unless ctx has ended by then.
type prober func(ctx context.Context, size mss, answered func()) error

// measure returns the largest of the three sizes that passes a path. It fails if none does.
func measure(ctx context.Context, send prober) (mss, error) {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	for _, size := range []mss{fullSize, safeSize} {
		if ok, err := passes(ctx, send, size); ok || err != nil {
			return size, err
		}
	}
	return leastSize, nil
}

// passes reports whether segments of that size pass a path. A timeout would also blame a slow link or a busy node. So the result is false
// only if several probes are all overtaken by later ones with the least segments.
func passes(ctx context.Context, send prober, size mss) (bool, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	passed := make(chan struct{}, lostProbes)
	for range lostProbes {
		if err := send(ctx, size, func() { passed <- struct{}{} }); err != nil {
			return false, err
		}
		select {
		case <-passed:
			return true, nil
		case <-ctx.Done():
			return false, ctx.Err()
		case <-time.After(headStart):
		}
		overtaken := make(chan struct{})
		if err := send(ctx, leastSize, func() { close(overtaken) }); err != nil {
			return false, err
		}
		select {
		case <-passed:
			return true, nil
		case <-ctx.Done():
			return false, ctx.Err()
		case <-overtaken:
		}
	}
	return false, nil
}
