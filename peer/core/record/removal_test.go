package record_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Two nodes write to the removal of one node without knowing of each other. The loser has the greater writer, which would break a tie.
func TestWhichRemovalWins(t *testing.T) {
	type history = []record.RemovalStatus
	after := func(statuses history, writer record.Writer) *record.Removal {
		removal := &record.Removal{ID: nodetest.Somebody}
		for _, status := range statuses {
			removal = removal.With(status, writer)
		}
		return removal
	}
	const unbanned, banned, returned = record.Unbanned, record.Banned, record.Returned

	for name, tt := range map[string]struct {
		winner, loser history
		wantBan       bool
	}{
		"a return over its removal":    {history{unbanned, returned}, history{unbanned}, false},
		"a ban over a return":          {history{unbanned, banned}, history{unbanned, returned}, true},
		"a ban over repeated removals": {history{unbanned, banned}, history{unbanned, returned, unbanned, returned}, true},
		"a readmission over its ban":   {history{unbanned, banned, returned}, history{unbanned, banned}, false},
		"a readmission over both bans": {history{unbanned, banned, returned}, history{unbanned, returned, unbanned, banned}, false},
		"a ban over a readmission":     {history{unbanned, banned, returned, unbanned, banned}, history{unbanned, banned, returned}, true},
	} {
		winner, loser := after(tt.winner, "a"), after(tt.loser, "z")
		if winner.Stamp.Compare(loser.Stamp) <= 0 {
			t.Errorf("%s: got the stamp %+v, want a greater one than %+v", name, winner.Stamp, loser.Stamp)
		}

		encoded, err := winner.Record(nodetest.Now)
		testkit.Must(t, err)
		if got := record.IsBan(encoded); got != tt.wantBan {
			t.Errorf("%s: got a ban %t, want %t", name, got, tt.wantBan)
		}
	}
}
