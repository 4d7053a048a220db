package core_test

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// somebody is a valid id of a node.
const somebody = "12D3KooWGJe13fT97uMcmT5NSDzs1WwGMUXNPbTa2LvHbWwT7cAU"

// encoded returns the record that stores v, and checks that it is valid.
func encoded[T any](t interface{ Fatal(...any) }, encode func(T, time.Time) (gossip.Record, error), v T) gossip.Record {
	r, err := encode(v, planNow)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Check(); err != nil {
		t.Fatal(err)
	}
	return r
}

func drawSlotKey(t *rapid.T) record.SlotKey {
	return record.SlotKey{
		Job:         rapid.StringMatching(`[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?`).Draw(t, "job"),
		Incarnation: rapid.Int64Range(1, 1<<62).Draw(t, "life"), Slot: rapid.IntRange(0, 1e14).Draw(t, "slot"),
	}
}

func TestSlotKeys(t *testing.T) {
	if got, want := record.SlotKey.Record(record.SlotKey{Job: "web", Incarnation: 7, Slot: 3}), "a/web/7/3"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	rapid.Check(t, func(t *rapid.T) {
		k := drawSlotKey(t)
		key := record.SlotKey.Record(k)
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
		"a/web/+7/0", "a/web/07/0", "a/web/7/+0", "a/web/7/00", "a/web/7/1_0", // another spelling of a key would make a second record of the slot
	} {
		if k, err := record.ParseSlotKey(key); err == nil {
			t.Errorf("%q is accepted as the key of slot %+v", key, k)
		} else if len(err.Error()) > 300 || strings.ContainsAny(err.Error(), "\n\x00") {
			t.Errorf("%q: the error is long or has control characters: %q", key, err)
		}
	}
}

func TestRecordRoundTrips(t *testing.T) {
	j := planJob("web", 3)
	prev := api.NewJob()
	prev.Name = "web"
	j.Stopped, j.RestartSeq, j.UpdatedAt, j.Previous = true, 4, planNow.UTC(), &prev
	j.Hash = j.Spec.TemplateHash(4)
	j.Spec = j.Spec.Spec()
	j.Keys, j.Forced = []record.UsedKey{{Key: "a", Request: "b"}}, true
	r := encoded(t, (*record.Job).Record, j)
	j.ETag = core.ETag(r)
	if r.Key != "j/web" || r.Stamp != j.Stamp || r.Removed || r.Time != planNow.UnixMilli() {
		t.Errorf("got record %+v, want key j/web and the stamp and time of the job", r)
	}
	if got, err := record.DecodeJob(r, time.LoadLocation); err != nil || !reflect.DeepEqual(got, j) {
		t.Errorf("got %+v, %v, want %+v", got, err, j)
	}

	code := 3
	a := &record.Assignment{
		State: api.Failed, Hash: "h", Failures: 2, StopFirst: true, RanEpoch: 1, Auction: "x", Auctioneer: "n", Reason: "why", ContainerID: "c", PID: 9,
		ExitCode: &code, Restarts: 3, AcceptedAt: planNow.UTC(), StartedAt: planNow.UTC(), FinishedAt: planNow.UTC(),
		Key: j.Slot(2), Stamp: gossip.Stamp{Major: 5, Mid: "n", Minor: 2, Writer: "n.boot"},
	}
	if got, err := record.DecodeAssignment(encoded(t, (*record.Assignment).Record, a)); err != nil || !reflect.DeepEqual(got, a) {
		t.Errorf("got %+v, %v, want %+v", got, err, a)
	}
	if a.Epoch() != 5 || a.Ran() != 1 || a.Owner() != "n" {
		t.Errorf("got epoch %d, ran %d, owner %s, want 5, 1 and n", a.Epoch(), a.Ran(), a.Owner())
	}

	m := &record.Member{ID: somebody, Name: "one", Address: "127.0.0.1:7071", Labels: map[string]string{"zone": "a"}, OS: "linux", Arch: "arm64",
		Draining: true, Cordoned: true, Given: map[string]string{"zone": "a"},
		Stamp: gossip.Stamp{Major: 8, Mid: core.RemovedMid, Minor: 2, Writer: "n1.b"}, Removed: true}
	if got, err := record.DecodeMember(encoded(t, (*record.Member).Record, m)); err != nil || !reflect.DeepEqual(got, m) {
		t.Errorf("got %+v, %v, want %+v", got, err, m)
	}
}

func TestDecodeMemberRefuses(t *testing.T) {
	for _, key := range []string{"m/n1", "m/", "m/../x", "m/" + somebody + "x", somebody, "j/" + somebody, "m/" + strings.Repeat("1", 1<<10)} {
		r := encoded(t, (*record.Member).Record, &record.Member{ID: somebody, Name: "one", Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "n1.b"}})
		r.Key = key
		if m, err := record.DecodeMember(r); err == nil || len(err.Error()) > 300 {
			t.Errorf("%.80q: got %+v, %v, want a short error", key, m, err)
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	job := encoded(t, (*record.Job).Record, planJob("web", 1))
	slot := encoded(t, (*record.Assignment).Record, &record.Assignment{State: api.Running, Key: record.SlotKey{Job: "web", Incarnation: 7}, Stamp: gossip.Stamp{Major: 1, Mid: "n", Minor: 1, Writer: "n.b"}})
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

// A removed job stays removed, whatever else is written to the same life, and in whatever order the
// records arrive. If the job is created again, its new life wins over all records of the old one.
func TestJobStamps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		life := rapid.Uint64Range(1, 1<<53).Draw(t, "life")
		writer := rapid.StringMatching(`[a-z]{1,3}\.[a-z]{1,3}`)
		update := gossip.Stamp{Major: life, Minor: rapid.Uint64Range(1, math.MaxUint64).Draw(t, "version"), Writer: writer.Draw(t, "writer")}
		removal := gossip.Stamp{Major: life, Mid: core.RemovedMid, Minor: rapid.Uint64Range(1, math.MaxUint64).Draw(t, "removed"), Writer: writer.Draw(t, "remover")}
		if removal.Compare(update) <= 0 {
			t.Fatalf("removal %+v does not win over update %+v", removal, update)
		}
		next := gossip.Stamp{Major: life + 1, Minor: 1, Writer: writer.Draw(t, "creator")}
		if next.Compare(removal) <= 0 {
			t.Fatalf("new life %+v does not win over removal %+v of the old one", next, removal)
		}
		j := planJob("web", 1)
		j.Stamp = next
		gone := planJob("web", 2)
		gone.Stamp, gone.Removed = removal, true
		live := planJob("web", 3)
		live.Stamp = update
		all := []gossip.Record{encoded(t, (*record.Job).Record, j), encoded(t, (*record.Job).Record, gone), encoded(t, (*record.Job).Record, live)}
		x := core.NewIndex(testkit.Quiet())
		for _, r := range rapid.Permutation(all).Draw(t, "order") {
			x.Apply(r)
		}
		if got := x.Job("web"); got == nil || got.Stamp != next || got.Removed || got.Spec.Replicas != 1 {
			t.Fatalf("got job %+v, want the new life", got)
		}
		y := core.NewIndex(testkit.Quiet())
		for _, r := range rapid.Permutation(all[1:]).Draw(t, "order") {
			y.Apply(r)
		}
		if got := y.Job("web"); got == nil || !got.Removed || len(y.Jobs()) != 0 {
			t.Fatalf("got job %+v, want it removed", got)
		}
	})
}

