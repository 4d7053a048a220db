package deploy

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestJudgeRequests(t *testing.T) {
	type counts = api.VersionStats
	busy := counts{Total: 100, Recent: 50}
	for name, tt := range map[string]struct {
		old, next counts
		want      verdict
	}{
		"only errors":           {busy, counts{Total: 10, Errors: 10}, onlyErrors},
		"nearly only errors":    {busy, counts{Total: 100, Errors: 90}, onlyErrors},
		"many errors":           {busy, counts{Total: 100, Errors: 80}, noObjection},
		"the old one fails too": {counts{Total: 100, Errors: 60}, counts{Total: 100, Errors: 100}, noObjection},
		"no requests":           {counts{}, counts{}, noObjection},
		"a quiet site":          {counts{Total: 100, Recent: 1}, counts{Total: 3, Errors: 3, Recent: 3}, noObjection},
		"a busy site":           {busy, counts{Total: 3, Errors: 3, Recent: 3}, undecided},
		"two successes":         {busy, counts{Total: 2, Recent: 2}, noObjection},
	} {
		if got := judgeRequests(tt.old, tt.next); got != tt.want {
			t.Errorf("%s: got the verdict %d, want %d", name, got, tt.want)
		}
	}
}
