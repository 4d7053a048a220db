package record_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// afterWrites returns a job after a sequence of writes such as "Update remove create". A capital marks a write with a majority, and the
// prefix "old-" one through a node of 0.9.0. A new incarnation gets the given number. The job may be nil.
func afterWrites(job *record.Job, writes string, writer record.Writer, incarnation uint64) *record.Job {
	for write := range strings.FieldsSeq(writes) {
		kind, isOld := strings.CutPrefix(strings.ToLower(write), "old-")
		next := nodetest.Job("web", 1)
		switch kind {
		case "create":
			next.Stamp = writer.FirstStamp(record.NextIncarnation(int64(incarnation), job))
		case "remove":
			next.Stamp, next.Removed = writer.RemovalStamp(job.Stamp), true
		case "run":
			next.Stamp = gossip.Stamp{Major: incarnation, Minor: job.Version() + 1, Writer: string(writer)}
			next.Timer.BasedOn = job.UserStamp()
		default:
			next.Stamp = writer.NextStamp(job.Stamp)
		}

		if !isOld && kind != "run" {
			next.SetPrecedence(job, write != strings.ToLower(write))
		}
		job = next
	}
	return job
}

// prevailing returns the one of two versions whose change stands after a node has seen both.
func prevailing(a, b *record.Job) *record.Job {
	if a.Stamp.Compare(b.Stamp) < 0 {
		a, b = b, a
	}
	if a.MissedUserWrite(b) || b.Outranks(a) {
		return b
	}
	return a
}

func TestPrecedence(t *testing.T) {
	for what, tt := range map[string]struct{ common, winner, loser string }{
		"one change against many":                      {"Create", "Update", "update update update"},
		"a job from 0.9.0":                             {"old-create", "Update", "update update update"},
		"a minority's removal":                         {"Create", "Update", "update remove"},
		"a minority's removal of a job from 0.9.0":     {"old-create", "Update", "remove"},
		"a minority's recreation":                      {"Create", "Update", "remove create update"},
		"a minority's recreation of a job from 0.9.0":  {"old-create", "Update", "remove create"},
		"a majority's removal":                         {"Create", "Remove", "update update"},
		"a majority's removal against a recreation":    {"Create", "Remove", "remove create"},
		"a removal against concurrent changes":         {"Create", "Remove", "Update Update"},
		"created on both sides":                        {"", "Create", "create update"},
		"recreated on both sides":                      {"Create Remove", "Create", "create"},
		"created where the tombstone may have expired": {"", "create", "Create Remove"},
		"a run after the majority's change":            {"Create", "Update run", "update update"},
		"a run after the minority's change":            {"Create", "Update", "update update run"},
		"a minority's change to a later run":           {"Create", "Update", "run update"},
		"a change that only runs have missed":          {"Create", "update", "run"},
		"an even split":                                {"Create", "update update", "update"},
		"a removal in an even split":                   {"Create", "remove", "update update"},
		"a minority against 0.9.0's nodes":             {"old-create", "old-update old-update", "update"},

		// The winner descends from the loser, which a node that is behind still has.
		"a minority's change on top":               {"Create Update", "update", ""},
		"a minority's removal on top":              {"Create Update", "remove", ""},
		"a minority's recreation on top":           {"Create Update Remove", "create", ""},
		"an update through 0.9.0":                  {"Create Update", "old-update", ""},
		"a removal through 0.9.0":                  {"Create Update", "old-remove", ""},
		"a recreation through 0.9.0":               {"Create Update Remove", "old-create", ""},
		"a recreation after a removal by 0.9.0":    {"Create Update", "old-remove create", ""},
		"an update of a run through 0.9.0":         {"Create Update", "run old-update", ""},
		"a majority's change on top of minority's": {"create update", "Update", ""},
	} {
		// The loser has the greater writer and the later incarnations.
		common := afterWrites(nil, tt.common, "a", 1000)
		winner, loser := afterWrites(common, tt.winner, "b", 2000), afterWrites(common, tt.loser, "c", 3000)
		if tt.winner == "create" && common == nil {
			winner.Stamp.Major = 4000
		}

		if got := prevailing(winner, loser); got != winner {
			t.Errorf("%s: got %+v, want %+v", what, got.Stamp, winner.Stamp)
		}
	}
}

