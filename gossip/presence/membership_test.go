package presence_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/wire"
)

func TestMembersJoinSpreadTagsAndFail(t *testing.T) {
	t.Parallel()
	var nodes []*memberNode
	for i := range 4 {
		cfg := memberConfig(fmt.Sprintf("node%d", i))
		cfg.Tags = map[string]string{"name": cfg.ID}
		nodes = append(nodes, startMember(t, cfg))
		if i > 0 {
			nodes[i].join(t, nodes[0])
		}
	}
	for _, n := range nodes {
		within(t, 10*time.Second, n.cfg.ID+" sees 4", func() bool { return n.alive() == 4 })
	}
	if got := members.Newest(nodes[3].Members())["node1"].Tags["name"]; got != "node1" {
		t.Errorf("tag of node1 at node3: got %q, want node1", got)
	}
	for i := range 50 {
		testkit.Must(t, nodes[0].SetTags(map[string]string{"free": fmt.Sprint(i)}))
	}
	for _, n := range nodes {
		within(t, 10*time.Second, "last tags at "+n.cfg.ID, func() bool {
			return members.Newest(n.Members())["node0"].Tags["free"] == "49"
		})
	}
	if _, ok := members.Newest(nodes[1].Members())["node0"].Tags["name"]; ok {
		t.Error("a tag that was not set again is still there")
	}
	nodes[2].stop(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	testkit.Must(t, nodes[3].Leave(ctx))
	nodes[3].stop(t)
	for _, n := range nodes[:2] {
		within(t, 15*time.Second, "a crash is failed, a goodbye is left", func() bool {
			return n.statusOf("node2") == "failed" && n.statusOf("node3") == "left"
		})
	}
	if nodes[0].Isolated() {
		t.Error("node0 is isolated, though node1 is alive")
	}
}

func TestNewTagsUpdateOneMember(t *testing.T) {
	t.Parallel()
	type change struct{ before, after string }
	changes := make(chan change, 16)
	cfg := memberConfig("watcher")
	cfg.OnTags = func(before, after map[string]string) { changes <- change{before["free"], after["free"]} }
	watcher := startMember(t, cfg)
	cfg = memberConfig("busy")
	cfg.Tags = map[string]string{"free": "2"}
	busy := startMember(t, cfg)
	busy.join(t, watcher)
	within(t, 10*time.Second, "the watcher sees both", func() bool { return watcher.alive() == 2 })
	old := watcher.Newest()

	// A change that comes together with another event is read with all members, and does not reach OnTags.
	free := 2
	within(t, 30*time.Second, "OnTags is called", func() bool {
		if watcher.Newest()["busy"].Tags["free"] == fmt.Sprint(free) {
			free++
			testkit.Must(t, busy.SetTags(map[string]string{"free": fmt.Sprint(free)}))
		}
		return len(changes) > 0
	})
	if got := <-changes; got.before >= got.after || watcher.Newest()["busy"].Tags["free"] < got.after {
		t.Errorf("OnTags got %+v, and the member has %v; want the tags before and after", got, watcher.Newest()["busy"].Tags)
	}
	if got := old["busy"].Tags["free"]; got != "2" {
		t.Errorf("an earlier result of Newest has changed to %s, want 2", got)
	}
}

func TestTagsThatDoNotFit(t *testing.T) {
	t.Parallel()
	n := startMember(t, memberConfig("big"))
	testkit.Must(t, n.SetTags(map[string]string{"a": "1"}))
	for _, tags := range []map[string]string{{"x": strings.Repeat("y", 500)}, {".p": "1"}, {"": "1"}} {
		if err := n.SetTags(tags); err == nil {
			t.Errorf("tags of %d entries were accepted, want an error", len(tags))
		}
	}
	if err := n.SetTags(map[string]string{"x": strings.Repeat("y", 460)}); err != nil {
		t.Errorf("tags that fit: %v", err)
	}
	within(t, 5*time.Second, "the latest tags", func() bool { return len(n.Self().Tags["x"]) == 460 })
}

func TestRestartedBootIsSeenAtOnce(t *testing.T) {
	t.Parallel()
	first := memberConfig("bbb")
	first.Port = memberPort(t)
	a, b := startMember(t, memberConfig("aaa")), startMember(t, first)
	b.join(t, a)
	within(t, 5*time.Second, "a sees b", func() bool { return a.alive() == 2 })
	b.stop(t)
	cfg := memberConfig("bbb")
	cfg.Port = first.Port // the same address, with which a name without a boot would fail
	again := startMember(t, cfg)
	again.join(t, a)
	within(t, 5*time.Second, "a sees the new boot", func() bool {
		return members.Newest(a.Members())["bbb"].Boot == cfg.Boot
	})
	within(t, 10*time.Second, "the old boot fails, the new one lives", func() bool {
		return a.statusOf("bbb") == "failed,alive"
	})
}

func TestPortInUse(t *testing.T) {
	t.Parallel()
	taken := map[string]int{"udp": memberPort(t), "tcp": memberPort(t)} // each port is taken only for that protocol
	udp, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", taken["udp"]))
	testkit.Must(t, err)
	defer func() { _ = udp.Close() }()
	tcp, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", taken["tcp"]))
	testkit.Must(t, err)
	defer func() { _ = tcp.Close() }()
	for network, port := range taken {
		cfg := memberConfig("ppp")
		cfg.Port = port
		m, err := presence.New(cfg)
		testkit.Must(t, err)
		want := fmt.Sprintf("port %d/%s is in use by another program: choose --gossip-port", port, network)
		if err := m.Open(t.Context()); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestJoinSaysWhy(t *testing.T) {
	t.Parallel()
	ours := startMember(t, memberConfig("ccc"))
	stranger := memberConfig("sss")
	stranger.Key = memberKey(2)
	s := startMember(t, stranger)
	nobody := fmt.Sprintf("127.0.0.1:%d", memberPort(t))
	web := testkit.Listen(t)
	go func() {
		for {
			c, err := web.Accept()
			if err != nil {
				return
			}
			_, _ = c.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
			_ = c.Close()
		}
	}()
	_, port, _ := net.SplitHostPort(nobody)
	tests := []struct {
		name, addr string
		is         error
		want       string
	}{
		{
			"wrong token", ours.gossipAddr(), presence.ErrWrongToken,
			"wrong token: it does not belong to the cluster at " + ours.gossipAddr(),
		},
		{
			"nothing listens", nobody, presence.ErrUnreachable,
			"cannot reach " + nobody + ": connection refused: is orch running there, and is " + port + " its gossip port?",
		},
		{"itself", s.gossipAddr(), presence.ErrUnreachable, "own address"},
		{"not orch", web.Addr().String(), presence.ErrUnreachable, "another program is listening there, or the network drops large packets"},
		{"no address", "a b", presence.ErrUnreachable, "expected HOST or HOST:PORT"},
	}
	for _, tt := range tests {
		start := time.Now()
		err := s.Join(t.Context(), []string{tt.addr})
		if !errors.Is(err, tt.is) || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.want)
		}
		if took := time.Since(start); took > 10*time.Second {
			t.Errorf("%s: took %v, want less than 10s", tt.name, took)
		}
	}
	if got := s.alive() + ours.alive(); got != 2 {
		t.Errorf("the two clusters see %d nodes, want each only itself", got)
	}
	other := startMember(t, memberConfig("ddd"))
	if err := other.Join(t.Context(), []string{nobody, ours.gossipAddr()}); err != nil {
		t.Errorf("one of two addresses works: %v", err)
	}
}

func TestJoinAtAnotherDefaultPort(t *testing.T) {
	t.Parallel()
	cfg := memberConfig("ports")
	cfg.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.ErrUnsupported }
	m := startMember(t, cfg)
	for port, want := range map[string]bool{"7070": true, "7071": false, "7072": true, "7081": false} {
		err := m.Join(t.Context(), []string{"127.0.0.1:" + port})
		got := strings.Contains(fmt.Sprint(err), "omit it to use the gossip port")
		if got != want || !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("port %s: got %v, want the advice to omit the port: %v", port, err, want)
		}
	}
}

