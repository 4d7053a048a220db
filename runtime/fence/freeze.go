package fence

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

// freeze is what the process keeps frozen.
type freeze struct {
	folder  string
	file    *os.File // frozenFile, locked; nil while nothing is held
	all     []Container
	left    []Container // that an earlier hold has left frozen; the file goes on naming them
	since   time.Time
	timeout <-chan time.Time // gets something when the time is over
	ended   time.Duration    // how long it was, if it ended before the agent said so
}

// begin freezes containers, and returns when all stand still. If one does not within the time, all go on.
func (h *freeze) begin(all []Container, longest time.Duration) error {
	if len(h.all) > 0 {
		return errors.New("other containers are held already")
	}
	f, left, err := h.note(all)
	if err != nil {
		return fmt.Errorf("note which containers are held: %w", err)
	}
	*h = freeze{folder: h.folder, file: f, all: all, left: left, since: time.Now(), timeout: time.After(longest)}
	if err = h.stopAll(longest); err != nil {
		_ = h.resume()
	}
	return err
}

// note adds the containers that are about to be frozen to frozenFile. It returns the locked file, and the others that it names.
// These do not keep a hold from beginning, since one may never go on.
func (h *freeze) note(all []Container) (f *os.File, left []Container, err error) {
	if f, err = lockFrozen(h.folder, os.O_CREATE, syscall.LOCK_EX); err != nil {
		return nil, nil, err
	}
	left = slices.DeleteFunc(readFrozen(f), func(c Container) bool { return slices.Contains(all, c) })
	if err := writeFrozen(f, slices.Concat(left, all)); err != nil {
		f.Close()
		return nil, nil, err
	}
	return f, left, nil
}

func (h *freeze) stopAll(longest time.Duration) error {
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
func (h *freeze) end() (time.Duration, error) {
	if h.ended > 0 {
		return h.ended, fmt.Errorf("the containers went on by themselves after %s", h.ended.Round(time.Millisecond))
	}
	if h.file == nil {
		return 0, errors.New("the containers were not held to the end")
	}
	held := time.Since(h.since)
	return held, h.resume()
}

// expire ends it when the time is over.
func (h *freeze) expire() {
	held := time.Since(h.since)
	if len(h.all) > 0 && h.resume() == nil {
		h.ended = held
	}
}

// resume ends the hold. If a container does not go on, tend tries again.
func (h *freeze) resume() error {
	defer h.file.Close()
	err := resumeAll(h.file, h.all, h.left)
	h.file, h.all, h.timeout = nil, nil, nil
	return err
}
