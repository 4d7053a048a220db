package scrub_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/scrub"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

// A disk is a fake node with copies, which reads a tenth of one in a second.
type disk struct {
	mu      sync.Mutex
	copies  map[string]*volumeCopy
	reading int // how many copies are being read now
	most    int // the most that were read at once
}

type volumeCopy struct {
	size     int64
	damaged  []string
	failing  bool  // a repair does not last
	err      error // the error of reading it
	primary  func(asked int) (repaired bool, says scrub.PrimaryStatus, err error)
	asked    int
	noted    bool
	verified time.Time
	reads    []time.Duration // how long each finished read took
}

// healthyPrimary is a primary that learns of the damage with one update, and repairs it with the next.
func healthyPrimary(asked int) (bool, scrub.PrimaryStatus, error) {
	return asked >= 2, scrub.PrimaryStatus{}, nil
}

func (d *disk) with(volume string, do func(*volumeCopy)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	do(d.copies[volume])
}

func (d *disk) verify(_ context.Context, volume string, progress func(read, size int64) error) (damaged []string, err error) {
	began, size := time.Now(), int64(0)
	d.with(volume, func(c *volumeCopy) {
		size, err, d.reading, d.most = c.size, c.err, d.reading+1, max(d.most, d.reading+1)
	})
	defer d.with(volume, func(*volumeCopy) { d.reading-- })
	for i := int64(1); i <= 10 && err == nil; i++ {
		time.Sleep(time.Second)
		err = progress(size*i/10, size)
	}
	if err != nil {
		return nil, err
	}
	d.with(volume, func(c *volumeCopy) {
		damaged, c.noted, c.verified, c.reads = c.damaged, len(c.damaged) > 0, time.Now(), append(c.reads, time.Since(began))
	})
	return damaged, nil
}

func (d *disk) scrubber() *scrub.Scrubber {
	return scrub.New(scrub.Config{
		Volumes: func() []string { return slices.Sorted(maps.Keys(d.copies)) },
		Verify:  d.verify,
		LastVerified: func(_ context.Context, volume string) (at time.Time, _ error) {
			d.with(volume, func(c *volumeCopy) { at = c.verified })
			return at, nil
		},
		Check: func(_ context.Context, volume string) (err error) {
			d.with(volume, func(c *volumeCopy) {
				if c.noted {
					err = errors.New("it is damaged")
				}
			})
			return err
		},
		Update: func(_ context.Context, volume string) (says scrub.PrimaryStatus, err error) {
			d.with(volume, func(c *volumeCopy) {
				c.asked++
				var repaired bool
				repaired, says, err = c.primary(c.asked)
				if repaired {
					c.noted = false
					if !c.failing {
						c.damaged = nil
					}
				}
			})
			return says, err
		},
		Log: testkit.Quiet(),
	})
}

// run lets a node run for some time.
func (d *disk) run(t *testing.T, lasts time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), lasts)
	defer cancel()
	d.scrubber().Run(ctx)
}

func ignore(api.Verification) error { return nil }

func TestVerify(t *testing.T) {
	rows := []string{"rows"}
	away := func(int) (bool, scrub.PrimaryStatus, error) {
		return false, scrub.PrimaryStatus{}, errors.New("n1 is away")
	}
	full := func(int) (bool, scrub.PrimaryStatus, error) {
		return false, scrub.PrimaryStatus{Fault: "no room"}, nil
	}
	slow := func(asked int) (bool, scrub.PrimaryStatus, error) {
		return asked > 1000, scrub.PrimaryStatus{Busy: true}, nil
	}
	for name, tt := range map[string]struct {
		volumeCopy volumeCopy
		repair     bool
		want       api.VerificationState
		reason     string
	}{
		"intact":                {volumeCopy{}, true, api.CopyIntact, ""},
		"damaged":               {volumeCopy{damaged: rows, primary: healthyPrimary}, true, api.CopyRepaired, ""},
		"for a home that moves": {volumeCopy{damaged: rows}, false, api.CopyDamaged, ""},
		"unreadable":            {volumeCopy{err: errors.New("input/output error")}, true, api.CopyUnverified, "input/output error"},
		"on a disk that fails": {
			volumeCopy{damaged: rows, failing: true, primary: healthyPrimary}, true, api.CopyDamaged,
			`"rows" is still damaged after the repair`,
		},
		"whose home is away":     {volumeCopy{damaged: rows, primary: away}, true, api.CopyDamaged, "n1 is away"},
		"whose home cannot send": {volumeCopy{damaged: rows, primary: full}, true, api.CopyDamaged, "no room"},
		"whose home takes hours": {volumeCopy{damaged: rows, primary: slow}, true, api.CopyRepaired, ""},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) {
				c, last := tt.volumeCopy, time.Now()
				c.size = 1000
				d := &disk{copies: map[string]*volumeCopy{"db": &c}}
				got, err := d.scrubber().Verify(t.Context(), "db", tt.repair, func(v api.Verification) error {
					if v.State.Final() || time.Since(last) > time.Second {
						t.Errorf("got %+v after %s, want a report that is not final each second", v, time.Since(last))
					}
					last = time.Now()
					return nil
				})
				if got.State != tt.want || !strings.Contains(got.Reason, tt.reason) ||
					!slices.Equal(got.Files, tt.volumeCopy.damaged) || !errors.Is(err, tt.volumeCopy.err) {
					t.Errorf("got %+v, %v, want %s with %q", got, err, tt.want, tt.reason)
				}
			})
		})
	}
}

