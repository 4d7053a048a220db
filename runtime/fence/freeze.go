package fence

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

// freeze is the set of containers that the fence process keeps frozen for the agent.
type freeze struct {
	folder  string
	file    *os.File // frozenFile, locked; nil while nothing is frozen
	all     []Container
	left    []Container // containers that an earlier freeze could not resume; the file goes on listing them
	since   time.Time
	timeout <-chan time.Time // fires when the containers have been frozen for the longest time allowed
	ended   time.Duration    // how long the freeze lasted, if it expired before the agent ended it; else 0
}

// begin freezes containers, and returns when all are frozen. If one is not frozen within longest, it resumes all and fails.
func (h *freeze) begin(all []Container, longest time.Duration) error {
	if len(h.all) > 0 {
		return errors.New("other containers are already paused")
	}
	f, left, err := h.note(all)
	if err != nil {
		return fmt.Errorf("cannot record the paused containers: %w", err)
	}
	*h = freeze{folder: h.folder, file: f, all: all, left: left, since: time.Now(), timeout: time.After(longest)}
	if err = h.stopAll(longest); err != nil {
		_ = h.resume()
	}
	return err
}

// note adds the containers that are about to be frozen to frozenFile. It returns the locked file, and the other containers that the file
// lists, which an earlier freeze could not resume. Those do not prevent a new freeze, since one of them may never resume.
func (h *freeze) note(all []Container) (f *os.File, left []Container, err error) {
	f, err = lockFrozen(h.folder, os.O_CREATE, syscall.LOCK_EX)
	if err != nil {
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
				return fmt.Errorf("container %.12s did not pause within %s", c.ID, longest)
			}
			<-time.After(50 * time.Microsecond)
		}
	}
	return nil
}

// end resumes the containers at the agent's request, and returns how long they were frozen. It fails if they were resumed before.
func (h *freeze) end() (time.Duration, error) {
	if h.ended > 0 {
		return h.ended, fmt.Errorf("the containers resumed automatically after %s", h.ended.Round(time.Millisecond))
	}
	if h.file == nil {
		return 0, errors.New("the paused containers resumed too early")
	}
	held := time.Since(h.since)
	return held, h.resume()
}

// expire resumes the containers without a request of the agent, because the time is over or the agent has gone. A later end then fails.
func (h *freeze) expire() {
	held := time.Since(h.since)
	if len(h.all) > 0 && h.resume() == nil {
		h.ended = held
	}
}

// resume thaws the containers and unlocks frozenFile. A container that cannot be thawed stays in the file, so that enforce tries again.
func (h *freeze) resume() error {
	defer h.file.Close()
	err := resumeAll(h.file, h.all, h.left)
	h.file = nil
	h.all = nil
	h.timeout = nil
	return err
}
