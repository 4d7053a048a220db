package rest

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Limits of a client that follows events or waits for a job.
const (
	streamTimeout  = 3 * keepAliveEvery     // a stream of events that sends nothing for this long is dead
	responseMargin = 200 * time.Millisecond // how long before its deadline a client wants the response to a wait
	maxUIDs        = 200                    // how many of the latest events a client recognizes when it gets them again
	retryPause     = 250 * time.Millisecond // between two tries
	retryGiveUp    = 30 * time.Second       // how long to try while no node answers
)

// Events implements api.Service.
//
// If a stream that it follows breaks, it connects to the same node again or, if that is gone, to
// the next one. There it passes on an EventReset, followed by the events since then that the new
// node has kept. It leaves out events that it has passed on already, with one exception: nodes may
// learn of events in different orders, so after a new event about a task it repeats known ones
// about the same task, and the last event that the reader gets is the latest. Events fails if it
// reaches no node for a while.
func (c *Client) Events(ctx context.Context, f api.EventFilter, each func(api.Event) error) error {
	var lost time.Time  // when the last stream broke off, until there is a new one
	var passed []string // the UIDs of the last events that were passed on
	for {
		begun, changed := false, map[string]bool{} // the tasks, jobs and nodes with new events in this stream
		err := c.readEvents(ctx, f, func(e api.Event) error {
			f.After = e.ID
			f.Since = e.Time.Add(-time.Second)
			begun = true
			if e.UID != "" {
				subject := cmp.Or(e.Task, e.Job, string(e.Node))
				if slices.Contains(passed, e.UID) && !changed[subject] {
					return nil
				}
				changed[subject] = true
				passed = append(passed[max(0, len(passed)-maxUIDs):], e.UID)
			}
			if err := each(e); err != nil {
				return &stopped{err}
			}
			return nil
		})
		var stop *stopped
		var refused *api.Error
		switch {
		case errors.As(err, &stop):
			return stop.err
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil && !f.Until.IsZero() && !time.Now().Before(f.Until):
			return nil
		case !f.Follow, errors.As(err, &refused) && refused.Code != api.NotReady:
			return err
		case begun:
			lost = time.Time{}
		case lost.IsZero():
			lost = time.Now()
		case time.Since(lost) > retryGiveUp:
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryPause):
		}
	}
}

// stopped wraps an error of the caller's function, to tell it from errors of the stream.
type stopped struct{ err error }

func (s *stopped) Error() string { return s.err.Error() }

// readEvents reads one stream of events to its end.
func (c *Client) readEvents(ctx context.Context, f api.EventFilter, each func(api.Event) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dead := time.AfterFunc(streamTimeout, cancel)
	defer dead.Stop()
	res, err := getEvents.send(ctx, c, request{query: eventParameters(f), accept: mediaLines})
	if err != nil {
		return err
	}
	defer res.Body.Close() // ends the stream if it goes on
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, maxLogEntry)
	for lines.Scan() {
		dead.Reset(streamTimeout)
		var e api.Event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil || e.Type == "" {
			return fmt.Errorf("events: the answer is not in the form of orch's API: %.200q", lines.Text())
		}
		if err := each(e); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("events: the connection broke: %w", err)
	}
	return nil
}

// WaitJob implements api.Service. If the node that it waits at dies or restarts, it goes on at
// another one, or at the same one when that is back. If it reaches no node at first, it fails at
// once.
func (c *Client) WaitJob(ctx context.Context, name string, goal api.Goal) (job api.Job, reached bool, err error) {
	job.Name = name
	answered := false  // a node has answered; the first request asks for a response at once
	var lost time.Time // since when no node answers
	for ctx.Err() == nil {
		timeout := defaultWait
		if end, ok := ctx.Deadline(); ok { // leave some time for the response
			timeout = min(timeout, max(0, time.Until(end)-responseMargin))
		}
		last := timeout == 0
		if !answered {
			timeout = 0
		}
		q := url.Values{"for": {string(goal)}, "timeout": {timeout.String()}}
		answer, err := waitJob.call(ctx, c, request{name: name, query: q})
		if err == nil {
			if answer.Job != nil {
				job, reached = *answer.Job, answer.Reached
			}
			if reached || last || goal != api.GoalGone && job.Over() {
				return job, reached, nil
			}
			answered, lost = true, time.Time{}
			continue
		}
		if lost.IsZero() {
			lost = time.Now()
		}
		away := api.CodeOf(err) == api.NotReady || answered && errors.Is(err, ErrUnreachable)
		if ctx.Err() == nil && (!away || time.Since(lost) > retryGiveUp) {
			return job, false, err
		}
		answered = answered || away
		select {
		case <-ctx.Done():
		case <-time.After(retryPause):
		}
	}
	return job, false, nil
}
