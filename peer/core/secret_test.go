package core_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// safe is a node that keeps secrets.
type safe struct {
	*core.Core
	t     *testing.T
	table *gossip.Table
	now   time.Time
}

func newSafe(t *testing.T) *safe {
	s := &safe{t: t, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	var all []members.Member
	s.Core, s.table, _ = aCore(t, s.now, &all)
	all = []members.Member{{ID: "a", Boot: "b1", Status: members.Alive, Tags: s.Tags()}}
	return s
}

func (s *safe) take(r *gossip.Record) {
	s.t.Helper()
	if r == nil {
		return
	}
	m := s.table.Load(s.now, *r)
	if len(m.Refused) > 0 {
		s.t.Fatalf("the table refuses %v", m.Refused)
	}
	s.Apply(s.now, m.Changed, nil)
}

// set gives a secret a value of that size. The value stands for its sealed form too.
func (s *safe) set(name, version string, size int) *gossip.Record {
	s.t.Helper()
	r, err := s.Editor().SetSecret(name,
		record.SealedValue{Version: version, Size: size, Sealed: bytes.Repeat([]byte(version), size)}, s.now)
	if err != nil {
		s.t.Fatal(err)
	}
	s.take(r)
	return r
}

// run creates a job that uses the secrets.
func (s *safe) run(job string, secrets ...string) {
	spec := api.NewJob()
	spec.Name, spec.Driver = job, "fake"
	for _, name := range secrets {
		spec.Secrets = append(spec.Secrets, api.SecretFile{Secret: name})
	}
	create(s.t, s.Core, s.table, spec, s.now)
}

// follow lets a second pass, and carries out what the node wants to do about secrets.
func (s *safe) follow() (jobs []string) {
	s.t.Helper()
	s.now = s.now.Add(time.Second)
	for _, a := range turn(s.Core, s.now) {
		if f, ok := a.(action.FollowSecrets); ok {
			put(s.t, s.Core, s.table, change.Of(f), s.now)
			jobs = append(jobs, f.Job)
		}
	}
	return jobs
}

// versions returns which values the tasks of a job should have, and those that they get.
func (s *safe) versions(job string) (want, got []string) {
	files := s.Job(job).Spec.Secrets
	values, _ := s.SecretsOf(files)
	for i, f := range files {
		want, got = append(want, f.Version), append(got, values[i].Version)
	}
	return want, got
}

func TestJobsFollowTheirSecrets(t *testing.T) {
	s := newSafe(t)
	s.run("db", "pin", "conf")
	waits := func() string { return status.WhyWaits(s.World(s.now), s.Job("db"), s.Job("db").Slot(0)).String() }
	if why := waits(); !strings.Contains(why, "secrets pin, conf do not exist") {
		t.Errorf("without its secrets, the job waits: %q", why)
	}
	s.set("conf", "x", 1)
	s.set("pin", "a", 1)
	hash := s.Job("db").Hash
	if jobs := s.follow(); !slices.Equal(jobs, []string{"db"}) || s.Job("db").Hash == hash || waits() != "" {
		t.Errorf("when they exist, %q follow, the hash was %s and is %s, and the job waits: %q", jobs, hash, s.Job("db").Hash, waits())
	}
	if jobs := s.follow(); len(jobs) > 0 {
		t.Errorf("%q follow again although nothing has changed", jobs)
	}
	if r := s.set("pin", "a", 1); r != nil {
		t.Errorf("the same value is written again: %v", r)
	}
	s.set("pin", "b", 1)
	if want, got := s.versions("db"); want[0] != "a" || got[0] != "a" {
		t.Errorf("until the job has changed, its tasks want %q and get %q, want the earlier value", want, got)
	}
	s.follow()
	if want, got := s.versions("db"); want[0] != "b" || got[0] != "b" {
		t.Errorf("then they want %q and get %q, want the new value", want, got)
	}

	// A person who sends back what they have read changes nothing.
	spec := s.Job("db").Spec
	spec.Secrets = []api.SecretFile{{Secret: "pin"}, {Secret: "conf", Version: "old"}}
	if r, err := write(s.Core, change.Replace(spec.Spec(), api.WriteOptions{}), s.now); r != nil || err != nil {
		t.Errorf("the same specification without versions is a change: %v, %v", r, err)
	}
}

// A job whose tasks fail with a new value goes back to the one before it, and stays there until there is
// a third.
func TestAJobGoesBackToAnEarlierValue(t *testing.T) {
	s := newSafe(t)
	s.set("pin", "a", 1)
	s.run("db", "pin")
	s.set("pin", "b", 1)
	s.follow()
	put(t, s.Core, s.table, change.Of(action.RollBack{Job: "db", ETag: s.Job("db").ETag, Why: "it crashed"}), s.now)
	if jobs := s.follow(); len(jobs) > 0 {
		t.Errorf("%q take the bad value again", jobs)
	}
	if want, got := s.versions("db"); want[0] != "a" || got[0] != "a" {
		t.Errorf("the tasks want %q and get %q, want the earlier value", want, got)
	}
	s.set("pin", "c", 1)
	if _, got := s.versions("db"); got[0] != "a" {
		t.Errorf("the next value has displaced the one that the tasks have: they get %q", got)
	}
	s.follow()
	if want, got := s.versions("db"); want[0] != "c" || got[0] != "c" {
		t.Errorf("with a third value, the tasks want %q and get %q", want, got)
	}
}

// If the tasks did not fail because of the new value, the job gets that after it went back.
func TestAGoodValueOutlivesABadVersion(t *testing.T) {
	s := newSafe(t)
	s.set("pin", "a", 1)
	s.run("db", "pin")
	spec := s.Job("db").Spec
	spec.Command = []string{"crash"}
	put(t, s.Core, s.table, change.Replace(spec, api.WriteOptions{}), s.now)
	j := s.Job("db")
	failed := record.Assignment{State: api.Failed, Hash: j.Hash, Replaces: j.Previous.Template,
		Key: j.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: "a", Writer: "a.b1"}}
	learn(t, s.Core, s.table, &failed, s.now)
	s.set("pin", "b", 1)
	s.follow()
	put(t, s.Core, s.table, change.Of(action.RollBack{Job: "db", ETag: s.Job("db").ETag, Why: "it crashed"}), s.now)
	s.follow()
	if want, _ := s.versions("db"); want[0] != "b" || len(s.Job("db").Spec.Command) > 0 {
		t.Errorf("the tasks run %q with the value %q, want the first version with the new value", s.Job("db").Spec.Command, want)
	}
}

