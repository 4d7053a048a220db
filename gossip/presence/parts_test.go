package presence_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

func TestProfiles(t *testing.T) {
	for p, want := range map[presence.Profile][2]time.Duration{
		presence.ProfileFast: {time.Second, 3 * time.Second},
		presence.ProfileLAN:  {6 * time.Second, 15 * time.Second},
	} {
		if got := p.DetectionTime(5); got < want[0] || got > want[1] {
			t.Errorf("%s: detection takes %v, want between %v and %v", p, got, want[0], want[1])
		}
		if p.DetectionTime(100) <= p.DetectionTime(10) {
			t.Errorf("%s: 100 nodes need no longer than 10", p)
		}
	}
	if err := presence.Profile("local").Check(); err == nil {
		t.Error(`profile "local" was accepted`)
	}
}

func TestSerfLogsAreParsed(t *testing.T) {
	tests := []struct {
		line  string
		level logrus.Level
		msg   string
	}{
		{"[ERR] memberlist: Decrypt packet failed", logrus.WarnLevel, "memberlist: Decrypt packet failed"},
		{"[ERR] memberlist: Push/Pull with x failed: dial", logrus.DebugLevel, "memberlist: Push/Pull with x failed: dial"},
		{"[WARN] serf: Shutdown without a Leave", logrus.DebugLevel, "serf: Shutdown without a Leave"},
		{
			"[WARN] memberlist: Was able to connect to x over TCP but UDP probes failed", logrus.InfoLevel,
			"memberlist: Was able to connect to x over TCP but UDP probes failed",
		},
		{
			`[ERR] memberlist: discarding stream with unacceptable label "": from=x`, logrus.DebugLevel,
			`memberlist: discarding stream with unacceptable label "": from=x`,
		},
		{"[INFO] serf: EventMemberJoin", logrus.DebugLevel, "serf: EventMemberJoin"},
		{"no level [ERR] here", logrus.DebugLevel, "no level [ERR] here"},
		{"[", logrus.DebugLevel, "["},
		{"", logrus.DebugLevel, ""},
	}
	for _, tt := range tests {
		if level, msg := presence.TestParseSerfLog(tt.line); level != tt.level || msg != tt.msg {
			t.Errorf("%q: got %v %q, want %v %q", tt.line, level, msg, tt.level, tt.msg)
		}
	}
}

// A stranger can send junk at any rate without filling the log.
func TestStrangersAreLoggedOnceAMinute(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		var out bytes.Buffer
		log := logrus.New()
		log.SetOutput(&out)
		l := presence.TestSerfLogger(log, func(id string) string { return "vps" + id[len(id)-1:] })
		for range 3 {
			for range 100 {
				l.Print("[ERR] memberlist: Decrypt packet failed: no installed keys could decrypt the message from=x")
			}
			time.Sleep(time.Minute)
		}
		l.Print("[ERR] memberlist: something else of 12D3KooWabc2.b7xy")
		if !strings.Contains(out.String(), `"memberlist: something else of vps2.b7xy"`) {
			t.Errorf("got %s, want the name vps2 in the last line", out.String())
		}
		if got := strings.Count(out.String(), "\n"); got != 4 {
			t.Errorf("%d lines in three minutes, want one for each and one of something else:\n%s", got, out.String())
		}
	})
}

func TestSlogHandler(t *testing.T) {
	var out bytes.Buffer
	log := logrus.New()
	log.SetOutput(&out)
	log.SetFormatter(&logrus.JSONFormatter{})
	l := slog.New(p2p.SlogHandler(log)).With("logger", "swarm2").WithGroup("dial")
	l.Info("noise")
	l.Warn("more noise")
	if out.Len() != 0 {
		t.Errorf("noise was logged: %s", out.String())
	}
	l.Error("it broke", "peer", "x")
	for _, want := range []string{`"level":"warning"`, `"logger":"swarm2"`, `"dial.peer":"x"`, `"msg":"it broke"`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got %s, want %s in it", out.String(), want)
		}
	}
}

func TestGossipTarget(t *testing.T) {
	tests := map[string]string{
		"192.0.2.7": "192.0.2.7:7071", "192.0.2.7:99": "192.0.2.7:99", "vps1": "vps1:7071", "vps1.example.org:99": "vps1.example.org:99",
		"2001:db8::1": "[2001:db8::1]:7071", "[2001:db8::1]:99": "[2001:db8::1]:99",
		"": "", ":99": "", "vps1:": "", "vps1:0": "", "vps1:70000": "", "http://vps1": "", "a b": "", "name/1.2.3.4": "", "-x": "",
	}
	for in, want := range tests {
		got, err := presence.TestGossipTarget(in)
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q %v, want %q", in, got, err, want)
		}
		if err != nil && !errors.Is(err, presence.ErrUnreachable) {
			t.Errorf("%q: %v does not wrap ErrUnreachable", in, err)
		}
	}
}