// If the record of a slot is lost, the node writes it again from the label of the container. The
// label loses against every record that the owner wrote in the same epoch, since that knows more,
// and wins over all records of earlier epochs.
func TestLabelStamp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		epoch := rapid.Uint64Range(2, bidding.MaxEpoch-1).Draw(t, "epoch")
		boot := rapid.StringMatching(`[a-z2-7]{8}`)
		l := &reconcile.State{Self: me}
		h := &action.Container{Container: runtime.Container{Labels: runtime.Labels{Epoch: epoch, Boot: boot.Draw(t, "boot")}}}
		label := core.LabelStamp(l, h)
		written := gossip.Stamp{Major: epoch, Mid: string(me), Minor: rapid.Uint64Range(1, math.MaxUint64).Draw(t, "n"), Writer: string(me) + "." + boot.Draw(t, "later boot")}
		if label.Compare(written) >= 0 {
			t.Fatalf("label %+v wins over record %+v of the same epoch", label, written)
		}
		earlier := gossip.Stamp{Major: epoch - 1, Mid: rapid.StringMatching(`[a-z]{1,3}`).Draw(t, "owner"), Minor: math.MaxUint64, Writer: "z"}
		if label.Compare(earlier) <= 0 {
			t.Fatalf("label %+v loses against record %+v of an earlier epoch", label, earlier)
		}
	})
}

