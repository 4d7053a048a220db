package health_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/internal/health"
)

// TestChecks follows a task whose checks fail and pass at given times after its start.
func TestChecks(t *testing.T) {
	second := api.Duration(time.Second)
	failing := func(from, until int) func(time.Duration) error {
		return func(at time.Duration) error {
			if s := int(at / time.Second); s >= from && s < until {
				return errors.New("503")
			}
			return nil
		}
	}
	for name, tt := range map[string]struct {
		check api.Healthcheck
		age   time.Duration // of the task when its checks begin
		does  func(time.Duration) error
		want  []string // each change, with the seconds since the start of the task
	}{
		"Docker's defaults":           {api.Healthcheck{}, 0, failing(0, 1000), []string{"90 unhealthy 503"}},
		"healthy at the first check":  {api.Healthcheck{}, 0, failing(0, 0), []string{"0 healthy "}},
		"healthy as soon as it works": {api.Healthcheck{Interval: 600 * second, Retries: 1}, 0, failing(0, 4), []string{"4 healthy "}},
		"too few failures in a row":   {api.Healthcheck{Interval: second, Retries: 3}, 0, failing(5, 7), []string{"0 healthy "}},
		"it breaks, and works again": {
			api.Healthcheck{Interval: second, Retries: 3}, 0, failing(5, 9), []string{"0 healthy ", "7 unhealthy 503", "9 healthy "},
		},
		"it needs its start period": {
			api.Healthcheck{Interval: 10 * second, StartPeriod: 60 * second, Retries: 1}, 0, failing(0, 41), []string{"42 healthy "},
		},
		"it needs more than that": {
			api.Healthcheck{Interval: 10 * second, StartPeriod: 60 * second, Retries: 2}, 0, failing(0, 1000), []string{"70 unhealthy 503"},
		},
		"it breaks in its start period": {
			api.Healthcheck{Interval: second, StartPeriod: 60 * second, Retries: 1}, 0, failing(9, 1000),
			[]string{"0 healthy ", "9 unhealthy 503"},
		},
		"the agent has started again": {api.Healthcheck{}, 1000 * time.Second, failing(0, 0), []string{"1000 healthy "}},
		"the clock was set back": {
			api.Healthcheck{Interval: second, StartPeriod: 5 * second, Retries: 1}, -1000 * time.Second, failing(-1000, 0),
			[]string{"-995 unhealthy 503"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) {
				started := time.Now().Add(-tt.age)
				checks := health.New()
				checks.Keep([]health.Task{
					{ID: "a", StartedAt: started, Check: tt.check,
						Probe: func(context.Context) error { return tt.does(time.Since(started)) }},
				})
				if is, _ := checks.Of("a"); is != "starting" {
					t.Errorf("before the first check it is %s, want starting", is)
				}
				ctx, cancel := context.WithTimeout(t.Context(), 200*time.Second)
				defer cancel()
				var got []string
				checks.Run(ctx, func() {
					is, report := checks.Of("a")
					got = append(got, fmt.Sprintf("%d %s %s", int(time.Since(started).Seconds()), is, report))
				})
				if !slices.Equal(got, tt.want) {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			})
		})
	}
}

// Checks end with their task, and a check that takes too long has failed. A failure that may be that
// of the engine does not count.
func TestWhichChecksCount(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		checks, ended := health.New(), 0
		var sure atomic.Bool
		task := health.Task{
			ID: "a", StartedAt: time.Now(),
			Check: api.Healthcheck{Interval: api.Duration(time.Second), Timeout: api.Duration(time.Second), Retries: 1},
			Probe: func(ctx context.Context) error { <-ctx.Done(); ended++; return context.Cause(ctx) },
			Sure:  func(context.Context) bool { return sure.Load() },
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go checks.Run(ctx, func() {})
		checks.Keep([]health.Task{task})
		is := func(want string) {
			t.Helper()
			synctest.Wait()
			if is, report := checks.Of("a"); fmt.Sprint(is, " ", report) != want {
				t.Errorf("it is %s %s, want %s", is, report, want)
			}
		}
		time.Sleep(10 * time.Second)
		is("starting ")
		sure.Store(true)
		time.Sleep(2 * time.Second)
		is("unhealthy no answer within 1s")
		checks.Keep([]health.Task{task}) // as each list does
		is("unhealthy no answer within 1s")
		task.StartedAt = time.Now() // it was started again
		checks.Keep([]health.Task{task})
		is("starting ")
		time.Sleep(500 * time.Millisecond)
		before := ended
		checks.Drop("a")
		synctest.Wait()
		time.Sleep(time.Minute)
		if ended != before+1 {
			t.Errorf("%d checks ended after the task was dropped, want the one under way", ended-before)
		}
	})
}

func TestCheckIsRepeatedAfterAStall(t *testing.T) {
	const timeout = 3 * time.Second
	for name, tt := range map[string]struct {
		failures []time.Duration // how long the checks after the first one take to fail; later ones pass
		want     []string
	}{
		"a timeout":       {[]time.Duration{timeout}, []string{"healthy", "unhealthy", "healthy"}},
		"a stall":         {[]time.Duration{timeout + time.Second}, []string{"healthy"}},
		"a lasting delay": {[]time.Duration{timeout + time.Second, timeout + time.Second}, []string{"healthy", "unhealthy", "healthy"}},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) {
				count := 0
				probe := func(context.Context) error {
					count++
					if count < 2 || count-2 >= len(tt.failures) {
						return nil
					}
					time.Sleep(tt.failures[count-2])
					return errors.New("no response")
				}
				check := api.Healthcheck{Interval: api.Duration(time.Second), Timeout: api.Duration(timeout), Retries: 1}
				checks := health.New()
				checks.Keep([]health.Task{{ID: "a", StartedAt: time.Now(), Check: check, Probe: probe}})

				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				var got []string
				checks.Run(ctx, func() {
					is, _ := checks.Of("a")
					got = append(got, string(is))
				})
				if !slices.Equal(got, tt.want) {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			})
		})
	}
}