func TestVerifyNamesSomeOfManyFiles(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		d := &disk{copies: map[string]*volumeCopy{"db": {damaged: make([]string, 5000)}}}
		if got, _ := d.scrubber().Verify(t.Context(), "db", false, ignore); got.Damaged != 5000 || len(got.Files) != 100 {
			t.Errorf("got %d damaged files and %d names, want 5000 and 100", got.Damaged, len(got.Files))
		}
	})
}

func TestVerifyStopsIfNobodyListens(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		d := &disk{copies: map[string]*volumeCopy{"db": {}}}
		got, _ := d.scrubber().Verify(t.Context(), "db", true, func(api.Verification) error { return errors.New("gone") })
		if got.State != api.CopyUnverified || len(d.copies["db"].reads) > 0 {
			t.Errorf("got %+v, want the copy not to be read to its end", got)
		}
	})
}

// A user does not wait for hours because the slow weekly run is in progress, and two users do not cancel each other's runs.
func TestVerifyGoesBeforeTheBackground(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		d := &disk{copies: map[string]*volumeCopy{"db": {size: 1 << 40}}}
		s := d.scrubber()
		go s.Run(t.Context())
		time.Sleep(time.Hour)
		began := time.Now()
		var asking sync.WaitGroup
		for range 2 {
			asking.Go(func() {
				if got, err := s.Verify(t.Context(), "db", true, ignore); got.State != api.CopyIntact {
					t.Errorf("got %+v, %v, want intact", got, err)
				}
			})
		}
		asking.Wait()
		if took := time.Since(began); took > time.Minute || d.most != 1 {
			t.Errorf("it took %s, with %d readers at once, want less than a minute and 1", took, d.most)
		}
	})
}

func TestWeekly(t *testing.T) {
	for name, uptime := range map[string]time.Duration{"on a machine that runs": 20 * day, "on one that restarts twice a day": day / 2} {
		t.Run(name, func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) {
				d := &disk{copies: map[string]*volumeCopy{
					"broken": {err: errors.New("input/output error")},
					"large":  {size: 4 << 40},
					"rotten": {size: 80 << 20, damaged: []string{"rows"}, primary: healthyPrimary},
					"small":  {size: 800 << 20},
				}}
				for range 20 * day / uptime {
					d.run(t, uptime)
				}
				for volume, want := range map[string]string{
					"large": "[6h0m10s 6h0m10s 6h0m10s]", "rotten": "[20s 20s 20s 20s]", "small": "[1m50s 1m50s 1m50s]",
				} {
					var got []time.Duration
					for _, took := range d.copies[volume].reads {
						got = append(got, took.Round(time.Second))
					}
					if fmt.Sprint(got) != want {
						t.Errorf("%s was read in %v, want %s", volume, got, want)
					}
				}
				if left := d.copies["rotten"].damaged; len(left) > 0 || d.most != 1 {
					t.Errorf("got the damage %q and %d readers at once, want none and 1", left, d.most)
				}
			})
		})
	}
}

func TestDueWithAWrongClock(t *testing.T) {
	now := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	for age, want := range map[time.Duration]bool{0: false, 6 * day: false, week: true, -30 * day: true} {
		if got := scrub.Schedule()(now.Add(-age), now); got != want {
			t.Errorf("verified %s ago: due is %t, want %t", age, got, want)
		}
	}
	due, ahead := scrub.Schedule(), now.Add(3*day)
	due(ahead, now)
	if !due(ahead, now.Add(week)) {
		t.Error("a copy is not due whose time has stood for a week, and is four days old by the clock")
	}
}