func TestRules(t *testing.T) {
	rules := record.Rules()
	j := planJob("web", 2)
	job := encoded(t, (*record.Job).Record, j)
	removed := job
	removed.Removed, removed.Stamp.Mid = true, core.RemovedMid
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

func TestIndex(t *testing.T) {
	x := core.NewIndex(testkit.Quiet())
	j := planJob("web", 2)
	k := j.Slot(1)
	slot := func(epoch, n uint64, owner string) gossip.Record {
		return encoded(t, (*record.Assignment).Record, &record.Assignment{State: api.Running, Key: k, Stamp: gossip.Stamp{Major: epoch, Mid: owner, Minor: n, Writer: owner + ".b"}})
	}
	member := encoded(t, (*record.Member).Record, &record.Member{ID: somebody, Name: "one", Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "n1.b"}})
	for i, step := range []struct {
		r    gossip.Record
		want bool
	}{
		{encoded(t, (*record.Job).Record, j), true}, {encoded(t, (*record.Job).Record, j), false},
		{slot(2, 1, "n1"), true}, {slot(2, 1, "n1"), false}, {slot(1, 9, "n9"), false}, {slot(2, 2, "n1"), true}, {slot(2, 1, "n2"), true}, {slot(3, 1, "n1"), true},
		{member, true}, {member, false}, {gossip.Record{Key: "z/later"}, false},
		{gossip.Record{Key: "j/web", Value: []byte("{"), Stamp: gossip.Stamp{Major: 7, Minor: 9, Writer: "w"}}, false},
	} {
		if got := x.Apply(step.r); got != step.want {
			t.Errorf("step %d, %s %+v: is news: %v, want %v", i, step.r.Key, step.r.Stamp, got, step.want)
		}
	}
	if got := x.Slot(k); got == nil || got.Epoch() != 3 || got.Owner() != "n1" {
		t.Errorf("got slot %+v, want epoch 3 on node n1", got)
	}
	if x.Job("web") == nil || x.Member(somebody) == nil {
		t.Error("the job or the member is missing: an unreadable record must not replace a good one")
	}
	for _, key := range []string{"a/web/07/1", "a/web/7/0", "j/db", "m/n2", "z/later", ""} {
		x.Drop(key)
	}
	if jobs, slots, members := x.Sizes(); jobs != 1 || slots != 1 || members != 1 {
		t.Errorf("after dropping other keys: got %d jobs, %d jobs with slots, %d members, want 1 of each", jobs, slots, members)
	}
	for _, key := range []string{"a/web/7/1", "j/web", "m/" + somebody} {
		x.Drop(key)
	}
	if jobs, slots, members := x.Sizes(); jobs+slots+members != 0 {
		t.Errorf("after dropping all keys: got %d jobs, %d jobs with slots, %d members, want none", jobs, slots, members)
	}
}

func TestWants(t *testing.T) {
	j := planJob("web", 2)
	stopped, removed := *j, *j
	stopped.Stopped, removed.Removed = true, true
	for what, test := range map[string]struct {
		j    *record.Job
		i    int
		want bool
	}{
		"first": {j, 0, true}, "last": {j, 1, true}, "beyond": {j, 2, false}, "stopped": {&stopped, 0, false}, "removed": {&removed, 0, false}, "none": {nil, 0, false},
	} {
		if got := test.j.Wants(test.i); got != test.want {
			t.Errorf("%s: got %v, want %v", what, got, test.want)
		}
	}
}