// A seed that is a host name is called only if one of its addresses does not belong to a living
// member.
func TestNamesOfMembersAreNotCalled(t *testing.T) {
	at := func(addrs ...string) (out []netip.AddrPort) {
		for _, a := range addrs {
			out = append(out, netip.MustParseAddrPort(a))
		}
		return out
	}
	known := map[netip.AddrPort]bool{at("192.0.2.1:7071")[0]: true, at("192.0.2.2:7071")[0]: true}
	for _, c := range []struct{ addrs, want []netip.AddrPort }{
		{at("192.0.2.1:7071"), nil},
		{at("192.0.2.1:7071", "192.0.2.2:7071"), nil},
		{at("[2001:db8::1]:7071", "192.0.2.1:7071"), nil},
		{at("192.0.2.1:7071", "192.0.2.3:7071"), at("192.0.2.3:7071")},
		{at("192.0.2.1:7099"), at("192.0.2.1:7099")},
		{at("[2001:db8::3]:7071", "192.0.2.3:7071"), at("[2001:db8::3]:7071", "192.0.2.3:7071")},
	} {
		if got := presence.TestUnknownAddresses(c.addrs, known); !slices.Equal(got, c.want) {
			t.Errorf("of %v called %v, want %v", c.addrs, got, c.want)
		}
	}
}

func TestJoinErrors(t *testing.T) {
	err := presence.TestJoinError("a:1", errors.New("1 error occurred:\n\t* failed to join a:1: strange\n\n"))
	if want := "cannot reach a:1: strange"; err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
	err = presence.TestJoinError("a:1", errors.New("read: i/o timeout"))
	if want := "did not answer"; !strings.Contains(err.Error(), want) {
		t.Errorf("got %q, want %q", err, want)
	}
}

func memberAt(id, addr string, status members.Status) members.Member {
	ap := netip.MustParseAddrPort(addr)
	return members.Member{ID: id, Boot: "1", Addr: ap.Addr(), GossipPort: int(ap.Port()), PeerPort: 2, Status: status}
}

func TestBookKeepsLivingNodes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "peers.json")
	book, movedTo, err := presence.TestOpenBook(path)
	if err != nil || movedTo != "" {
		t.Fatalf("no file yet: %q %v", movedTo, err)
	}
	see := func(want bool, seen ...members.Member) {
		t.Helper()
		if got := book.Update(members.Newest(seen), "self", time.Now()); got != want {
			t.Errorf("update says changed=%v, want %v", got, want)
		}
	}
	see(true, memberAt("a", "192.0.2.1:7", members.Alive), memberAt("self", "192.0.2.9:7", members.Alive))
	see(false, memberAt("a", "192.0.2.1:7", members.Alive))
	see(false, memberAt("a", "192.0.2.1:7", members.Failed), memberAt("b", "192.0.2.2:7", members.Failed))
	see(true, memberAt("a", "192.0.2.3:7", members.Alive), memberAt("c", "192.0.2.4:7", members.Alive))
	see(true, memberAt("c", "192.0.2.4:7", members.Left))
	testkit.Must(t, book.Save())
	again, _, err := presence.TestOpenBook(path)
	testkit.Must(t, err)
	for id, want := range map[string]string{"a": "192.0.2.3:7", "b": "", "c": "", "self": ""} {
		if got := again.Addr(id); got != want {
			t.Errorf("%s is at %q in the book, want %q", id, got, want)
		}
	}
	if files := testkit.Names(t, filepath.Dir(path)); len(files) != 1 {
		t.Errorf("saving left %d files, want 1", len(files))
	}
}

// TestBookKeepsEarlierAddresses moves a node several times. The book keeps its addresses, latest
// first, as far as there is room.
func TestBookKeepsEarlierAddresses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "peers.json")
	book, _, err := presence.TestOpenBook(path)
	testkit.Must(t, err)
	for _, at := range []string{"192.0.2.1:7", "192.0.2.2:7", "192.0.2.1:7", "192.0.2.3:7", "192.0.2.3:7"} {
		book.Update(members.Newest([]members.Member{memberAt("a", at, members.Alive)}), "self", time.Now())
	}
	testkit.Must(t, book.Save())
	again, _, err := presence.TestOpenBook(path)
	testkit.Must(t, err)
	if got, want := again.Earlier("a"), []string{"192.0.2.1:7", "192.0.2.2:7"}; again.Addr("a") != "192.0.2.3:7" ||
		!slices.Equal(got, want) {
		t.Errorf("the node is at %s and was at %q, want 192.0.2.3:7 and %q", again.Addr("a"), got, want)
	}

	crowd := make([]members.Member, 4096)
	for move := range 12 {
		for i := range crowd {
			crowd[i] = memberAt(fmt.Sprintf("12D3KooW%044d", i), fmt.Sprintf("[2001:db8:1111:2222:3333:4444:%x:%x]:7071", move, i),
				members.Alive)
		}
		book.Update(members.Newest(crowd), "self", time.Now())
	}
	testkit.Must(t, book.Save())
	again, movedTo, err := presence.TestOpenBook(path)
	if err != nil || movedTo != "" {
		t.Fatalf("a full book is not readable: %q, %v", movedTo, err)
	}
	if got := again.Addr(crowd[9].ID); got != "[2001:db8:1111:2222:3333:4444:b:9]:7071" {
		t.Errorf("of a full book, a node is at %q", got)
	}
}

