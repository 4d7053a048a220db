package httpproxy

import (
	"net/http"
	"slices"
	"time"
)

// The balancer avoids a task that responds with errors, so the job's error rate stays low. This file
// finds such tasks for an alert.

const (
	minStreakErrors = 5
	minStreakTime   = 30 * time.Second
	streakKept      = time.Hour // after the last error; an avoided task of a quiet site gets few requests
)

// An errorStreak describes a task's 5xx responses since its last other response.
type errorStreak struct {
	lastGood    time.Time
	first, last time.Time
	errors      int
}

func (s errorStreak) isLasting() bool {
	return s.errors >= minStreakErrors && s.last.Sub(s.first) >= minStreakTime && time.Since(s.last) < streakKept
}

// noteStatus extends or ends the backend's streak.
func (b *backend) noteStatus(status int) {
	now := time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()

	if status < http.StatusInternalServerError {
		b.streak = errorStreak{lastGood: now}
		return
	}

	if b.streak.errors == 0 {
		b.streak.first = now
	}
	b.streak.last = now
	b.streak.errors++
}

func (b *backend) currentStreak() errorStreak {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.streak
}

// isOutlastedBy reports whether the sibling still worked long after the streak began. A
// fault that all tasks share does not reach them at the same instant.
func (s errorStreak) isOutlastedBy(sibling *backend) bool {
	other := sibling.currentStreak()
	return other.lastGood.Sub(s.first) >= minStreakTime && !other.isLasting()
}

// FailingTasks returns the attempts, such as "web.0@2", that keep responding with a 5xx status while
// another task of the same route works.
func (p *Proxy) FailingTasks() (attempts []string) {
	for s := range p.routing.Load().sites.Values() {
		for _, r := range s.routes {
			for _, b := range r.backends {
				streak := b.currentStreak()
				if streak.isLasting() && slices.ContainsFunc(r.backends, streak.isOutlastedBy) {
					attempts = append(attempts, b.key.Attempt)
				}
			}
		}
	}

	slices.Sort(attempts)
	return slices.Compact(attempts)
}
