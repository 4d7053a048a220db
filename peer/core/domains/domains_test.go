package domains_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	shop     = "shop.example.org"
	day      = 24 * time.Hour
	lifetime = 90 * day
)

var ids = []api.NodeID{"a", "b", "c"}

// A cluster is three nodes that share one table.
type cluster struct {
	t       *testing.T
	x       *index.Index
	now     time.Time
	nodes   map[api.NodeID]*world.Node
	account string
	due     map[api.NodeID]time.Time // since when each has seen that an order is due
}

func newCluster(t *testing.T) *cluster {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c := &cluster{t, index.New("a", now, nil, testkit.Quiet()), now, map[api.NodeID]*world.Node{}, "first", map[api.NodeID]time.Time{}}
	for _, id := range ids {
		c.nodes[id] = &world.Node{ID: id, Name: string(id), Alive: true, State: world.StateReady, ReadsFormat: api.FormatFour}
	}
	return c
}

// job adds a job, which is younger than those before.
func (c *cluster) job(name, project string, texts ...string) *record.Job {
	j := &record.Job{Spec: api.NewJob(), UpdatedAt: c.now, Stamp: gossip.Stamp{Major: uint64(c.x.Jobs.Len() + 1)}}
	j.Spec.Name, j.Spec.Labels = name, map[string]string{api.LabelProject: project}
	for _, text := range texts {
		d, err := api.ParseDomain(text)
		testkit.Must(c.t, err)
		j.Spec.Domains = append(j.Spec.Domains, d)
	}
	c.x.SetJob(name, j)
	return j
}

func (c *cluster) world(self api.NodeID) *world.World {
	return &world.World{Self: self, Now: c.now, Index: c.x, Nodes: c.nodes, Clock: world.ClockRight}
}

// name returns the name shop as a node sees it.
func (c *cluster) name(self api.NodeID) domains.CertState {
	site, _ := domains.Find(domains.Sites(c.world(self)), shop)
	return domains.CertState{Site: site, World: c.world(self), Account: c.account}
}

func (c *cluster) put(encode func(time.Time) (gossip.Record, error)) {
	c.t.Helper()
	r, err := encode(c.now)
	testkit.Must(c.t, err)
	if !c.x.Apply(r, c.now) {
		c.t.Fatalf("the table does not take %s", r.Key)
	}
}

func writer(id api.NodeID) record.Writer { return record.Writer(id + ".boot") }

// begins lets each live node look, and returns the one that begins a try, or "".
func (c *cluster) begins() api.NodeID {
	for _, id := range ids {
		n := c.name(id)
		if !n.IsDue() || !c.nodes[id].Alive {
			delete(c.due, id)
			continue
		}
		if c.due[id].IsZero() {
			c.due[id] = c.now
		}
		if n.MayBegin(c.due[id]) {
			c.put(n.Begin(writer(id)).Record)
			clear(c.due)
			return id
		}
	}
	return ""
}

// next lets time pass until a node begins a try, and returns that node and how long it took.
func (c *cluster) next(step time.Duration) (api.NodeID, time.Duration) {
	c.t.Helper()
	for began := c.now; c.now.Sub(began) < 2*lifetime; c.now = c.now.Add(step) {
		if id := c.begins(); id != "" {
			return id, c.now.Sub(began)
		}
	}
	c.t.Fatal("no node ever tries")
	return "", 0
}

func (c *cluster) fails(id api.NodeID, f domains.Failure) {
	c.put(c.name(id).Fail(f, writer(id)).Record)
}

func (c *cluster) issues(id api.NodeID) {
	n := c.name(id)
	c.put(n.CompleteCertificate(record.Certificate{NotBefore: c.now, NotAfter: c.now.Add(lifetime), Authority: domains.Authority(n.World)}, writer(id)).Record)
}

func (c *cluster) is(when string, state api.DomainState, why string) {
	c.t.Helper()
	if s := c.name("a").Status(domains.UserCertificate{}); s.State != state ||
		!strings.Contains(s.Reason, why) || strings.Contains(s.Reason, "%!") {
		c.t.Errorf("%s: it is %s (%s), want %s (%s)", when, s.State, s.Reason, state, why)
	}
}