// planAround plans and reconciles with the records in x. They come from other nodes, so whatever
// they say must not cause a panic.
func planAround(x core.Index, now time.Time) {
	w := world.World{
		Self: "n", Now: now, Jobs: x.Jobs(), Slots: x.Slot, Changed: func(record.SlotKey) time.Time { return now.Add(-time.Hour) },
		Nodes:  map[api.NodeID]*world.Node{"n": {ID: "n", Alive: true, State: world.StateReady}},
		Memory: map[record.SlotKey]*world.Memory{}, Auctions: map[string]bool{},
	}
	observe(&w)
	_ = words(plan.Plan(&w))
	l := reconcile.State{
		Self: "n", Now: now, Jobs: map[string]*record.Job{}, Slots: map[record.SlotKey]*record.Assignment{}, Busy: map[record.SlotKey]bool{}, IncarnationsKnown: true,
		Trusted: func(api.NodeID) bool { return true }, Changed: w.Changed,
	}
	for _, j := range w.Jobs {
		l.Jobs[j.Spec.Name] = j
		for i := range 3 {
			if a := x.Slot(j.Slot(i)); a != nil {
				l.Slots[j.Slot(i)] = a
			}
		}
	}
	_ = words(reconcile.Reconcile(&l))
}

func FuzzDecodeJob(f *testing.F) {
	good, err := json.Marshal(planJob("web", 2))
	if err != nil {
		f.Fatal(err)
	}
	for _, value := range []string{string(good), "null", "{}", `{"spec":{"name":"web","replicas":-1}}`, `{"spec":{"name":"web","start_timeout":"-1s"},"restart_seq":1}`, `{"spec":null,"previous":null}`} {
		f.Add("j/web", []byte(value), uint64(7), "")
	}
	f.Add("j/web", good, uint64(math.MaxUint64), "removed")
	f.Fuzz(func(t *testing.T, key string, value []byte, life uint64, mid string) {
		r := gossip.Record{Key: key, Value: value, Stamp: gossip.Stamp{Major: life, Mid: mid, Minor: 1, Writer: "w"}, Removed: mid != ""}
		if r.Check() != nil {
			return
		}
		x := core.NewIndex(testkit.Quiet())
		x.Apply(r)
		x.Apply(encoded(t, (*record.Assignment).Record, &record.Assignment{State: api.Running, Key: record.SlotKey{Job: "web", Incarnation: 7}, Stamp: gossip.Stamp{Major: 1, Mid: "n", Minor: 1, Writer: "n.b"}}))
		for _, j := range x.Jobs() {
			if key != record.JobKey(j.Spec.Name) || !api.ValidJobName(j.Spec.Name) || j.Incarnation() < 0 || j.Spec.Replicas > api.MaxReplicas {
				t.Errorf("%q was read as %+v", key, j)
			}
		}
		planAround(x, planNow)
	})
}

func FuzzDecodeAssignment(f *testing.F) {
	for _, value := range []string{`{"state":"running","template_hash":"x"}`, `{"state":"accepted","restarts":-1,"failures":-1}`, `{"state":"failed","failures":9223372036854775807}`,
		"null", `{"state":"complete","ran_epoch":3}`, `{"state":"?","exit_code":null,"started_at":"0001-01-01T00:00:00Z"}`} {
		f.Add("a/web/7/0", []byte(value), uint64(1), "n")
	}
	f.Add("a/web/07/0", []byte("{}"), uint64(math.MaxUint64), "")
	f.Fuzz(func(t *testing.T, key string, value []byte, epoch uint64, owner string) {
		r := gossip.Record{Key: key, Value: value, Stamp: gossip.Stamp{Major: epoch, Mid: owner, Minor: 1, Writer: "w"}}
		if r.Check() != nil {
			return
		}
		x := core.NewIndex(testkit.Quiet())
		x.Apply(encoded(t, (*record.Job).Record, planJob("web", 2)))
		news := x.Apply(r)
		if k, err := record.ParseSlotKey(key); err == nil && news && record.SlotKey.Record(k) != key {
			t.Errorf("%q was read as the record of %s", key, record.SlotKey.Record(k))
		}
		planAround(x, planNow)
	})
}

