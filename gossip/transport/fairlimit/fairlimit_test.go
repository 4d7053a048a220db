package fairlimit_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/gossip/transport/fairlimit"
)

// goOn checks a limit of three. Each letter of a key is one thing that the user of that name begins, and
// the value has the numbers of those that are open afterwards.
func goOn(t *testing.T, limit func(most int) *fairlimit.Limit, tests map[string]string) {
	t.Helper()
	for order, want := range tests {
		l, got := limit(3), []string{}
		var all []context.Context
		for _, user := range order {
			ctx, _ := l.Begin(t.Context(), string(user))
			all = append(all, ctx)
		}
		for i, ctx := range all {
			switch {
			case ctx.Err() == nil:
				got = append(got, strconv.Itoa(i+1))
			case !errors.Is(context.Cause(ctx), fairlimit.ErrOverLimit):
				t.Errorf("of %s, number %d ended with %v, want %v", order, i+1, context.Cause(ctx), fairlimit.ErrOverLimit)
			}
		}
		if open := strings.Join(got, " "); open != want {
			t.Errorf("of %s, number %s are open, want %s", order, open, want)
		}
	}
}

func TestLargestUserIsRefusedFirst(t *testing.T) {
	goOn(t, fairlimit.New, map[string]string{
		"aab": "1 2 3", "aaaaa": "1 2 3", "aaab": "2 3 4", "aaabb": "2 3 4", "aaabbb": "2 3 4", "abcd": "1 2 3",
		"aaabc": "3 4 5",
	})
}

// A rolling limit refuses nobody who has something open, and ends the oldest of the largest user.
func TestRolling(t *testing.T) {
	goOn(t, fairlimit.NewRolling, map[string]string{"aaaaa": "3 4 5", "aabb": "1 2 4", "aaab": "2 3 4", "abba": "2 3 4", "abcd": "1 2 3"})
}

// What has ended makes room, and to end it twice makes no more.
func TestEnd(t *testing.T) {
	l := fairlimit.New(1)
	first, end := l.Begin(t.Context(), "a")
	end()
	end()
	if first.Err() == nil {
		t.Error("the context of what was ended goes on")
	}
	second, _ := l.Begin(t.Context(), "a")
	third, _ := l.Begin(t.Context(), "a")
	if second.Err() != nil || third.Err() == nil {
		t.Errorf("the next two end with %v and %v, want room for one", second.Err(), third.Err())
	}
}
