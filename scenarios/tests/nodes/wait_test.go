package nodes_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

func TestEventually(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	cause := errors.New("the kettle is cold")
	err := lab.Eventually(ctx, "tea", func() error { return cause })
	if !errors.Is(err, cause) || !strings.HasPrefix(err.Error(), "waiting until tea: gave up after") {
		t.Errorf("Eventually of what never holds = %v, want tea and the cause", err)
	}
	looks := 0
	err = lab.Eventually(t.Context(), "tea", func() error {
		looks++
		if looks < 3 {
			return cause
		}
		return nil
	})
	if err != nil || looks != 3 {
		t.Errorf("Eventually = %v after %d looks, want nil after 3", err, looks)
	}
}

// TestEventuallyIsInTime has a check that waits long for an answer. That must not delay the next
// check much, or the times that tests measure would be too long.
func TestEventuallyIsInTime(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		const look, late = 1500 * time.Millisecond, 400 * time.Millisecond
		began, looks := time.Now(), 0
		must(t, lab.Eventually(t.Context(), "tea", func() error {
			looks++
			if looks > 1 {
				return nil
			}
			time.Sleep(look)
			return errors.New("the kettle is cold")
		}))
		if got := time.Since(began); got > look+late {
			t.Errorf("what held after %s was seen after %s, want %s later at most", look, got, late)
		}
	})
}

func TestThroughout(t *testing.T) {
	cause := errors.New("it boiled over")
	looks := 0
	err := lab.Throughout(t.Context(), time.Minute, func() error {
		looks++
		if looks == 3 {
			return cause
		}
		return nil
	})
	if !errors.Is(err, cause) || looks != 3 {
		t.Errorf("Throughout = %v after %d looks, want the cause after 3", err, looks)
	}
	if err := lab.Throughout(t.Context(), 30*time.Millisecond, func() error { return nil }); err != nil {
		t.Errorf("Throughout of what holds = %v, want nil", err)
	}
}

// TestThroughoutIsInTime has a slow check. That must not prolong Throughout by more than one
// check: a node that is paused meanwhile would be found dead.
func TestThroughoutIsInTime(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		const d, look = 2 * time.Second, 1500 * time.Millisecond
		began := time.Now()
		must(t, lab.Throughout(t.Context(), d, func() error { time.Sleep(look); return nil }))
		if got := time.Since(began); got < d || got > d+look {
			t.Errorf("it looked for %s, want %s and one look more at most", got, d)
		}
	})
}