func TestBookBringsTheClusterBack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var cfgs []presence.Config
	var nodes []*memberNode
	for i := range 3 {
		cfg := memberConfig(fmt.Sprintf("book%d", i))
		cfg.BookPath, cfg.Port = filepath.Join(dir, cfg.ID), memberPort(t)
		nodes = append(nodes, startMember(t, cfg))
		if i > 0 {
			nodes[i].join(t, nodes[0])
		}
	}
	for _, n := range nodes {
		within(t, 10*time.Second, n.cfg.ID+" sees 3", func() bool { return n.alive() == 3 })
		cfg := n.cfg
		cfg.Boot, cfg.Started = memberBoot(), time.Now()
		cfgs = append(cfgs, cfg)
	}
	for _, n := range nodes {
		n.stop(t)
	}
	info, err := os.Stat(cfgs[0].BookPath)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("peer book: %v %v, want a file of mode 0600", info, err)
	}
	for i, cfg := range cfgs {
		nodes[i] = startMember(t, cfg)
	}
	for _, n := range nodes {
		within(t, 15*time.Second, n.cfg.ID+" is back among 3", func() bool { return n.alive() == 3 })
	}
}

// TestAloneAtAnEarlierAddress starts a node whose book has a wrong latest address for the only
// other node. It must find it at an earlier address.
func TestAloneAtAnEarlierAddress(t *testing.T) {
	t.Parallel()
	other := startMember(t, memberConfig("other"))
	nobody := fmt.Sprintf("127.0.0.1:%d", memberPort(t))
	seen := `"seen":"2026-01-02T03:04:05Z"`
	for name, book := range map[string]string{
		"its own":  fmt.Sprintf(`{"version":1,"peers":{"other":{"addr":%q,%s,"earlier":[%q]}}}`, nobody, seen, other.gossipAddr()),
		"the door": fmt.Sprintf(`{"version":1,"peers":{"third":{"addr":%q,%s}},"joined":[%q]}`, nobody, seen, other.gossipAddr()),
	} {
		cfg := memberConfig("alone")
		cfg.BookPath = filepath.Join(t.TempDir(), "peers.json")
		testkit.Write(t, cfg.BookPath, book)
		n := startMember(t, cfg)
		within(t, 15*time.Second, name+": they are together", func() bool { return n.alive() == 2 })
		n.stop(t)
	}
}