func TestWhoGetsAName(t *testing.T) {
	c := newCluster(t)
	old := c.job("old", "shop", shop, shop+"/api")
	c.job("new", "shop", shop+",http")
	c.job("thief", "other", shop+"/admin")
	describe := func() string {
		s, text := c.name("a").Site, ""
		for _, r := range s.Routes {
			text += fmt.Sprintf("%s=%s,%t ", r.Domain.Path, r.Job, r.Runs)
		}
		return fmt.Sprint(text, s.Project, " ", s.Source, " ", len(s.Notes), " ", domains.Ports([]domains.Site{s}))
	}
	if got, want := describe(), "=old,true /api=old,true shop authority 2 map[80:old 443:old]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	old.Stopped = true
	if got, want := describe(), "=new,true /api=old,false shop none 1 map[80:new]"; got != want {
		t.Errorf("when the oldest is stopped: got %s, want %s", got, want)
	}
	c.x.Job("new").Stopped = true
	if got, want := describe(), "=old,false /api=old,false shop authority 1 map[]"; got != want || c.name("a").IsDue() {
		t.Errorf("when its project is stopped: got %s, want %s and no order", got, want)
	}
}

func TestTarget(t *testing.T) {
	for _, tt := range []struct {
		asked int
		has   []int
		want  int
	}{{0, []int{22, 80}, 80}, {0, []int{3000, 9090}, 3000}, {9090, []int{80, 9090}, 9090}, {81, []int{80}, 0}, {0, nil, 0}} {
		if got := domains.Target(api.Domain{Port: tt.asked}, api.ServiceTask{Ready: true, Ports: tt.has}); got != tt.want {
			t.Errorf("%+v: got %d", tt, got)
		}
	}
}

func TestFailuresPassTheTurn(t *testing.T) {
	c := newCluster(t)
	c.job("web", "", shop)
	c.is("at first", api.DomainOrdering, "")
	var pauses []time.Duration
	var by []api.NodeID
	for range 6 {
		id, took := c.next(time.Minute)
		c.fails(id, domains.Failure{Error: "refused", Fault: "no DNS record"})
		pauses, by = append(pauses, took), append(by, id)
	}
	if got, want := fmt.Sprint(pauses), "[0s 1m0s 10m0s 1h40m0s 24h0m0s 24h0m0s]"; got != want {
		t.Errorf("the pauses are %s, want %s", got, want)
	}
	if first := slices.Sorted(slices.Values(by[:3])); !slices.Equal(first, ids) {
		t.Errorf("the nodes %v have tried, want each in turn", by)
	}
	c.is("after failures", api.DomainUncertified, "no DNS record; the last certificate order failed: refused")
	c.put(c.name("a").WithCheckResult("", writer("a")).Record)
	id, took := c.next(time.Second)
	if took != 0 {
		t.Errorf("when the name leads to the cluster, a try begins after %s, want at once", took)
	}
	c.fails(id, domains.Failure{Error: "too many", Fault: "closed", RetryAfter: c.now.Add(2 * day)})
	c.put(c.name("a").WithCheckResult("", writer("a")).Record)
	c.is("under a rate limit", api.DomainUncertified, "rate limited by the certificate authority until")
	if o, err := c.name("a").Renew(writer("a")); err == nil {
		t.Errorf("under a rate limit, a user gets %+v", o)
	}
	if _, took := c.next(time.Minute); took != 2*day {
		t.Errorf("under a rate limit, a try begins after %s, want two days", took)
	}
}

func TestRenewal(t *testing.T) {
	c := newCluster(t)
	c.job("web", "", shop)
	id, _ := c.next(time.Second)
	c.issues(id)
	c.is("with a certificate", api.DomainReady, "")
	if o, err := c.name("a").Renew(writer("a")); err == nil {
		t.Errorf("a user who wants another one at once gets %+v, want an error", o)
	}
	id, took := c.next(time.Hour)
	if took != 60*day {
		t.Errorf("it is renewed after %s, want two thirds of its lifetime", took)
	}
	c.nodes[id].Alive = false
	other, took := c.next(time.Second)
	if other == id || took != 0 {
		t.Errorf("when %s dies during its try, %s begins after %s; want another at once", id, other, took)
	}
	c.fails(other, domains.Failure{Error: "down"})
	c.is("after one failure", api.DomainReady, "down")
	c.now = c.now.Add(2 * day)
	c.is("two days later", api.DomainExpiring, "down")
	c.now = c.now.Add(30 * day)
	c.is("in the end", api.DomainUncertified, "expired at")

	id, _ = c.next(time.Second)
	c.issues(id)
	at := c.now.Add(10 * day)
	for _, a := range []domains.Advice{{Start: at, End: at.Add(day), At: at}, {Start: at, End: at.Add(day), At: at.Add(time.Hour)}, {}} {
		c.put(c.name("a").WithAdvice(a, writer("a")).Record) // neither the same window again nor no advice moves the time
	}
	if _, took := c.next(time.Hour); took != 10*day {
		t.Errorf("it is renewed after %s, want when the authority says", took)
	}
}