func TestReinstateJob(t *testing.T) {
	service := func(*api.Job) {}
	batch := func(j *api.Job) { j.Type = api.BatchJob }
	scheduled := func(j *api.Job) { j.Type, j.Schedule = api.BatchJob, "0 3 * * *" }

	type outcome struct{ isNewIncarnation, stopped, awaitsRun bool }
	for what, tt := range map[string]struct {
		kind   func(*api.Job)
		winner string
		want   outcome
	}{
		"a service is updated in place":      {service, "remove create", outcome{}},
		"a removed service is created again": {service, "remove create remove", outcome{isNewIncarnation: true}},
		"a batch job does not run again":     {batch, "create", outcome{isNewIncarnation: true, stopped: true}},
		"a schedule waits for its next run":  {scheduled, "create", outcome{awaitsRun: true}},
		"a removed schedule waits too":       {scheduled, "create remove", outcome{isNewIncarnation: true, awaitsRun: true}},
	} {
		common := afterWrites(nil, "Create", "a", 1000)
		lost, winner := afterWrites(common, "Update", "b", 2000), afterWrites(common, tt.winner, "c", 3000)
		tt.kind(&lost.Spec)
		tt.kind(&winner.Spec)
		winner.Spec.Command = []string{"other"}
		winner.Timer.AwaitsFirstRun = winner.Lifecycle().Scheduled

		next := record.Writer("d").ReinstateJob(lost, winner)
		if got := (outcome{next.Incarnation() != winner.Incarnation(), next.Stopped, next.Timer.AwaitsFirstRun}); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", what, got, tt.want)
		}
		if next.Stamp.Compare(winner.Stamp) <= 0 || lost.Outranks(next) {
			t.Errorf("%s: got the stamp %+v, want one that ends the conflict with %+v", what, next.Stamp, winner.Stamp)
		}
	}
}

// One side of a partition updates a secret. The other side creates it anew, which gives it the greater stamp.
func TestReinstateSecret(t *testing.T) {
	const writer = record.Writer("w")
	write := func(old *record.Secret, stamp gossip.Stamp, version string, sawMajority bool) *record.Secret {
		value := record.SealedValue{Version: version, Size: 1, Sealed: []byte(version)}
		next := &record.Secret{Name: "key", Values: []record.SealedValue{value}, Stamp: stamp}
		encoded, err := next.Record(nodetest.Now)
		testkit.Must(t, err)

		record.SetPrecedence(&encoded, old, sawMajority)
		next.Stamp = encoded.Stamp
		return next
	}
	common := write(&record.Secret{}, writer.FirstStamp(100), "common", true)

	for name, tt := range map[string]struct{ updaterHasMajority, creatorHasMajority, want bool }{
		"the majority has updated it": {true, false, true},
		"the majority has created it": {false, true, false},
		"neither side has a majority": {false, false, false},
	} {
		updated := write(common, writer.NextStamp(common.Stamp), "updated", tt.updaterHasMajority)
		created, err := write(common, writer.FirstStamp(200), "created", tt.creatorHasMajority).Record(nodetest.Now)
		testkit.Must(t, err)

		successor, got := writer.Reinstate(updated, created, nodetest.Now)
		if got != tt.want {
			t.Errorf("%s: the update is reinstated: got %t, want %t", name, got, tt.want)
		}
		if got && successor.Stamp.Compare(created.Stamp) <= 0 {
			t.Errorf("%s: got the stamp %+v, want a greater one than %+v", name, successor.Stamp, created.Stamp)
		}
	}
}