func TestRemovedSecretsAreGone(t *testing.T) {
	s := newSafe(t)
	s.run("db", "pin")
	first := s.set("pin", "secretvalue", 3)
	if _, err := s.Editor().RemoveSecret("pin", s.now); api.CodeOf(err) != api.SecretInUse || !strings.Contains(err.Error(), "db") {
		t.Errorf("removing a secret of a job: %v, want %s and the job", err, api.SecretInUse)
	}
	put(t, s.Core, s.table, change.Remove("db", api.WriteOptions{}), s.now)
	r, err := s.Editor().RemoveSecret("pin", s.now)
	if err != nil || bytes.Contains(r.Value, []byte("secretvalue")) {
		t.Fatalf("the removal is %v, %v, want one without the value", r, err)
	}
	s.take(r)
	s.take(first) // from a node that was away
	if list, err := status.Secrets(s.World(s.now), ""); err != nil || len(list) != 0 {
		t.Errorf("after the removal, there are %v, %v", list, err)
	}
	if _, err := s.Editor().RemoveSecret("pin", s.now); api.CodeOf(err) != api.SecretNotFound {
		t.Errorf("removing it again: %v, want %s", err, api.SecretNotFound)
	}
	again := s.set("pin", "secretvalue", 3) // in the same millisecond
	if list, err := status.Secrets(s.World(s.now), "pin"); err != nil || len(list) != 1 || again.Stamp.Major <= r.Stamp.Major {
		t.Errorf("a new secret of that name is listed as %v, %v", list, err)
	}
}

// The largest values fit into a record, and the one before them only if there is room.
func TestLimitsOfSecrets(t *testing.T) {
	s := newSafe(t)
	const seal = 64 // bytes that sealing adds, at most
	for _, version := range []string{"a", "b"} {
		s.set("big", version, api.MaxSecretSize+seal)
		if list, err := status.Secrets(s.World(s.now), "big"); err != nil || list[0].Version != version {
			t.Errorf("the value %s is listed as %v, %v", version, list, err)
		}
	}
	for i := 1; i < api.MaxSecrets; i++ {
		s.set("x"+strings.Repeat("i", i%50)+string(rune('a'+i/50)), "a", 1)
	}
	if _, err := s.Editor().SetSecret("more", record.SealedValue{Version: "a", Sealed: []byte("a")},
		s.now); api.CodeOf(err) != api.TableFull {
		t.Errorf("one secret too many: %v, want %s", err, api.TableFull)
	}
}

// A record that somebody else has made does no harm.
func TestBrokenSecrets(t *testing.T) {
	for name, r := range map[string]gossip.Record{
		"no JSON":       {Key: "s/x", Value: []byte("x")},
		"no value":      {Key: "s/x", Value: []byte(`{"values":[]}`)},
		"cut off":       {Key: "s/x", Value: []byte(`{"values":[{"version":"a","length":99}]}` + "\nabc")},
		"negative":      {Key: "s/x", Value: []byte(`{"values":[{"version":"a","length":-1}]}` + "\nabc")},
		"a bad name":    {Key: "s/a/b", Value: []byte(`{"values":[{"version":"a"}]}`)},
		"a bad removal": {Key: "s/x", Value: []byte("x"), Removed: true},
	} {
		s := newSafe(t)
		r.Stamp = gossip.Stamp{Major: 5, Writer: "w"}
		s.take(&r)
		if list, err := status.Secrets(s.World(s.now), ""); err != nil || len(list) != 0 {
			t.Errorf("%s: it is listed as %v, %v", name, list, err)
		}
		s.set("x", "a", 1)
		if list, err := status.Secrets(s.World(s.now), "x"); err != nil || len(list) != 1 {
			t.Errorf("%s: a new one is listed as %v, %v", name, list, err)
		}
	}
}
