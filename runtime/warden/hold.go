package warden

import (
	"errors"
	"fmt"
	"time"
)

// hold is what the process keeps frozen.
type hold struct {
	all   []Container
	since time.Time
	over  <-chan time.Time // gets something when the time is over
	ended time.Duration    // how long it was, if it ended before the agent said so
}

// begin freezes containers, and returns when all stand still. If one does not within the time, all go on.
func (h *hold) begin(all []Container, longest time.Duration) error {
	if len(h.all) > 0 {
		return errors.New("other containers are held already")
	}
	*h = hold{all: all, since: time.Now(), over: time.After(longest)}
	err := h.freeze(longest)
	if err != nil {
		_ = h.resume()
	}
	return err
}

func (h *hold) freeze(longest time.Duration) error {
	for _, c := range h.all {
		if err := c.stop(); err != nil {
			return fmt.Errorf("container %.12s: %w", c.ID, err)
		}
	}
	for _, c := range h.all {
		for {
			done, err := c.stopped()
			if err != nil {
				return fmt.Errorf("container %.12s: %w", c.ID, err)
			}
			if done {
				break
			}
			if time.Since(h.since) > longest {
				return fmt.Errorf("container %.12s did not stand still within %s", c.ID, longest)
			}
			<-time.After(50 * time.Microsecond)
		}
	}
	return nil
}

// end has the containers go on, and returns how long they have stood still. It fails if they went on before.
func (h *hold) end() (time.Duration, error) {
	if h.ended > 0 {
		return h.ended, fmt.Errorf("the containers went on by themselves after %s", h.ended.Round(time.Millisecond))
	}
	held := time.Since(h.since)
	return held, h.resume()
}

// late ends it when the time is over.
func (h *hold) late() {
	held := time.Since(h.since)
	if len(h.all) > 0 && h.resume() == nil {
		h.ended = held
	}
}

func (h *hold) resume() (err error) {
	for _, c := range h.all {
		if fault := c.resume(); fault != nil {
			err = errors.Join(err, fmt.Errorf("container %.12s cannot be resumed: %w", c.ID, fault))
		}
	}
	h.all, h.over = nil, nil
	return err
}