// lines receives the lines of a log.
type lines chan string

func (l lines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

// logOf has a node log to memory. The function that it returns waits for a line with this text.
func logOf(cfg *presence.Config) (logged func(text string) string) {
	all, log := make(lines, 1000), logrus.New()
	log.SetOutput(all)
	cfg.Log = log
	return func(text string) string {
		for line := range all {
			if strings.Contains(line, text) {
				return line
			}
		}
		return ""
	}
}

// TestLogNamesNodes wants the name of another node in the log, and not its ID.
func TestLogNamesNodes(t *testing.T) {
	t.Parallel()
	cfg, other := memberConfig("first"), memberConfig("second")
	other.Tags = map[string]string{members.TagName: "vps2"}
	logged := logOf(&cfg)
	first := startMember(t, cfg)
	startMember(t, other).join(t, first)
	if got := logged("member is alive"); !strings.Contains(got, "node=vps2") {
		t.Errorf("got %s, want the node vps2 in it", got)
	}
}

// TestTwoMachinesWithOneKey starts a node twice, as if its machine had been cloned. Both must say so.
func TestTwoMachinesWithOneKey(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	first := startMember(t, memberConfig("first"))
	var logs []func(string) string
	var addrs []string
	for range 2 {
		cfg := memberConfig("cloned")
		logs = append(logs, logOf(&cfg))
		n := startMember(t, cfg)
		n.join(t, first)
		addrs = append(addrs, n.gossipAddr())
	}
	for i, logged := range logs {
		if got := logged("is using this node's key"); !strings.Contains(got, addrs[1-i]) || !strings.Contains(got, "orch join PEER") {
			t.Errorf("got %s, want the address %s and what to do", got, addrs[1-i])
		}
	}
}

// TestAloneSaysWhatToDo wants the advice in the log of a node that reaches none of the others.
func TestAloneSaysWhatToDo(t *testing.T) {
	t.Parallel()
	cfg := memberConfig("alone")
	cfg.Seeds = []string{fmt.Sprintf("127.0.0.1:%d", memberPort(t))}
	logged := logOf(&cfg)
	startMember(t, cfg)
	got := logged("cannot reach any known node")
	for _, want := range []string{"connection refused", "7071 (TCP and UDP) and 7072 (TCP)", "orch join PEER"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %q in it", got, want)
		}
	}
}

