package loadgen_test

import (
	"context"
	"io"
	"reflect"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage/loadgen"
)

// A request that hangs holds up no other, and is counted though it ends after the load.
func TestRun(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 990*time.Millisecond)
		defer cancel()
		began := time.Now().Format(time.TimeOnly)
		got := loadgen.Run(ctx, 50, func(number int) error {
			if number != 1 {
				return nil
			}
			time.Sleep(3 * time.Second)
			return io.EOF
		})
		want := loadgen.Result{Sent: 50, Failed: []string{began + ".020, after 3s: EOF"}, Slow: 1, Longest: 3 * time.Second}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
