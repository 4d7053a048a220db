// Package loadgen sends requests at a steady rate, and counts those that fail or are slow. Tests use it directly, and in containers through
// the program tiny.
package loadgen

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
)

const (
	slow    = time.Second      // a request that takes longer counts as slow
	maxTime = 10 * time.Minute // ends a load that nobody stops
)

// A Result says how the requests of a load have ended.
type Result struct {
	Sent    int
	Failed  []string // for each failed request, when it began, how long it took, and its error
	Slow    int      // requests that took over a second, whether they failed or not
	Longest time.Duration
	Answers map[string]int // by task, if the sender counts them
}

func (r Result) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "of %d requests, %d failed and %d took over %s; the longest took %s",
		r.Sent, len(r.Failed), r.Slow, slow, r.Longest)
	for _, failure := range r.Failed[:min(len(r.Failed), 10)] {
		text.WriteString("\n" + failure)
	}
	return text.String()
}

// Run calls request with the numbers from 0 until ctx ends, for ten minutes at most, and then waits for the open calls. No call waits for
// an earlier one, so a server that hangs does not lower the rate.
func Run(ctx context.Context, perSecond int, request func(number int) error) (r Result) {
	ctx, cancel := context.WithTimeout(ctx, maxTime)
	defer cancel()
	tick := time.NewTicker(time.Second / time.Duration(perSecond))
	defer tick.Stop()
	var mu sync.Mutex // guards r
	var open sync.WaitGroup
	for number := 0; ; number++ {
		open.Go(func() {
			began := time.Now()
			err := request(number)
			mu.Lock()
			defer mu.Unlock()
			r.add(began, err)
		})
		select {
		case <-tick.C:
		case <-ctx.Done():
			open.Wait()
			return r
		}
	}
}

// add counts a request that has just ended.
func (r *Result) add(began time.Time, err error) {
	took := time.Since(began).Round(time.Millisecond)
	r.Sent++
	r.Longest = max(r.Longest, took)
	if took > slow {
		r.Slow++
	}
	if err != nil {
		r.Failed = append(r.Failed, fmt.Sprintf("%s, after %s: %v", began.Format("15:04:05.000"), took, err))
	}
}
