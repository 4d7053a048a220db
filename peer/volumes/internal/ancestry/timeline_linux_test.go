package ancestry_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

func at(second int) time.Time { return time.Unix(int64(second), 0) }

// has lists the seconds up to 20 that a timeline has.
func has(t ancestry.Timeline) (out []int) {
	for second := 1; second <= 20; second++ {
		if t.Has(at(second)) {
			out = append(out, second)
		}
	}
	return out
}

func TestTimeline(t *testing.T) {
	sent := ancestry.Timeline(nil).Resume(at(2)).Extend(at(4))
	resumed := sent.Resume(at(8)).Extend(at(9))
	for name, tt := range map[string]struct {
		got  ancestry.Timeline
		want []int
	}{
		"without a break":         {sent, []int{2, 3, 4}},
		"after a break":           {resumed, []int{2, 3, 4, 8, 9}},
		"an older copy took over": {resumed.Extend(at(3)).Resume(at(12)), []int{2, 3, 12}},
		"only a moment is known":  {ancestry.Timeline(nil).Extend(at(3)), []int{1, 2, 3}},
		"resumed within a span":   {resumed.Resume(at(3)), []int{2, 3}},
	} {
		if got := has(tt.got); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got the seconds %v, want %v", name, got, tt.want)
		}
	}
}

func TestLongGapsStay(t *testing.T) {
	line := ancestry.Timeline(nil).Resume(at(1))
	for second := 1000; second < 3000; second += 2 {
		line = line.Resume(at(second))
	}
	if len(line) > 256 || line.Has(at(500)) || !line.Has(at(1000)) || !line.Last().Equal(at(2998)) {
		t.Errorf("got %d spans until %v, and of the long gap it says %t", len(line), line.Last(), line.Has(at(500)))
	}
}

func TestTimelineBelongsToOneDirectory(t *testing.T) {
	data := filepath.Join(t.TempDir(), "_data")
	testkit.Must(t, os.Mkdir(data, 0o755))
	p, err := paths.Open(data)
	testkit.Must(t, err)
	defer p.Close()
	check := func(when string, want ...int) {
		t.Helper()
		if line, err := ancestry.LoadTimeline(p); err != nil || !slices.Equal(has(line), want) {
			t.Errorf("%s: got the seconds %v, %v; want %v", when, has(line), err, want)
		}
	}
	check("at first")
	testkit.Must(t, p.WriteFile("orch-sent", []byte(`{"Since":"1970-01-01T00:00:01Z","At":"1970-01-01T00:00:02Z","Digest":7}`), 0o600))
	check("as the third release notes it", 1, 2)
	testkit.Must(t, ancestry.SaveTimeline(p, ancestry.Timeline(nil).Resume(at(5))))
	check("saved", 5)
	testkit.Must(t, errors.Join(os.Rename(data, data+".old"), os.Mkdir(data, 0o755)))
	check("in a directory that was made anew")
}
