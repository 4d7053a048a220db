package backup

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/identity"
)

// rebuilt returns what a node of the cluster that is made of b knows.
func rebuilt(t *testing.T, b *Backup, key identity.Secret) (*world.World, []gossip.Record, *Report) {
	t.Helper()
	recs, report, err := Rebuild(b, Founder{Node: founder, Seal: key.Seal, Now: now})
	testkit.Must(t, err)
	x := index.New(founder, now, time.LoadLocation, testkit.Quiet())
	for _, r := range recs {
		x.Apply(r, now)
	}
	if len(x.UnreadableJobs) > 0 {
		t.Fatalf("jobs that cannot be read: %v", x.UnreadableJobs)
	}
	return &world.World{
		Index: x, Now: now, Volumes: x.VolumesNamed, AssignmentOf: x.Slot, PinRecord: func(k record.PinKey) *record.Pin { return x.Pins[k] },
	}, recs, report
}

// checkExample checks the cluster that is made of a backup of [example].
func checkExample(t *testing.T, b *Backup) {
	t.Helper()
	w, recs, report := rebuilt(t, b, newKey)
	want := &Report{
		Jobs: []string{"cache", "db", "files", "logs", "nightly", "web"}, Secrets: []string{api.LoginPrefix + "registry.example", "password"},
		Volumes: []Data{{Name: "pgdata", Node: "first", Copies: []string{"second"}}, {Name: "positions", Node: "first"}},
		Dirs:    []Data{{Name: "/srv/files", Task: "files.0", Node: "second"}},
		Unnamed: []Data{{Name: "/var/cache", Task: "cache.0", Node: "first"}},
		Images:  []string{"app:1"}, Unheld: []string{"cache", "logs"}, Receivers: []string{"chat"},
		Bound: []Binding{
			{"db", "volume pgdata on first"},
			{"files", "constraint node.id==" + string(second) + " (second)"}, {"files", "directory /srv/files on second"},
		},
		Tokens:  []api.Token{{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}}},
		LeftOut: []string{`"x/later": record type is unknown to this version of orch`},
	}
	slices.Sort(want.Secrets)
	if !reflect.DeepEqual(report, want) {
		t.Errorf("the report:\ngot  %+v\nwant %+v", report, want)
	}
	x := w.Index
	if len(x.Members) != 1 || x.Members[founder] == nil || len(x.Tokens)+x.Slots.Len() > 0 {
		t.Errorf("got members %v, tokens %v and slots %v, want only the founder", x.Members, x.Tokens, x.Slots)
	}
	for name, j := range x.Jobs.All() {
		if j.ShouldRun() || w.IsDue(j) {
			t.Errorf("job %s is not stopped", name)
		}
		if got, want := w.AbsentHolders(j, j.Slot(0)) != nil, slices.Contains([]string{"db", "files"}, name); got != want {
			t.Errorf("%s waits for data: got %t, want %t", name, got, want)
		}
	}
	for _, v := range x.VolumeRecords {
		if !v.AwaitsRestore() || v.Incarnation != 0 || v.Quorum != nil {
			t.Errorf("the record %+v lets a node act on an old volume", v)
		}
	}
	web := x.Job("web")
	if got := web.LimitingToken(); got == nil || got.Name != "ci" {
		t.Errorf("the rights of web: got those of %v, want those of ci", got)
	}
	for want, spec := range map[string]*api.Job{"current": &web.Spec, "earlier": web.Previous} {
		v := x.Secret("password").Value(spec.Secrets[0].Version)
		if v == nil || v.Version != newKey.Seal("password", []byte(want)).Version {
			t.Fatalf("the %s value: got %v, want one with a version under the new key", want, v)
		}
		if got, err := newKey.Open("password", *v); string(got) != want {
			t.Errorf("the value of the secret: got %q and %v, want %q", got, err, want)
		}
	}
	login := x.Secret(api.LoginPrefix + "registry.example")
	if got, err := newKey.Open(login.Name, login.Values[0]); string(got) != "me:mine" {
		t.Errorf("the login: got %q and %v, want me:mine", got, err)
	}
	chat := x.Receivers["chat"]
	if got, err := newKey.Open(record.ReceiverSealName("chat"), chat.SealedURL()); string(got) != "https://chat.example/hook" || !chat.Disabled {
		t.Errorf("the receiver: got %q, %v and off %t, want its URL, and off", got, err, chat.Disabled)
	}
	for _, r := range recs {
		if old := oldKey.Seal("password", []byte("current")).Version; bytes.Contains(r.Value, []byte(old)) {
			t.Errorf("%s has a hash under the old key", r.Key)
		}
	}
}

