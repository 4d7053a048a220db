package api_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

func database() api.Job {
	job := webJob()
	job.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: "/data"}}
	job.Copies = 2
	return job
}

func TestJobWithCopies(t *testing.T) {
	got := database().Spec()
	if err := got.Validate(); err != nil {
		t.Fatal(err)
	}
	if got.CopyEvery != api.Duration(time.Minute) || got.MaxPause != api.Duration(time.Second) ||
		got.FailoverAfter != api.Duration(2*time.Minute) {
		t.Errorf("copies each %s, pause %s, failover after %s; want 1m0s, 1s, 2m0s", got.CopyEvery, got.MaxPause, got.FailoverAfter)
	}
	got.Copies = 0
	if b, err := json.Marshal(got.Spec()); err != nil || strings.Contains(string(b), "copy_every") {
		t.Errorf("without copies the job is %s (%v), want it as before there were copies", b, err)
	}
}

func TestJobsThatCannotHaveCopies(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*api.Job)
		field  string
		says   string
	}{
		"too many":         {func(j *api.Job) { j.Copies = 6 }, "copies", "from 0 to 5"},
		"global":           {func(j *api.Job) { j.Type = api.GlobalJob }, "copies", "separate volumes on each node"},
		"once":             {func(j *api.Job) { j.Type, j.Restart.Policy = api.BatchJob, "no" }, "copies", "at most once"},
		"without a volume": {func(j *api.Job) { j.Volumes = nil }, "copies", "require a named volume"},
		"only scratch":     {func(j *api.Job) { j.Scratch = []string{"/data"} }, "copies", "require a named volume"},
		"with options": {func(j *api.Job) { j.Volumes[0].Options = map[string]string{"type": "tmpfs"} }, "copies",
			"driver or options"},
		"with a directory": {func(j *api.Job) { j.Volumes = append(j.Volumes, api.Volume{Source: "/srv", Target: "/srv"}) }, "copies",
			"host directories cannot have copies"},
		"too often":         {func(j *api.Job) { j.CopyEvery = api.Duration(time.Second) }, "copy_every", "from 10s"},
		"too long a pause":  {func(j *api.Job) { j.MaxPause = api.Duration(time.Hour) }, "max_pause", "to 1m"},
		"too soon at fault": {func(j *api.Job) { j.FailoverAfter = api.Duration(30 * time.Second) }, "failover_after", "at least 1m"},
	} {
		job := database()
		tt.change(&job)
		if err := job.Validate(); faultsAt(err) != "#/"+tt.field || !faultSays(err, tt.says) {
			t.Errorf("%s: %v, want %q about %s", name, err, tt.says, tt.field)
		}
	}
}

func TestOnlyANumberLowersTheCopies(t *testing.T) {
	const minute, hour = api.Duration(time.Minute), api.Duration(time.Hour)
	old := database()
	old.CopyEvery, old.FailoverAfter = hour, hour

	type replication struct {
		copies               int
		every, failoverAfter api.Duration
	}
	for name, tt := range map[string]struct {
		edit     func(*api.Job)
		explicit bool
		want     replication
	}{
		"omitted":          {func(*api.Job) {}, false, replication{2, hour, 2 * minute}},
		"only an interval": {func(j *api.Job) { j.CopyEvery = 5 * minute }, false, replication{2, 5 * minute, 2 * minute}},
		"a lower number":   {func(j *api.Job) { j.Copies = 1 }, false, replication{1, minute, 2 * minute}},
		"an explicit 0":    {func(*api.Job) {}, true, replication{}},
		"no volume":        {func(j *api.Job) { j.Volumes = nil }, false, replication{}},
	} {
		sent := database()
		sent.Copies = 0
		tt.edit(&sent)
		stored := api.WriteOptions{ExplicitCopies: tt.explicit}.Replacing(old.Spec(), sent)
		if got := (replication{stored.Copies, stored.CopyEvery, stored.FailoverAfter}); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
