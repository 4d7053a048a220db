package change_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// setSecret gives a secret a value of that size. The value stands for its sealed form too.
func setSecret(s *nodetest.Node, name, version string, size int) *gossip.Record {
	s.T.Helper()
	r, err := s.Editor().SetSecret(name,
		record.SealedValue{Version: version, Size: size, Sealed: bytes.Repeat([]byte(version), size)}, s.Now)
	if err != nil {
		s.T.Fatal(err)
	}
	s.MustTake(r)
	return r
}

// runWithSecrets creates a job that uses the secrets.
func runWithSecrets(s *nodetest.Node, job string, secrets ...string) {
	spec := api.NewJob()
	spec.Name, spec.Driver = job, "fake"
	for _, name := range secrets {
		spec.Secrets = append(spec.Secrets, api.SecretFile{Secret: name})
	}
	nodetest.Create(s.T, s.Core, s.Replica, spec, s.Now)
}

// followSecrets lets a second pass, and carries out what the node wants to do about secrets.
func followSecrets(s *nodetest.Node) (jobs []string) {
	s.T.Helper()
	s.Now = s.Now.Add(time.Second)
	for _, a := range nodetest.Tick(s.Core, s.Now) {
		if f, ok := a.(action.FollowSecrets); ok {
			nodetest.Put(s.T, s.Core, s.Replica, change.Of(f), s.Now)
			jobs = append(jobs, f.Job)
		}
	}
	return jobs
}

// secretVersions returns which values the tasks of a job should have, and those that they get.
func secretVersions(s *nodetest.Node, job string) (want, got []string) {
	files := s.Table.Job(job).Spec.Secrets
	values, _ := s.Table.SecretsOf(&record.Job{}, files)
	for i, f := range files {
		want, got = append(want, f.Version), append(got, values[i].Version)
	}
	return want, got
}

func TestJobsFollowTheirSecrets(t *testing.T) {
	s := nodetest.New(t)
	runWithSecrets(s, "db", "pin", "conf")
	waits := func() string {
		return status.WhyWaits(s.World(s.Now), s.Table.Job("db"), s.Table.Job("db").Slot(0)).String()
	}
	if why := waits(); !strings.Contains(why, "secrets pin, conf do not exist") {
		t.Errorf("without its secrets, the job waits: %q", why)
	}
	setSecret(s, "conf", "x", 1)
	setSecret(s, "pin", "a", 1)
	hash := s.Table.Job("db").Hash
	if jobs := followSecrets(s); !slices.Equal(jobs, []string{"db"}) || s.Table.Job("db").Hash == hash || waits() != "" {
		t.Errorf("when they exist, %q follow, the hash was %s and is %s, and the job waits: %q",
			jobs, hash, s.Table.Job("db").Hash, waits())
	}
	if jobs := followSecrets(s); len(jobs) > 0 {
		t.Errorf("%q follow again although nothing has changed", jobs)
	}
	if r := setSecret(s, "pin", "a", 1); r != nil {
		t.Errorf("the same value is written again: %v", r)
	}
	setSecret(s, "pin", "b", 1)
	if want, got := secretVersions(s, "db"); want[0] != "a" || got[0] != "a" {
		t.Errorf("until the job has changed, its tasks want %q and get %q, want the earlier value", want, got)
	}
	followSecrets(s)
	if want, got := secretVersions(s, "db"); want[0] != "b" || got[0] != "b" {
		t.Errorf("then they want %q and get %q, want the new value", want, got)
	}

	// A person who sends back what they have read changes nothing.
	spec := s.Table.Job("db").Spec
	spec.Secrets = []api.SecretFile{{Secret: "pin"}, {Secret: "conf", Version: "old"}}
	if r, err := nodetest.NextRecord(s.Core, change.Replace(spec.Spec(), api.WriteOptions{}), s.Now); r != nil || err != nil {
		t.Errorf("the same specification without versions is a change: %v, %v", r, err)
	}
}

// A job whose tasks fail with a new value goes back to the one before it, and stays there until there is
// a third.
func TestAJobGoesBackToAnEarlierValue(t *testing.T) {
	s := nodetest.New(t)
	setSecret(s, "pin", "a", 1)
	runWithSecrets(s, "db", "pin")
	setSecret(s, "pin", "b", 1)
	followSecrets(s)
	nodetest.Put(t, s.Core, s.Replica, change.Of(action.RollBack{Job: "db", ETag: s.Table.Job("db").ETag, Why: "it crashed"}), s.Now)
	if jobs := followSecrets(s); len(jobs) > 0 {
		t.Errorf("%q take the bad value again", jobs)
	}
	if want, got := secretVersions(s, "db"); want[0] != "a" || got[0] != "a" {
		t.Errorf("the tasks want %q and get %q, want the earlier value", want, got)
	}
	setSecret(s, "pin", "c", 1)
	if _, got := secretVersions(s, "db"); got[0] != "a" {
		t.Errorf("the next value has displaced the one that the tasks have: they get %q", got)
	}
	followSecrets(s)
	if want, got := secretVersions(s, "db"); want[0] != "c" || got[0] != "c" {
		t.Errorf("with a third value, the tasks want %q and get %q", want, got)
	}
}

