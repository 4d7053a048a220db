package change_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// putDomains returns the write of a job with these domains by a client of that format.
func putDomains(t *testing.T, format int, name, domains string) change.Change {
	j := api.NewJob()
	j.Name, j.Image = name, "app:1"
	for text := range strings.FieldsSeq(domains) {
		d, err := api.ParseDomain(text)
		testkit.Must(t, err)
		j.Domains = append(j.Domains, d)
	}
	return change.Replace(j.Spec(), api.WriteOptions{Format: format})
}

func upgraded(t *testing.T) *nodetest.Watched {
	c := nodetest.NewWatched(t, 0)
	for _, m := range c.Others {
		m.Tags[world.TagReadsFormat] = "5"
	}
	c.Pass(1)
	return c
}

func TestGuardNeedsAllMembers(t *testing.T) {
	const guarded, fine = "a.lan,allow=private", "<nil>"
	old := world.Node{Member: true, Alive: true, ReadsFormat: api.FormatFour}
	unknown := world.Node{Member: true}
	away := world.Node{Member: true, Version: "0.5.0", ReadsFormat: api.FormatFive}
	for _, tt := range []struct {
		member         world.Node
		from, to, want string
	}{
		{old, "a.lan", guarded, "older version of orch"},
		{old, "a.lan", "a.lan,sticky", "older version of orch"},
		{old, guarded, guarded + " b.lan,allow=private", "older version of orch"},
		{old, guarded, "a.lan,allow=10.0.0.1", "older version of orch"},
		{old, guarded, "a.lan:81,allow=private", fine},
		{old, guarded, "a.lan", fine},
		{unknown, "a.lan", guarded, "its version is unknown"},
		{unknown, "a.lan", "a.lan,sticky", fine},
		{away, "a.lan", guarded, fine},
		{away, "a.lan", "a.lan,auth=typo", `secret "typo" not found`},
	} {
		c := upgraded(t)
		c.Write(putDomains(t, 0, "wiki", tt.from))
		e := c.Editor()
		w := &world.World{Index: e.Index, Nodes: map[api.NodeID]*world.Node{"late": &tt.member}}
		e.World = func(time.Time) *world.World { return w }
		if _, err := e.Next(putDomains(t, 0, "wiki", tt.to), c.Now); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("from %s to %s: got %v, want %s", tt.from, tt.to, err, tt.want)
		}
	}
}

func TestEarlierClientRemovesNoGuard(t *testing.T) {
	c := upgraded(t)
	for _, step := range []struct {
		format          int
		job, sent, want string
	}{
		{5, "wiki", "a.lan,sticky,allow=private", "a.lan,sticky,allow=private"},
		{4, "wiki", "a.lan:81", "a.lan:81,sticky,allow=private"},
		{3, "wiki", "", "a.lan:81,sticky,allow=private"},
		{3, "wiki", "a.lan,tls", "a.lan,tls,allow=private"},
		{1, "wiki", "a.lan,allow=10.0.0.1", "a.lan,allow=10.0.0.1"},
		{4, "wiki", "b.lan", "b.lan,allow=10.0.0.1"},
		{4, "wiki", "", ""},
		{4, "wiki", "b.lan", "b.lan,allow=10.0.0.1"},
		{4, "renamed", "b.lan", "b.lan,allow=10.0.0.1"},
		{5, "wiki", "b.lan", "b.lan"},
	} {
		ch := putDomains(t, step.format, step.job, step.sent)
		next, err := c.Editor().Next(ch, c.Now)
		testkit.Must(t, err)
		if next != nil {
			c.Write(ch)
		}
		if got := fmt.Sprint(c.Table.Job(step.job).Spec.Domains); got != "["+step.want+"]" {
			t.Fatalf("%+v: got %s", step, got)
		}
	}
}
