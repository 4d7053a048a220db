package replicate

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

func TestPromotionWaitsForADuplicateUpToALimit(t *testing.T) {
	for name, tt := range map[string]struct {
		takes, wantWait time.Duration
		wantErr         error
	}{
		"nearly done": {takes: 10 * time.Second, wantWait: 10 * time.Second},
		"too large":   {takes: time.Hour, wantWait: duplicateWait, wantErr: context.Canceled},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) {
				volumes := []string{"data"}
				begun := 0
				rep := &Replicator{cfg: Config{KeepSnapshots: func(ctx context.Context, _ string) error {
					begun++
					timing.Sleep(ctx, tt.takes)
					return ctx.Err()
				}}}
				prepared := make(chan error, 1)
				go func() { prepared <- rep.PrepareFailover(t.Context(), volumes) }()
				synctest.Wait()

				began := time.Now()
				limited, cancel := context.WithTimeout(t.Context(), duplicateWait)
				defer cancel()
				unlock := rep.awaitDuplicates(limited, volumes)
				defer unlock()
				if got := time.Since(began).Round(time.Second); got != tt.wantWait {
					t.Errorf("waited %s, want %s", got, tt.wantWait)
				}
				if got := <-prepared; !errors.Is(got, tt.wantErr) {
					t.Errorf("got %v, want %v", got, tt.wantErr)
				}

				// A duplicate that began now would share files with the promoted volume.
				if err := rep.PrepareFailover(t.Context(), volumes); err != nil || begun != 1 {
					t.Errorf("got %d duplicates and %v during the promotion, want only the first", begun, err)
				}
			})
		})
	}
}
