package record_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func drawSlotKey(t *rapid.T) record.SlotKey {
	return record.SlotKey{
		Job:         rapid.StringMatching(`[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?`).Draw(t, "job"),
		Incarnation: rapid.Int64Range(1, 1<<62).Draw(t, "life"), Slot: rapid.IntRange(0, 1e14).Draw(t, "slot"),
	}
}

func TestSlotKeys(t *testing.T) {
	if got, want := record.SlotKey.TableKey(record.SlotKey{Job: "web", Incarnation: 7, Slot: 3}), "a/web/7/3"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	rapid.Check(t, func(t *rapid.T) {
		k := drawSlotKey(t)
		key := record.SlotKey.TableKey(k)
		if got, err := record.ParseSlotKey(key); err != nil || got != k {
			t.Fatalf("%+v became %q became %+v, %v", k, key, got, err)
		}
		if got, want := record.Rules().Parent(key), record.JobKey(k.Job); got != want {
			t.Fatalf("parent of %s: got %q, want %q", key, got, want)
		}
	})
}

func TestHostileSlotKeys(t *testing.T) {
	for _, key := range []string{
		"", "a", "a/", "a/web", "a/web/7", "a/web/7/", "a/web/7/0/", "a/web/7/0/1", "b/web/7/0", "A/web/7/0", " a/web/7/0", "a/web/7/0 ",
		"a//7/0", "a/Web/7/0", "a/we.b/7/0", "a/../7/0", "a/-/7/0", "a/web\x00/7/0", "a/web/7/0\n", "a/" + strings.Repeat("w", 64) + "/7/0",
		"a/web/x/0", "a/web/7.0/0", "a/web/0x7/0", "a/web/9223372036854775808/0", "a/web/-7/0",
		"a/web/7/-1", "a/web/7/-0", "a/web/7/128063081818016", "a/web/7/99999999999999999999", "a/web/7/1e3", "a/web/7/٣",
		// another spelling of a key would make a second record of the slot
		"a/web/+7/0", "a/web/07/0", "a/web/7/+0", "a/web/7/00", "a/web/7/1_0",
	} {
		if k, err := record.ParseSlotKey(key); err == nil {
			t.Errorf("%q is accepted as the key of slot %+v", key, k)
		} else if len(err.Error()) > 300 || strings.ContainsAny(err.Error(), "\n\x00") {
			t.Errorf("%q: the error is long or has control characters: %q", key, err)
		}
	}
}

func TestRecordRoundTrips(t *testing.T) {
	j := nodetest.Job("web", 3)
	prev := api.NewJob()
	prev.Name = "web"
	j.Stopped, j.RestartSeq, j.UpdatedAt, j.Previous = true, 4, nodetest.Now.UTC(), &prev
	j.Hash = j.Spec.TemplateHash(4)
	j.Spec = j.Spec.Spec()
	j.Keys, j.ForceRemoved = []record.UsedKey{{Key: "a", Request: "b"}}, true
	r := nodetest.Encode(t, (*record.Job).Record, j)
	j.ETag = record.ETagOf(r)
	if r.Key != "j/web" || r.Stamp != j.Stamp || r.Removed || r.Time != nodetest.Now.UnixMilli() {
		t.Errorf("got record %+v, want key j/web and the stamp and time of the job", r)
	}
	if got, err := record.DecodeJob(r, time.LoadLocation); err != nil || !reflect.DeepEqual(got, j) {
		t.Errorf("got %+v, %v, want %+v", got, err, j)
	}

	code := 3
	a := &record.Assignment{
		State: api.Failed, Hash: "h", Failures: 2, StopFirst: true, RanEpoch: 1,
		AuctionID: "x", Auctioneer: "n", Reason: "why", ContainerID: "c", PID: 9,
		ExitCode: &code, Restarts: 3, AcceptedAt: nodetest.Now.UTC(), StartedAt: nodetest.Now.UTC(), FinishedAt: nodetest.Now.UTC(),
		Key: j.Slot(2), Stamp: gossip.Stamp{Major: 5, Mid: "n", Minor: 2, Writer: "n.boot"},
	}
	if got, err := record.DecodeAssignment(nodetest.Encode(t, (*record.Assignment).Record, a)); err != nil || !reflect.DeepEqual(got, a) {
		t.Errorf("got %+v, %v, want %+v", got, err, a)
	}
	if a.Epoch() != 5 || a.RunEpoch() != 1 || a.Owner() != "n" {
		t.Errorf("got epoch %d, ran %d, owner %s, want 5, 1 and n", a.Epoch(), a.RunEpoch(), a.Owner())
	}

	m := &record.Member{ID: nodetest.Somebody, Name: "one", Address: "127.0.0.1:7071",
		Labels: map[string]string{"zone": "a"}, OS: "linux", Arch: "arm64",
		Draining: true, Cordoned: true, UserLabels: map[string]string{"zone": "a"},
		Stamp: gossip.Stamp{Major: 8, Mid: record.RemovedMid, Minor: 2, Writer: "n1.b"}, Removed: true}
	if got, err := record.DecodeMember(nodetest.Encode(t, (*record.Member).Record, m)); err != nil || !reflect.DeepEqual(got, m) {
		t.Errorf("got %+v, %v, want %+v", got, err, m)
	}
}