func TestKeys(t *testing.T) {
	keys := []string{record.JobKey("web"), record.MemberKey("n1"), record.SlotKey.Record(record.SlotKey{Job: "web", Incarnation: 7})}
	if want := []string{"j/web", "m/n1", "a/web/7/0"}; !slices.Equal(keys, want) {
		t.Errorf("got %q, want %q", keys, want)
	}
	if got, want := fmt.Sprint(record.SlotKey{Job: "web", Incarnation: 7, Slot: 3}), "web.3"; got != want {
		t.Errorf("a slot prints as %q, want %q", got, want)
	}
}

// An ETag consists of the version of a job and a hash, and no two writes have the same one.
func TestETags(t *testing.T) {
	base := planJob("web", 3)
	seen := map[string]string{}
	for what, change := range map[string]func(*record.Job){
		"unchanged":        func(*record.Job) {},
		"another writer":   func(j *record.Job) { j.Stamp.Writer = "other" },
		"another life":     func(j *record.Job) { j.Stamp.Major++ },
		"another version":  func(j *record.Job) { j.Stamp.Minor++ },
		"other replicas":   func(j *record.Job) { j.Spec.Replicas++ },
		"stopped":          func(j *record.Job) { j.Stopped = true },
		"restarted":        func(j *record.Job) { j.RestartSeq++ },
		"removed for good": func(j *record.Job) { j.Stamp.Mid = core.RemovedMid },
	} {
		j := *base
		change(&j)
		got := core.ETag(encoded(t, (*record.Job).Record, &j))
		if other := seen[got]; other != "" {
			t.Errorf("%s, and %s: both have ETag %s", what, other, got)
		}
		if want := fmt.Sprintf("%d-", j.Version()); !strings.HasPrefix(got, want) || len(got) != len(want)+8 {
			t.Errorf("%s: got ETag %s, want %s and eight digits", what, got, want)
		}
		seen[got] = what
	}
}

// A later release may write records that this one cannot read. The node then works with the last
// version that it could read, and with what the key and the stamp of the record say.
func TestUnreadableRecords(t *testing.T) {
	x := core.NewIndex(testkit.Quiet())
	stamp := func(minor uint64) gossip.Stamp { return gossip.Stamp{Major: 7, Minor: minor, Writer: "n1.b"} }
	first := encoded(t, (*record.Job).Record, planJob("web", 2))
	first.Stamp = stamp(1)
	x.Apply(first)
	future := gossip.Record{Key: "j/web", Value: []byte(`{"format":99}`), Stamp: stamp(2)}
	if x.Apply(future); x.Job("web") == nil || !x.Unread("web") {
		t.Errorf("after an unreadable version: got %+v, want the version before it, and that it is known to be old", x.Job("web"))
	}
	later := future
	later.Stamp.Major = 8
	other := core.NewIndex(testkit.Quiet())
	if other.Apply(first); other.Apply(later) || other.Job("web") != nil || !other.Unread("web") {
		t.Errorf("after an unreadable record of a new life: got %+v, want no job, since the old life is over", other.Job("web"))
	}
	if other.Apply(first); other.Job("web") != nil {
		t.Error("a record of the old life has replaced the unreadable record of the new one")
	}
	readable := first
	readable.Stamp = stamp(3)
	if x.Apply(readable); x.Job("web") == nil || x.Unread("web") {
		t.Error("the readable version after the unreadable one is not used")
	}
	gone := gossip.Record{Key: "j/web", Value: []byte("?"), Stamp: gossip.Stamp{Major: 7, Mid: core.RemovedMid, Minor: 4, Writer: "n1.b"}, Removed: true}
	if x.Apply(gone); x.Job("web") == nil || !x.Job("web").Removed || x.Unread("web") {
		t.Errorf("after an unreadable removal: got %+v, want the job removed", x.Job("web"))
	}
	x.Apply(gossip.Record{Key: "j/api", Value: []byte("?"), Stamp: stamp(1)})
	if x.Drop("j/api"); x.Unread("api") {
		t.Error("a job that has left the table still counts as unreadable")
	}

	k := record.SlotKey{Job: "web", Incarnation: 7, Slot: 1}
	x.Apply(gossip.Record{Key: record.SlotKey.Record(k), Value: []byte(`{"state":"hibernating"}`), Stamp: gossip.Stamp{Major: 5, Mid: "n2", Minor: 1, Writer: "n2.b"}})
	if a := x.Slot(k); a == nil || !a.Unreadable || a.Epoch() != 5 || a.Owner() != "n2" || !a.State.Live() {
		t.Errorf("unreadable record of a slot: got %+v, want its epoch, its owner and a live state", a)
	}
	x.Apply(gossip.Record{Key: record.MemberKey(somebody), Value: []byte(`[]`), Stamp: stamp(1)})
	if m := x.Member(somebody); m == nil || m.Removed {
		t.Errorf("unreadable record of a member: got %+v, want a member", m)
	}
}