// If the tasks did not fail because of the new value, the job gets that after it went back.
func TestAGoodValueOutlivesABadVersion(t *testing.T) {
	s := nodetest.New(t)
	setSecret(s, "pin", "a", 1)
	runWithSecrets(s, "db", "pin")
	spec := s.Table.Job("db").Spec
	spec.Command = []string{"crash"}
	nodetest.Put(t, s.Core, s.Replica, change.Replace(spec, api.WriteOptions{}), s.Now)
	j := s.Table.Job("db")
	failed := record.Assignment{State: api.Failed, Hash: j.Hash, ReplacedHash: j.Previous.Template,
		Key: j.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: "a", Writer: "a.b1"}}
	nodetest.Learn(t, s.Core, s.Replica, &failed, s.Now)
	setSecret(s, "pin", "b", 1)
	followSecrets(s)
	nodetest.Put(t, s.Core, s.Replica, change.Of(action.RollBack{Job: "db", ETag: s.Table.Job("db").ETag, Why: "it crashed"}), s.Now)
	followSecrets(s)
	if want, _ := secretVersions(s, "db"); want[0] != "b" || len(s.Table.Job("db").Spec.Command) > 0 {
		t.Errorf("the tasks run %q with the value %q, want the first version with the new value", s.Table.Job("db").Spec.Command, want)
	}
}

func TestRemovedSecretsAreGone(t *testing.T) {
	s := nodetest.New(t)
	runWithSecrets(s, "db", "pin")
	first := setSecret(s, "pin", "secretvalue", 3)
	if _, err := s.Editor().RemoveSecret("pin", s.Now); api.CodeOf(err) != api.SecretInUse || !strings.Contains(err.Error(), "db") {
		t.Errorf("removing a secret of a job: %v, want %s and the job", err, api.SecretInUse)
	}
	nodetest.Put(t, s.Core, s.Replica, change.Remove("db", api.WriteOptions{}), s.Now)
	r, err := s.Editor().RemoveSecret("pin", s.Now)
	if err != nil || bytes.Contains(r.Value, []byte("secretvalue")) {
		t.Fatalf("the removal is %v, %v, want one without the value", r, err)
	}
	s.MustTake(r)
	s.MustTake(first) // from a node that was away
	if list, err := status.Secrets(s.World(s.Now), ""); err != nil || len(list) != 0 {
		t.Errorf("after the removal, there are %v, %v", list, err)
	}
	if _, err := s.Editor().RemoveSecret("pin", s.Now); api.CodeOf(err) != api.SecretNotFound {
		t.Errorf("removing it again: %v, want %s", err, api.SecretNotFound)
	}
	again := setSecret(s, "pin", "secretvalue", 3) // in the same millisecond
	if list, err := status.Secrets(s.World(s.Now), "pin"); err != nil || len(list) != 1 || again.Stamp.Major <= r.Stamp.Major {
		t.Errorf("a new secret of that name is listed as %v, %v", list, err)
	}
}

// The largest values fit into a record, and the one before them only if there is room.
func TestLimitsOfSecrets(t *testing.T) {
	s := nodetest.New(t)
	const seal = 64 // bytes that sealing adds, at most
	for _, version := range []string{"a", "b"} {
		setSecret(s, "big", version, api.MaxSecretSize+seal)
		if list, err := status.Secrets(s.World(s.Now), "big"); err != nil || list[0].Version != version {
			t.Errorf("the value %s is listed as %v, %v", version, list, err)
		}
	}
	for i := 1; i < api.MaxSecrets; i++ {
		setSecret(s, "x"+strings.Repeat("i", i%50)+string(rune('a'+i/50)), "a", 1)
	}
	if _, err := s.Editor().SetSecret("more", record.SealedValue{Version: "a", Sealed: []byte("a")},
		s.Now); api.CodeOf(err) != api.TableFull {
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
		s := nodetest.New(t)
		r.Stamp = gossip.Stamp{Major: 5, Writer: "w"}
		s.MustTake(&r)
		if list, err := status.Secrets(s.World(s.Now), ""); err != nil || len(list) != 0 {
			t.Errorf("%s: it is listed as %v, %v", name, list, err)
		}
		setSecret(s, "x", "a", 1)
		if list, err := status.Secrets(s.World(s.Now), "x"); err != nil || len(list) != 1 {
			t.Errorf("%s: a new one is listed as %v, %v", name, list, err)
		}
	}
}

// The secret pin has the value a.
func TestCreateSecretKeepsAnExistingValue(t *testing.T) {
	for name, tt := range map[string]struct {
		secret, version string
		wantWrite       bool
		wantErr         api.Code
	}{
		"a new secret":   {"key", "b", true, ""},
		"the same value": {"pin", "a", false, ""},
		"another value":  {"pin", "b", false, api.SecretExists},
	} {
		s := nodetest.New(t)
		setSecret(s, "pin", "a", 1)

		value := record.SealedValue{Version: tt.version, Size: 1, Sealed: []byte(tt.version)}
		written, err := s.Editor().CreateSecret(tt.secret, value, s.Now)
		if got := written != nil; got != tt.wantWrite || api.CodeOf(err) != tt.wantErr {
			t.Errorf("%s: got a write %t and the error %v, want %t and %q", name, got, err, tt.wantWrite, tt.wantErr)
		}
	}
}