func TestDecodeMemberRefuses(t *testing.T) {
	for _, key := range []string{"m/n1", "m/", "m/../x", "m/" + nodetest.Somebody + "x",
		nodetest.Somebody, "j/" + nodetest.Somebody, "m/" + strings.Repeat("1", 1<<10)} {
		r := nodetest.Encode(t, (*record.Member).Record,
			&record.Member{ID: nodetest.Somebody, Name: "one", Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "n1.b"}})
		r.Key = key
		if m, err := record.DecodeMember(r); err == nil || len(err.Error()) > 300 {
			t.Errorf("%.80q: got %+v, %v, want a short error", key, m, err)
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	job := nodetest.Encode(t, (*record.Job).Record, nodetest.Job("web", 1))
	slot := nodetest.Encode(t, (*record.Assignment).Record, &record.Assignment{State: api.Running,
		Key: record.SlotKey{Job: "web", Incarnation: 7}, Stamp: gossip.Stamp{Major: 1, Mid: "n", Minor: 1, Writer: "n.b"}})
	for what, change := range map[string]func(*gossip.Record){
		"no value":                    func(r *gossip.Record) { r.Value = nil },
		"null":                        func(r *gossip.Record) { r.Value = []byte("null") },
		"broken JSON":                 func(r *gossip.Record) { r.Value = []byte("{") },
		"an array":                    func(r *gossip.Record) { r.Value = []byte("[]") },
		"the key of another job":      func(r *gossip.Record) { r.Key = "j/db" },
		"no name":                     func(r *gossip.Record) { r.Key, r.Value = "j/", []byte("{}") },
		"a path as its name":          func(r *gossip.Record) { r.Key, r.Value = "j/../x", []byte(`{"spec":{"name":"../x"}}`) },
		"a life above the limit":      func(r *gossip.Record) { r.Stamp.Major = 1<<62 + 1 },
		"a wrong type":                func(r *gossip.Record) { r.Value = []byte(`{"spec":{"name":"web","replicas":"many"}}`) },
		"too many replicas":           func(r *gossip.Record) { r.Value = []byte(`{"spec":{"name":"web","replicas":100001}}`) },
		"negative replicas":           func(r *gossip.Record) { r.Value = []byte(`{"spec":{"name":"web","replicas":-1}}`) },
		"an unknown type":             func(r *gossip.Record) { r.Value = []byte(`{"spec":{"name":"web","type":"cron"}}`) },
		"an unknown partition policy": func(r *gossip.Record) { r.Value = []byte(`{"spec":{"name":"web","on_partition":"vote"}}`) },
		"negative resources":          func(r *gossip.Record) { r.Value = []byte(`{"spec":{"name":"web","resources":{"cpus":-1}}}`) },
		"a port above 65535":          func(r *gossip.Record) { r.Value = []byte(`{"spec":{"name":"web","ports":[{"published":99999}]}}`) },
		"a start timeout of zero":     func(r *gossip.Record) { r.Value = []byte(`{"spec":{"name":"web","start_timeout":"0s"}}`) },
		"a later format":              func(r *gossip.Record) { r.Value = []byte(`{"spec":{"name":"web"},"format":99}`) },
		"a hash of 200 bytes": func(r *gossip.Record) {
			r.Value = []byte(`{"spec":{"name":"web"},"template_hash":"` + strings.Repeat("x", 200) + `"}`)
		},
		"two JSON values": func(r *gossip.Record) { r.Value = []byte(`{"spec":{"name":"web"}} {}`) },
	} {
		r := job
		change(&r)
		if j, err := record.DecodeJob(r, time.LoadLocation); err == nil {
			t.Errorf("job record with %s: decoded as %+v", what, j)
		}
	}
	for what, change := range map[string]func(*gossip.Record){
		"no value":                    func(r *gossip.Record) { r.Value = nil },
		"broken JSON":                 func(r *gossip.Record) { r.Value = []byte("x") },
		"a wrong type":                func(r *gossip.Record) { r.Value = []byte(`{"state":1}`) },
		"the key of a job":            func(r *gossip.Record) { r.Key = "j/web" },
		"another spelling of its key": func(r *gossip.Record) { r.Key = "a/web/07/0" },
		"an unknown state":            func(r *gossip.Record) { r.Value = []byte(`{"state":"hibernating"}`) },
	} {
		r := slot
		change(&r)
		if a, err := record.DecodeAssignment(r); err == nil {
			t.Errorf("slot record with %s: decoded as %+v", what, a)
		}
	}
	// The pause before the next attempt is computed from these counts.
	slot.Value = []byte(`{"state":"running","failures":-5,"restarts":-1}`)
	if a, err := record.DecodeAssignment(slot); err != nil || a.Failures != 0 || a.Restarts != 0 {
		t.Errorf("negative counts: got %+v, %v, want zeros", a, err)
	}
}

func TestRules(t *testing.T) {
	rules := record.Rules()
	j := nodetest.Job("web", 2)
	job := nodetest.Encode(t, (*record.Job).Record, j)
	removed := job
	removed.Removed, removed.Stamp.Mid = true, record.RemovedMid
	newer := job
	newer.Stamp.Major = 8
	for _, test := range []struct {
		what   string
		key    string
		parent gossip.Record
		want   bool
	}{
		{"slot of the job", "a/web/7/0", job, true},
		{"slot that is not wanted any more", "a/web/7/9", job, true},
		{"slot of a removed job: its task may still report its end", "a/web/7/0", removed, true},
		{"slot of an earlier life of the job", "a/web/7/0", newer, false},
		{"slot of a later life of the job", "a/web/8/0", job, false},
		{"slot without a job", "a/web/7/0", gossip.Record{}, false},
		{"slot of life 0 without a job", "a/web/0/0", gossip.Record{}, false},
		{"slot key without life and slot", "a/web", job, false},
		{"another spelling of a slot key", "a/web/07/0", job, false},
		{"job", "j/web", gossip.Record{}, true},
		{"member", "m/n1", gossip.Record{}, true},
		{"unknown kind of record, which a later release may add", "z/whatever", gossip.Record{}, true},
	} {
		if got := rules.Keep(gossip.Record{Key: test.key}, test.parent); got != test.want {
			t.Errorf("keep %s (%s): got %v, want %v", test.what, test.key, got, test.want)
		}
	}
	for key, want := range map[string]string{"a/web/7/0": "j/web", "j/web": "", "m/n1": "", "z/x": "", "a/web/07/0": "", "a/": ""} {
		if got := rules.Parent(key); got != want {
			t.Errorf("parent of %s: got %q, want %q", key, got, want)
		}
		if rules.Parent(rules.Parent(key)) != "" {
			t.Errorf("the parent of %s has a parent", key)
		}
	}
	for what, test := range map[string]struct {
		r    gossip.Record
		born int64
		ok   bool
	}{
		"job":         {job, 7, true},
		"removed job": {removed, 0, false},
		"slot":        {gossip.Record{Key: "a/web/7/0", Stamp: gossip.Stamp{Major: 1}}, 0, false},
		"member":      {gossip.Record{Key: "m/n1", Stamp: gossip.Stamp{Major: 9}}, 0, false},
	} {
		if born, ok := rules.Created(test.r); born != test.born || ok != test.ok {
			t.Errorf("creation time of a %s: got %d, %v, want %d, %v", what, born, ok, test.born, test.ok)
		}
	}
}

func TestWants(t *testing.T) {
	j := nodetest.Job("web", 2)
	stopped, removed := *j, *j
	stopped.Stopped, removed.Removed = true, true
	for what, test := range map[string]struct {
		j    *record.Job
		i    int
		want bool
	}{
		"first": {j, 0, true}, "last": {j, 1, true}, "beyond": {j, 2, false},
		"stopped": {&stopped, 0, false}, "removed": {&removed, 0, false}, "none": {nil, 0, false},
	} {
		if got := test.j.WantsSlot(test.i); got != test.want {
			t.Errorf("%s: got %v, want %v", what, got, test.want)
		}
	}
}

func TestKeys(t *testing.T) {
	keys := []string{record.JobKey("web"), record.MemberKey("n1"), record.SlotKey.TableKey(record.SlotKey{Job: "web", Incarnation: 7})}
	if want := []string{"j/web", "m/n1", "a/web/7/0"}; !slices.Equal(keys, want) {
		t.Errorf("got %q, want %q", keys, want)
	}
	if got, want := fmt.Sprint(record.SlotKey{Job: "web", Incarnation: 7, Slot: 3}), "web.3"; got != want {
		t.Errorf("a slot prints as %q, want %q", got, want)
	}
}

// An ETag consists of the version of a job and a hash, and no two writes have the same one.
func TestETags(t *testing.T) {
	base := nodetest.Job("web", 3)
	seen := map[string]string{}
	for what, change := range map[string]func(*record.Job){
		"unchanged":        func(*record.Job) {},
		"another writer":   func(j *record.Job) { j.Stamp.Writer = "other" },
		"another life":     func(j *record.Job) { j.Stamp.Major++ },
		"another version":  func(j *record.Job) { j.Stamp.Minor++ },
		"other replicas":   func(j *record.Job) { j.Spec.Replicas++ },
		"stopped":          func(j *record.Job) { j.Stopped = true },
		"restarted":        func(j *record.Job) { j.RestartSeq++ },
		"removed for good": func(j *record.Job) { j.Stamp.Mid = record.RemovedMid },
	} {
		j := *base
		change(&j)
		got := record.ETagOf(nodetest.Encode(t, (*record.Job).Record, &j))
		if other := seen[got]; other != "" {
			t.Errorf("%s, and %s: both have ETag %s", what, other, got)
		}
		if want := fmt.Sprintf("%d-", j.Version()); !strings.HasPrefix(got, want) || len(got) != len(want)+8 {
			t.Errorf("%s: got ETag %s, want %s and eight digits", what, got, want)
		}
		seen[got] = what
	}
}

// A job written by a later release may have fields that this one ignores. A hash computed without
// them would differ, and the node would replace all tasks of the job. So the node takes the hash
// that the writer has stored.
func TestStoredHashIsUsed(t *testing.T) {
	r := nodetest.Encode(t, (*record.Job).Record, nodetest.Job("web", 2))
	r.Value = []byte(
		`{"spec":{"name":"web","driver":"process","command":["sleep"],"gpu":1},"template_hash":"of-the-future","colour":"red"}`)
	j, err := record.DecodeJob(r, time.LoadLocation)
	if err != nil || j.Hash != "of-the-future" || j.UnknownField != `"gpu"` {
		t.Errorf("got %+v, %v, want the stored hash, and the unknown field", j, err)
	}
	r.Value = []byte(`{"spec":{"name":"web","driver":"process","command":["sleep"]}}`)
	j, err = record.DecodeJob(r, time.LoadLocation)
	if err != nil || j.Hash != j.Spec.TemplateHash(0) || j.UnknownField != "" {
		t.Errorf("got %+v, %v, want the hash of the specification", j, err)
	}
}

// A node writes its member record again only if a field has changed. The test changes each field.
func TestSameMember(t *testing.T) {
	base := record.Member{Labels: map[string]string{}}
	if again := (record.Member{UserLabels: map[string]string{}}); !(*record.Member).SameContent(&base, &again) {
		t.Error("a record with nil labels differs from one with empty labels")
	}
	for i := range reflect.TypeFor[record.Member]().NumField() {
		changed := base
		field, name := reflect.ValueOf(&changed).Elem().Field(i), reflect.TypeFor[record.Member]().Field(i).Name
		if name == "ID" || name == "Stamp" || name == "By" {
			continue // they say which version it is, and whose
		}
		switch v := field.Interface().(type) {
		case string:
			field.SetString("x")
		case bool:
			field.SetBool(!v)
		case int, api.Bytes, api.CPUs:
			field.SetInt(1)
		case time.Time:
			field.Set(reflect.ValueOf(nodetest.Now))
		case map[string]string:
			field.Set(reflect.ValueOf(map[string]string{"a": "b"}))
		default:
			t.Fatalf("this test cannot change %s, which is a %T", name, v)
		}
		if (*record.Member).SameContent(&base, &changed) {
			t.Errorf("two records with different %s count as the same", name)
		}
	}
}