func TestCorruptBookIsMovedAside(t *testing.T) {
	for name, content := range map[string]string{
		"cut": `{"version":1,"peers":{"a":`, "version": `{"version":2}`, "empty": "",
		"address": `{"version":1,"peers":{"a":{"addr":"nowhere"}}}`, "id": `{"version":1,"peers":{"../a":{"addr":"192.0.2.1:7"}}}`,
		"size": `{"version":1}` + strings.Repeat(" ", 2<<20),
	} {
		path := filepath.Join(t.TempDir(), "peers.json")
		testkit.Write(t, path, content)
		book, movedTo, err := presence.TestOpenBook(path)
		if err != nil || movedTo == "" {
			t.Errorf("%s: aside %q, %v, want it moved aside", name, movedTo, err)
			continue
		}
		if got, err := os.ReadFile(movedTo); err != nil || string(got) != content {
			t.Errorf("%s: what was moved aside is not what was there (%v)", name, err)
		}
		if err := book.Save(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

var planStart = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func TestRedialPlanBacksOff(t *testing.T) {
	p := presence.NewTestRedialPlan(time.Second, 15*time.Second)
	now := planStart
	var gaps []time.Duration
	last := now
	for range 8 {
		try, next := p.Due([]string{"x"}, now)
		if !slices.Equal(try, []string{"x"}) {
			t.Fatalf("at %v: tried %q, want x", now.Sub(planStart), try)
		}
		if early, _ := p.Due([]string{"x"}, next.Add(-1)); len(early) != 0 {
			t.Fatalf("tried %q before it was due", early)
		}
		gaps, last, now = append(gaps, next.Sub(now)), now, next
	}
	if gaps[0] != time.Second || gaps[7] != 15*time.Second || !slices.IsSorted(gaps) {
		t.Errorf("waits %v, want from 1s growing to 15s", gaps)
	}
	p.Due(nil, last)
	if try, _ := p.Due([]string{"x"}, last); len(try) != 1 {
		t.Error("missing once more: want a try at once")
	}
	if _, next := p.Due(nil, last); !next.IsZero() {
		t.Errorf("nothing is missing: next try at %v, want none", next)
	}
}

func TestConnectPlanLetsTheGreaterDial(t *testing.T) {
	alive := map[string]members.Member{"a": memberAt("a", "192.0.2.1:7", members.Alive), "c": memberAt("c", "192.0.2.2:7", members.Alive)}
	linked := map[string]bool{}
	connected := func(id string) bool { return linked[id] }
	p := presence.NewTestConnectPlan("b")
	now := planStart
	dial, next := p.Step(now, alive, connected)
	if !slices.Equal(dial, []string{"a"}) || next.Sub(now) != time.Second {
		t.Errorf("first: dialled %q, next in %v, want a, then 1s", dial, next.Sub(now))
	}
	now = next
	dial, _ = p.Step(now, alive, connected)
	if !slices.Equal(dial, []string{"c"}) {
		t.Errorf("after 1s: dialled %q, want c (a is still being dialled)", dial)
	}
	p.Done("a")
	p.Done("c")
	linked["c"] = true
	dial, next = p.Step(now.Add(time.Second), alive, connected)
	if !slices.Equal(dial, []string{"a"}) || !next.IsZero() {
		t.Errorf("after a failure: dialled %q, next %v, want a", dial, next)
	}
	p.Done("a")
	dial, next = p.Step(now.Add(time.Second), alive, connected)
	if len(dial) != 0 || next.IsZero() {
		t.Errorf("at once after a failure: dialled %q, next %v, want a wait", dial, next)
	}
	a := alive["a"]
	a.Boot = "2"
	alive["a"] = a
	dial, _ = p.Step(now.Add(time.Second), alive, connected)
	if !slices.Equal(dial, []string{"a"}) {
		t.Errorf("a new boot: dialled %q, want a at once", dial)
	}
}
