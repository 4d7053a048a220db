package jobview

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

func TestWarnOfDays(t *testing.T) {
	for schedule, want := range map[string]bool{"0 3 */2 * 1": true, "0 3 1 * */2": true, "0 3 */2 * *": false,
		"0 3 1 * 1": false, "@daily": false, "": false} {
		var said strings.Builder
		warnOfDayFields(output.ReportTo(&said), schedule)
		if strings.Contains(said.String(), "Cron would require both") != want {
			t.Errorf("%q: got %q, want a warning: %v", schedule, said.String(), want)
		}
	}
}