func TestMembershipConfigIsChecked(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*presence.Config){
		"id":      func(c *presence.Config) { c.ID = "a.b" },
		"boot":    func(c *presence.Config) { c.Boot = "UP" },
		"key":     func(c *presence.Config) { c.Key = c.Key[1:] },
		"profile": func(c *presence.Config) { c.Profile = "local" },
		"bind":    func(c *presence.Config) { c.Bind = "eth0" },
		"port":    func(c *presence.Config) { c.Port = 70000 },
		"tags":    func(c *presence.Config) { c.Tags = map[string]string{"x": strings.Repeat("x", 512)} },
		"log":     func(c *presence.Config) { c.Log = nil },
		"started": func(c *presence.Config) { c.Started = time.Time{} },
	}
	for name, spoil := range tests {
		cfg := memberConfig("good")
		if _, err := presence.New(cfg); err != nil {
			t.Fatalf("the good config: %v", err)
		}
		spoil(&cfg)
		if _, err := presence.New(cfg); err == nil {
			t.Errorf("bad %s was accepted", name)
		}
	}
}

// TestReleasesTooFarApart starts nodes of three releases. The first and the last have no version in
// common, so the last cannot join, not even through the one between.
func TestReleasesTooFarApart(t *testing.T) {
	t.Parallel()
	start := func(id string, oldest, newest int) *memberNode {
		return startMemberOf(t, memberConfig(id), oldest, newest)
	}
	old, between, last := start("old", 1, 1), start("between", 1, 2), start("last", 2, 3)
	between.join(t, old)
	within(t, 10*time.Second, "two releases see each other", func() bool { return old.alive() == 2 && between.alive() == 2 })
	if w, ok := old.VersionsOf("between"); !ok || w != (wire.Versions{Min: 1, Max: 2}) {
		t.Errorf("the older one knows that the newer one speaks %v, %v, want 1 to 2", w, ok)
	}
	want := fmt.Sprintf("the versions of orch are too far apart: node %s supports protocol versions 1 to 1, but node %s supports 2 to 3: upgrade orch on node %s %s",
		old.gossipAddr(), last.gossipAddr(), old.gossipAddr(), wire.UpgradePaths)
	for _, door := range []*memberNode{old, between} {
		began := time.Now()
		err := last.Join(t.Context(), []string{door.gossipAddr()})
		if !errors.Is(err, presence.ErrVersions) || err.Error() != want {
			t.Errorf("join through %s: got %v, want %s", door.cfg.ID, err, want)
		}
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("the refusal took %v", took)
		}
	}
	for _, n := range []*memberNode{old, between, last} {
		within(t, 5*time.Second, n.cfg.ID+" reports the incompatible pair", func() bool {
			return len(n.VersionConflicts()) == 1 && n.VersionConflicts()[0].Involves("old") && n.VersionConflicts()[0].Involves("last")
		})
	}
	if got := []int{old.alive(), between.alive(), last.alive()}; got[0] != 2 || got[1] != 2 || got[2] != 1 {
		t.Errorf("they see %v alive, want 2, 2 and 1", got)
	}
	old.stop(t)
	cfg := old.cfg
	cfg.Boot, cfg.Started, cfg.Port = memberBoot(), time.Now(), 0
	upgraded := startMemberOf(t, cfg, 1, 2)
	upgraded.join(t, between)
	within(t, 10*time.Second, "the upgraded one is alive", func() bool { return between.statusOf("old") == "failed,alive" })
	last.join(t, between)
	within(t, 10*time.Second, "all three are in one cluster", func() bool {
		return upgraded.alive() == 3 && last.alive() == 3 && len(last.VersionConflicts())+len(between.VersionConflicts()) == 0
	})
}