func TestRebuild(t *testing.T) {
	b := example(t)
	before, err := Encode(b, "")
	testkit.Must(t, err)
	checkExample(t, b)
	if after, _ := Encode(b, ""); !bytes.Equal(before, after) {
		t.Error("Rebuild has changed the backup")
	}
}

func TestWhyATaskWaits(t *testing.T) {
	b := example(t)
	database := &record.Job{Spec: api.NewJob(), Stamp: record.Writer(first + ".boot").FirstStamp(uint64(then.UnixMilli()))}
	database.Spec.Name, database.Spec.Driver, database.Spec.Image, database.Spec.Replicas = "mysql", "docker", "mysql:8", 1
	jobRecord, err := database.Record(then)
	testkit.Must(t, err)
	owned := gossip.Stamp{Major: 1, Mid: string(first), Minor: 1, Writer: database.Stamp.Writer}
	task := &record.Assignment{State: api.Running, AnonymousVolumes: "/var/lib/mysql", Key: database.Slot(0), Stamp: owned}
	taskRecord, err := task.Record(then)
	testkit.Must(t, err)
	b.Records = append(b.Records, jobRecord, taskRecord)

	w, _, _ := rebuilt(t, b, newKey)
	for name, want := range map[string]string{
		"db":    "was on first before the restore; to adopt the volume on a node, run: orch volume create pgdata --node NODE",
		"files": "once the data is on a node, run: orch move files.0 NODE",
		"mysql": "orch update mysql -v NAME:/var/lib/mysql",
	} {
		j := w.Index.Job(name)
		got := policy.Recovery(w).WhyWaitsForData(j, j.Slot(0)).String()
		if !strings.Contains(got, want) || !strings.Contains(got, name+".0 NODE --without-data") {
			t.Errorf("%s: got %q, want %q and the move without data", name, got, want)
		}
	}
}

// TestRestoredTwice backs up a restored cluster before anybody has brought its data back.
func TestRestoredTwice(t *testing.T) {
	_, recs, once := rebuilt(t, example(t), newKey)
	_, recs, twice := rebuilt(t, &Backup{Tokens: []string{newKey.Token()}, Records: recs}, identity.NewSecret())
	if len(twice.Bound) != len(once.Bound) || len(twice.LeftOut) > 0 {
		t.Errorf("got the bindings %v and left out %q, want %v and nothing", twice.Bound, twice.LeftOut, once.Bound)
	}
	origin, err := record.DecodeOrigin(recs[len(recs)-1])
	testkit.Must(t, err)
	if want := []string{newKey.ClusterID(), oldKey.ClusterID()}; !slices.Equal(origin.Clusters, want) {
		t.Errorf("the former clusters: got %q, want %q", origin.Clusters, want)
	}
}

func TestWhatCannotBeRestoredIsNamed(t *testing.T) {
	b := example(t)
	b.Tokens = b.Tokens[:1]
	i := slices.IndexFunc(b.Records, func(r gossip.Record) bool { return r.Key == "j/db" })
	b.Records[i].Value = append([]byte(`{"later":true,`), b.Records[i].Value[1:]...)
	w, _, report := rebuilt(t, b, newKey)
	got := strings.Join(report.LeftOut, "\n")
	for _, want := range []string{`"j/db": field "later" requires`, `registry.example": no cluster key`} {
		if !strings.Contains(got, want) {
			t.Errorf("left out: got %q, want %q in it", got, want)
		}
	}
	if !w.PrimaryOf("pgdata").AwaitsRestore() {
		t.Error("a job db that is created again would start empty")
	}
}