// If a node cannot read the record of a job, it leaves the containers of that job alone. It ends
// only containers of jobs that nobody knows, and of earlier lives.
func TestContainersOfAnUnreadableJob(t *testing.T) {
	held := action.Container{Driver: "process", Container: runtime.Container{ID: "c", State: runtime.Running,
		Labels: runtime.Labels{Job: "web", Life: 7, Slot: 0, Epoch: 2, Node: "me"}}}
	ended := held
	ended.ID, ended.State = "d", runtime.Exited
	unread := false
	l := &reconcile.State{Self: "me", Now: planNow, Jobs: map[string]*record.Job{}, Slots: map[record.SlotKey]*record.Assignment{}, Containers: []action.Container{held, ended},
		Unreadable: func(string) (int64, bool) { return 7, unread }, Trusted: func(api.NodeID) bool { return true }, IncarnationsKnown: true, Changed: func(record.SlotKey) time.Time { return planNow }}
	if got := words(reconcile.Reconcile(l)); len(got) != 2 {
		t.Errorf("job that nobody knows: got %q, want one container stopped and the other removed", got)
	}
	unread = true
	if got := words(reconcile.Reconcile(l)); len(got) != 0 {
		t.Errorf("job that cannot be read: got %q, want nothing", got)
	}
	l.Unreadable = func(string) (int64, bool) { return 8, true }
	if got := words(reconcile.Reconcile(l)); len(got) != 2 {
		t.Errorf("earlier life of a job that cannot be read: got %q, want one container stopped and the other removed", got)
	}
}

// A job written by a later release may have fields that this one ignores. A hash computed without
// them would differ, and the node would replace all tasks of the job. So the node takes the hash
// that the writer has stored.
func TestStoredHashIsUsed(t *testing.T) {
	r := encoded(t, (*record.Job).Record, planJob("web", 2))
	r.Value = []byte(`{"spec":{"name":"web","driver":"process","command":["sleep"],"gpu":1},"template_hash":"of-the-future","colour":"red"}`)
	j, err := record.DecodeJob(r, time.LoadLocation)
	if err != nil || j.Hash != "of-the-future" || j.Unknown == "" {
		t.Errorf("got %+v, %v, want the stored hash, and the unknown field", j, err)
	}
	r.Value = []byte(`{"spec":{"name":"web","driver":"process","command":["sleep"]}}`)
	if j, err = record.DecodeJob(r, time.LoadLocation); err != nil || j.Hash != j.Spec.TemplateHash(0) || j.Unknown != "" {
		t.Errorf("got %+v, %v, want the hash of the specification", j, err)
	}
}

// A node writes its member record again only if a field has changed. The test changes each field.
func TestSameMember(t *testing.T) {
	base := record.Member{Labels: map[string]string{}}
	if again := (record.Member{Given: map[string]string{}}); !core.SameMember(&base, &again) {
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
		case int:
			field.SetInt(1)
		case time.Time:
			field.Set(reflect.ValueOf(planNow))
		case map[string]string:
			field.Set(reflect.ValueOf(map[string]string{"a": "b"}))
		default:
			t.Fatalf("this test cannot change %s, which is a %T", name, v)
		}
		if core.SameMember(&base, &changed) {
			t.Errorf("two records with different %s count as the same", name)
		}
	}
}