func TestSilentRankIsPassedOver(t *testing.T) {
	c := newCluster(t)
	c.job("web", "", shop)
	second := ids[slices.IndexFunc(ids, func(id api.NodeID) bool { return c.name(id).Turn() == 1 })]
	if n := c.name(second); n.MayBegin(c.now.Add(-29*time.Second)) || !n.MayBegin(c.now.Add(-30*time.Second)) {
		t.Error("the second rank does not step in after just 30 seconds")
	}
}

func TestExposedCertificateIsReplacedOnce(t *testing.T) {
	c := newCluster(t)
	c.job("web", "", shop)
	id, _ := c.next(time.Second)
	c.issues(id)
	for _, next := range []string{"second", "third"} {
		c.put(domains.Settings(c.world("a"), func(s *record.DomainSettings) { s.ExposedAccount = c.account }, writer("a")).Record)
		if c.begins() != "" {
			t.Fatal("it is replaced while the member that is put out could open the next one")
		}
		c.account = next
		if !c.name("a").Exposed() {
			t.Fatal("it does not count as exposed")
		}
		id, took := c.next(time.Second)
		c.issues(id)
		if took != 0 || c.name("a").IsDue() {
			t.Errorf("it is replaced after %s, and due again: %t; want at once, and once", took, c.name("a").IsDue())
		}
	}
}

func TestUnusedRecordsGo(t *testing.T) {
	c := newCluster(t)
	j := c.job("web", "", shop)
	id, _ := c.next(time.Second)
	c.issues(id)
	count := func() (n int) {
		for _, id := range ids {
			gone, err := domains.TombstonesForUnused(c.world(id), domains.Sites(c.world(id)), writer(id))
			testkit.Must(t, err)
			n += len(gone)
		}
		return n
	}
	j.Removed, c.now = true, c.now.Add(lifetime-day)
	c.x.SetJob("web", j)
	valid := count()
	c.now = c.now.Add(2 * day)
	expired := count()
	j.Removed = false
	c.x.SetJob("web", j)
	if valid != 0 || expired != 2 || count() != 0 {
		t.Errorf("%d records go while it is valid, %d after that, and %d if a job has the name; want 0, 2 and 0", valid, expired, count())
	}
}

// TestLimitsHold has checks flap, users ask, and nodes die while all tries fail.
func TestLimitsHold(t *testing.T) {
	for seed := range uint64(20) {
		c, rng := newCluster(t), rand.New(rand.NewPCG(seed, 0))
		c.job("web", "", shop)
		var tries []time.Time
		for range 1000 {
			c.now = c.now.Add(time.Duration(rng.IntN(60)) * time.Second)
			node := ids[rng.IntN(len(ids))]
			switch n := c.name(node); rng.IntN(4) {
			case 0:
				c.nodes[node].Alive = rng.IntN(4) > 0
			case 1:
				if o := n.WithCheckResult([]string{"", "closed"}[rng.IntN(2)], writer(node)); o != nil {
					c.put(o.Record)
				}
			case 2:
				if o, _ := n.Renew(writer(node)); o != nil {
					c.put(o.Record)
				}
			}
			if id := c.begins(); id != "" {
				tries = append(tries, c.now)
				if rng.IntN(3) > 0 {
					c.fails(id, domains.Failure{Error: "refused"})
				}
			}
		}
		for i := 4; i < len(tries); i++ {
			if tries[i].Sub(tries[i-4]) < time.Hour {
				t.Fatalf("seed %d: five tries within an hour, at %v", seed, tries[i-4:i+1])
			}
		}
		if len(tries) < 20 {
			t.Errorf("seed %d: %d tries in %s, want about four an hour", seed, len(tries), c.now.Sub(tries[0]))
		}
	}
}

