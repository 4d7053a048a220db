package jobview

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// DenialText describes d, as in "blog-app -> shop-db, 41 times, most recently 2m ago".
func DenialText(d api.Denial, now time.Time) string {
	return fmt.Sprintf("%s -> %s, %s, most recently %s", d.From, d.To, output.Count(int(d.Count), "time"), output.Ago(now, d.Last))
}
