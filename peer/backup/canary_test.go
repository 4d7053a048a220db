package backup

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestRestoredJobWaitsAtItsCanaries(t *testing.T) {
	b, stamp := example(t), record.Writer("w").FirstStamp(1)
	add := func(v record.Value) {
		r, err := v.Record(then)
		testkit.Must(t, err)
		b.Records = append(b.Records, r)
	}
	withFile := func(content string) api.Job {
		v := oldKey.Seal("conf", []byte(content))
		v.Length = len(v.Sealed)
		add(&record.Deployed{Key: record.DeployedKey{Project: "shop", Secret: "conf", Version: v.Version}, Value: v, Stamp: stamp})
		spec := api.NewJob()
		spec.Name, spec.Replicas, spec.Labels = "shop-web", 2, map[string]string{api.LabelProject: "shop"}
		spec.Secrets = []api.SecretFile{{Secret: "conf", Version: v.Version}}
		return spec.Spec()
	}
	stable, canary := withFile("stable"), withFile("canary")
	canary.Update.Canary = 1
	release := record.ProjectKey{Project: "shop", ID: "1"}
	add(&record.Job{Spec: canary, Previous: &stable, Stamp: stamp})
	add(&record.ReleasedJob{Key: release, Spec: withFile("released"), Stamp: stamp})

	recs, _, err := Rebuild(b, Founder{Node: first, Seal: newKey.Seal, Now: now})
	testkit.Must(t, err)
	x := index.New(first, now, time.LoadLocation, testkit.Quiet())
	for _, r := range recs {
		x.Apply(r, now)
	}
	j := x.Job("shop-web")
	if j.HashFor(0) == j.HashFor(1) {
		t.Errorf("got the templates %s and %s, want two", j.HashFor(0), j.HashFor(1))
	}
	specs := map[string]*api.Job{"canary": &j.VersionForSlot(0).Spec, "stable": &j.VersionForSlot(1).Spec, "released": &x.ReleasedJobs[release].Spec}
	for want, spec := range specs {
		sealed := x.SealedValue(record.DeployedKeyOf(spec, spec.Secrets[0]))
		if sealed == nil {
			t.Fatalf("got no file, want %q", want)
		}
		if got, err := newKey.Open("conf", *sealed); string(got) != want {
			t.Errorf("got the file %q and %v, want %q", got, err, want)
		}
	}
}
