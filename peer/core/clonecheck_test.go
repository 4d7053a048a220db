package core_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

const homeAddress = "192.168.1.10:7071"

// atHome is what surrounds a node that has homeAddress, and has compared tables with others.
type atHome struct{ nodetest.Cluster }

func (atHome) Address() string  { return homeAddress }
func (atHome) EverSynced() bool { return true }

// A boot is an agent of the node n1 at homeAddress, which is also the recorded address.
type boot struct {
	*core.Core
	members.Member
}

func bootAtHome(t *testing.T, name string, foreign bool, now time.Time) *boot {
	id, table, at := nodetest.ID("n1"), gossip.NewTable(record.Rules()), netip.MustParseAddrPort(homeAddress)
	b := &boot{
		ID: string(id), Boot: name, Started: now.UnixMilli(), Addr: at.Addr(), GossipPort: int(at.Port()), Status: members.Alive}
	b.Core = core.New(core.Config{
		ID: id, Boot: name, Name: "n1", Started: now,
		Cluster: atHome{nodetest.Cluster{Replica: table, Others: &[]members.Member{b.Member}}}, Log: testkit.Quiet(),
	})
	r, err := (&record.Member{ID: id, Name: "n1", Address: homeAddress, Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "w"}}).Record(now)
	testkit.Must(t, err)
	b.Table.Apply(now, table.Load(now, r).Changed, nil)
	b.CloneCheck.SetOrigin(core.Origin{Address: homeAddress, OnOtherHardware: foreign})
	b.Machine.SetContainers(nil, nil, now)
	return b
}

// asOtherBoot returns b as other agents with its key see it: not at all once it is a clone.
func (b *boot) asOtherBoot() []members.OtherBoot {
	m := b.Member
	m.CloneStatus, _ = b.Core.CloneCheck.Status()
	if m.CloneStatus == members.Clone {
		return nil
	}
	m.Tags = b.Core.Publisher.Tags()
	return []members.OtherBoot{{Member: m, Answers: true}}
}

// Two homes may give a machine and its clone the same address. Exactly one of the two has to stand back.
func TestCloneWithTheAddressOfTheOriginal(t *testing.T) {
	for _, tt := range []struct {
		what           string
		foreign1       bool
		foreign2       bool
		secondActs     bool // before the two hear of each other
		wantSecondGoes bool
	}{
		{what: "the second is on other hardware", foreign2: true, wantSecondGoes: true},
		{what: "the second is on other hardware, and acts", foreign2: true, secondActs: true, wantSecondGoes: true},
		{what: "the first is on other hardware", foreign1: true},
		{what: "the first is on other hardware, and the second acts", foreign1: true, secondActs: true},
		{what: "both are on other hardware", foreign1: true, foreign2: true, secondActs: true, wantSecondGoes: true},
		{what: "the hardware tells nothing", wantSecondGoes: true},
		{what: "the hardware tells nothing, and the second acts", secondActs: true, wantSecondGoes: true},
	} {
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		first := bootAtHome(t, "b1", tt.foreign1, now)
		nodetest.Tick(first.Core, now)
		now = now.Add(time.Hour)
		second := bootAtHome(t, "b2", tt.foreign2, now)
		if tt.secondActs {
			nodetest.Tick(second.Core, now)
		}
		for range 60 {
			now = now.Add(time.Second)
			seen1, seen2 := first.asOtherBoot(), second.asOtherBoot()
			first.CloneCheck.JudgeOtherBoots(seen2, nil, now)
			second.CloneCheck.JudgeOtherBoots(seen1, nil, now)
			nodetest.Tick(first.Core, now)
			nodetest.Tick(second.Core, now)
			if !tt.secondActs && first.Phase.CheckReady() == nil && second.Phase.CheckReady() == nil {
				t.Fatalf("%s: the second has begun to act beside the first", tt.what)
			}
		}
		got := [2]bool{first.Phase.CheckReady() == nil, second.Phase.CheckReady() == nil}
		if want := [2]bool{tt.wantSecondGoes, !tt.wantSecondGoes}; got != want || len(first.asOtherBoot())+len(second.asOtherBoot()) != 1 {
			t.Errorf("%s: the first and the second act: %v, want %v and one clone", tt.what, got, want)
		}
	}
}
