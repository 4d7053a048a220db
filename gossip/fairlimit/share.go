// Package fairlimit divides a limited number of connections, queries or the like among those who use them. When as many
// are open as may be, the user with most of them is refused first. So nobody can take what the others need.
package fairlimit

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// ErrMost is the cause that a context of [Limit.Begin] ends with if its user has to give way to others.
var ErrMost = errors.New("no more can be open at once, and this user has most of them")

// Limit bounds how much is open at once. It is safe for concurrent use.
type Limit struct {
	most    int
	rolling bool

	mu    sync.Mutex
	total int
	users map[string][]*held // the oldest first
}

// held is one thing that is open.
type held struct{ stop context.CancelCauseFunc }

// New returns a limit of most things at once.
func New(most int) *Limit { return &Limit{most: most, users: map[string][]*held{}} }

// NewRolling returns a limit at which the largest user is not refused, but loses the oldest that it has open. It is for
// what ends by itself only long after its use.
func NewRolling(most int) *Limit {
	l := New(most)
	l.rolling = true
	return l
}

// Most returns how much may be open at once.
func (l *Limit) Most() int { return l.most }

// Begin opens something for a user. The result ends with ErrMost when the user has to give way to others, which
// ends the oldest first. It has ended from the start if the user is refused. The caller has to call end.
func (l *Limit) Begin(ctx context.Context, user string) (_ context.Context, end func()) {
	ctx, stop := context.WithCancelCause(ctx)
	own := &held{stop}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.total >= l.most {
		largest, size := user, len(l.users[user])+1
		for other, has := range l.users {
			if len(has) > size {
				largest, size = other, len(has)
			}
		}
		if largest == user && (!l.rolling || len(l.users[user]) == 0) {
			stop(ErrMost)
			return ctx, func() {}
		}
		l.remove(largest, l.users[largest][0], ErrMost)
	}
	l.total++
	l.users[user] = append(l.users[user], own)
	return ctx, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.remove(user, own, nil)
	}
}

// remove ends one thing of a user, unless it has ended. Lock held.
func (l *Limit) remove(user string, one *held, why error) {
	at := slices.Index(l.users[user], one)
	if at < 0 {
		return
	}
	one.stop(why)
	l.total--
	if l.users[user] = slices.Delete(l.users[user], at, at+1); len(l.users[user]) == 0 {
		delete(l.users, user)
	}
}
