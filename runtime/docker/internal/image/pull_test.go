package image

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestStalledPullReportsNoProgress(t *testing.T) {
	downloading := func(current int) string {
		return fmt.Sprintf(`{"id":"a","status":"Downloading","progressDetail":{"current":%d,"total":1000000}}`, current)
	}
	for _, tt := range []struct {
		name, next string
		want       int
	}{
		{"a slow link", downloading(2), 2},
		{"the same position", downloading(1), 1},
		{"a countdown", `{"id":"a","status":"Retrying in 5 seconds"}`, 1},
		{"unpacking", `{"id":"a","status":"Extracting"}`, 2},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			body, engine := io.Pipe()
			go func() {
				defer engine.Close()
				for _, message := range []string{downloading(1), tt.next} {
					time.Sleep(time.Second)
					fmt.Fprintln(engine, message)
				}
			}()

			got := 0
			testkit.Must(t, readPull(body, func(string) { got++ }))
			if got != tt.want {
				t.Errorf("%s: got %d reports, want %d", tt.name, got, tt.want)
			}
		})
	}
}