func TestOwnCertificate(t *testing.T) {
	c := newCluster(t)
	c.job("web", "", shop+",cert=mine")
	for want, own := range map[string]domains.UserCertificate{
		"ready ":                     {NotBefore: c.now, NotAfter: c.now.Add(lifetime)},
		"expiring the certificate":   {NotBefore: c.now.Add(-lifetime), NotAfter: c.now.Add(13 * day)},
		"expiring ":                  {NotBefore: c.now.Add(-51 * day), NotAfter: c.now.Add(13 * day)},
		"ready":                      {NotBefore: c.now.Add(-4 * day), NotAfter: c.now.Add(2 * day)},
		"expired at":                 {NotBefore: c.now.Add(-lifetime), NotAfter: c.now},
		"cannot be used: it is junk": {Fault: "it is junk"},
	} {
		if s := c.name("a").Status(own); !strings.Contains(string(s.State)+" "+s.Reason, want) {
			t.Errorf("got %s (%s), want %s", s.State, s.Reason, want)
		}
	}
}

func FuzzRecords(f *testing.F) {
	f.Add("c/"+shop, []byte(`{"not_after":"2026-03-01T00:00:00Z","renew_at":"2026-02-01T00:00:00Z"}`))
	f.Add("o/"+shop, []byte(`{"tries":-3,"recent":["2026-01-01T00:00:00Z"],"error":"x"}`))
	f.Add("domains", []byte(`{"trusted_proxies":["x"],"exposed":"y"}`))
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		c := newCluster(t)
		c.job("web", "", shop)
		if strings.HasPrefix(key, "c/") || strings.HasPrefix(key, "o/") || key == record.DomainSettingsKey {
			c.x.Apply(gossip.Record{Key: key, Value: value, Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "w"}}, c.now)
		}
		if s := c.name("a").Status(domains.UserCertificate{}); s.State == "" || c.name("a").Turn() >= len(ids) {
			t.Errorf("got %+v and the turn %d", s, c.name("a").Turn())
		}
	})
}

func TestChallengesAreExpectedOnlyForAnOrder(t *testing.T) {
	c := newCluster(t)
	c.job("shop", "", "shop.example.org")
	id := c.begins()
	during := c.name(id).ExpectsChallenge()
	c.issues(id)
	after := c.name(id).ExpectsChallenge()
	c.next(time.Hour)
	if renewing := c.name(id).ExpectsChallenge(); !during || after || !renewing {
		t.Errorf("got %t during the order, %t after it and %t at the renewal, want true, false and true", during, after, renewing)
	}
}

func TestChallengesAreExpectedInAPartition(t *testing.T) {
	for name, cutOff := range map[string]func(*world.Node){
		"down":                 func(n *world.Node) { n.Alive = false },
		"alive but not synced": func(n *world.Node) { n.Unsynced = true },
	} {
		c := newCluster(t)
		c.job("shop", "", "shop.example.org")
		c.issues(c.begins())

		state := c.name("a")
		other := state.World.Nodes["b"]
		other.Member = true
		before := state.ExpectsChallenge()
		cutOff(other)

		if after := state.ExpectsChallenge(); before || !after {
			t.Errorf("a member is %s: got %t before and %t after, want false and true", name, before, after)
		}
	}
}

func TestRestEndsWhenWorkIsDue(t *testing.T) {
	c := newCluster(t)
	c.job("web", "", shop)
	check := func(when string, rest domains.Rest, want bool) {
		t.Helper()
		if got := rest.Lasts(c.world("a"), shop); got != want {
			t.Errorf("%s: the rest lasts: got %t, want %t", when, got, want)
		}
	}
	check("without a certificate", c.name("a").Rest(), false)

	c.issues("a")
	c.now = c.now.Add(10 * day)
	c.put(c.name("a").WithAdvice(domains.Advice{}, writer("a")).Record)
	adviceAt := c.name("a").Certificate().RenewalCheckAt
	c.now = adviceAt.Add(-time.Second)
	rest := c.name("a").Rest()
	check("with a new certificate", rest, true)

	c.now = adviceAt
	check("when advice is due", rest, false)

	c.now = adviceAt.Add(-time.Second)
	order, err := c.name("a").Renew(writer("a"))
	testkit.Must(t, err)
	c.put(order.Record)
	check("after a user asks for a renewal", rest, false)
}
