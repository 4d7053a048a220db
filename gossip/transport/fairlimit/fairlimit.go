// Package fairlimit shares a limit on concurrent connections, queries or the like fairly among their users. At the
// limit, the user that holds the most is refused or evicted first, so no user can starve the others.
package fairlimit

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// ErrOverLimit is the cause with which a context of [Limit.Begin] is canceled if its user is refused or evicted.
var ErrOverLimit = errors.New("the connection limit is reached, and this client has the most open connections")

// Limit bounds the number of concurrent uses of a resource. It is safe for concurrent use.
type Limit struct {
	limit    int
	evictOwn bool // at the limit, the largest user loses its oldest entry instead of being refused

	mu    sync.Mutex
	total int
	users map[string][]*entry // open entries by user, the oldest first
}

// An entry is one use that counts against a Limit.
type entry struct{ stop context.CancelCauseFunc }

// New returns a Limit that allows most uses at once.
func New(most int) *Limit { return &Limit{limit: most, users: map[string][]*entry{}} }

// NewRolling is like [New], but at the limit the largest user is not refused: it loses its oldest entry. That
// suits resources that time out only long after their last use, such as UDP sessions.
func NewRolling(most int) *Limit {
	l := New(most)
	l.evictOwn = true
	return l
}

// Max returns how many uses the limit allows at once.
func (l *Limit) Max() int { return l.limit }

// Len returns how many uses there are now.
func (l *Limit) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.total
}

// Begin counts one use for user until the caller calls end. At the limit, it evicts the oldest entry of the user
// that holds the most, whose context is canceled with [ErrOverLimit]. If user itself would hold the most, the
// returned context is canceled with that cause already (but see [NewRolling]).
func (l *Limit) Begin(ctx context.Context, user string) (_ context.Context, end func()) {
	ctx, stop := context.WithCancelCause(ctx)
	own := &entry{stop}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.total >= l.limit {
		largest, size := user, len(l.users[user])+1
		for other, has := range l.users {
			if len(has) > size {
				largest, size = other, len(has)
			}
		}
		if largest == user && (!l.evictOwn || len(l.users[user]) == 0) {
			stop(ErrOverLimit)
			return ctx, func() {}
		}
		l.remove(largest, l.users[largest][0], ErrOverLimit)
	}
	l.total++
	l.users[user] = append(l.users[user], own)
	return ctx, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.remove(user, own, nil)
	}
}

// remove cancels an entry of user with the cause why and stops counting it, unless it was removed before. The
// caller holds l.mu.
func (l *Limit) remove(user string, one *entry, why error) {
	at := slices.Index(l.users[user], one)
	if at < 0 {
		return
	}
	one.stop(why)
	l.total--
	l.users[user] = slices.Delete(l.users[user], at, at+1)
	if len(l.users[user]) == 0 {
		delete(l.users, user)
	}
}
