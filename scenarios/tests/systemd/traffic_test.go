package systemd_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage/loadgen"
	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// A trafficEvent is something that happens to a fleet while clients use the service web.
type trafficEvent struct {
	name     string
	do, undo func(testing.TB, *fleet) // undo runs after the load, and may be nil
}

// plannedEvents are those in which no request may fail.
var plannedEvents = []trafficEvent{
	{name: "update", do: onFirst("orch update web -e VERSION=2")},
	{name: "scale", do: onFirst("orch scale web=4 && orch scale web=1")},
	{name: "drain", do: onFirst("orch node drain third"), undo: onFirst("orch node resume third")},
	{name: "upgrade", do: upgradeAll},
}

// faultEvents cost the requests that are under way.
var faultEvents = []trafficEvent{
	{name: "hang", do: onThird("kill -STOP " + webProcess + " && sleep 10"), undo: onThird("kill -CONT " + webProcess)},
	{name: "plug", do: pullPlug, undo: onThird("ip link set eth0 up && ip route replace default dev eth0")},
}

func onFirst(line string) func(testing.TB, *fleet) {
	return func(t testing.TB, f *fleet) { f.first.Must(t, line) }
}

func onThird(line string) func(testing.TB, *fleet) {
	return func(t testing.TB, f *fleet) { f.third.Must(t, line) }
}

// upgradeAll upgrades all servers to a program that is a byte longer.
func upgradeAll(t testing.TB, f *fleet) {
	f.laptop.Must(t, "echo >>/usr/local/bin/orch")
	if out := f.laptop.Must(t, "orch upgrade "+allServers); strings.Contains(out, "already") {
		t.Fatalf("orch upgrade has left out a server:\n%s", out)
	}
}

// pullPlug cuts third off, and returns when its replica has been replaced.
func pullPlug(t testing.TB, f *fleet) {
	f.third.Must(t, "ip link set eth0 down")
	f.first.Await(t, "orch ps web --format '{{.NodeName}} {{.State}}' | grep -c 'second running'", `^2`)
}

// webProcess is the process of the replica on a server.
const webProcess = "$(docker inspect -f '{{.State.Pid}}' $(docker ps -q -f label=orch.job=web))"

// bootTrafficFleet returns a cluster with clients for the service web. Both enter at first: the laptop by the domain, and a container
// by the name.
func bootTrafficFleet(t testing.TB) *fleet {
	t.Helper()
	f := bootFleet(t, systemdtest.New(t))
	f.laptop.Must(t, "orch install "+allServers)
	f.first.Must(t, "orch run --name client --constraint node.name==first tiny sleep")
	f.laptop.Copy(t, dockertest.Program(t), "/opt/tiny")
	f.laptop.Must(t, "echo "+f.first.Addr+" web.lan chat.lan >>/etc/hosts && ssh first orch domain root >root.pem")
	return f
}

// runWeb runs the service web, with a replica each on second and third, and returns when both answer.
func (f *fleet) runWeb(t testing.TB) {
	t.Helper()
	f.first.Await(t, "orch nodes --format '{{.Status}}'", `^ready\nready\nready\n$`)
	f.first.Must(t, "orch run --name web --replicas 2 --constraint node.name!=first --domain web.lan:8080 tiny site 8080")
	f.first.Await(t, "orch ps web --format '{{.NodeName}}' | sort", `^second\nthird\n$`)
	f.awaitBothReplicas(t)
}

// awaitBothReplicas waits until two tasks answer at the domain of web.
func (f *fleet) awaitBothReplicas(t testing.TB) {
	t.Helper()
	f.laptop.Await(t, "curl -fsm 5 --cacert root.pem 'https://web.lan/?[1-10]' | sort -u | wc -l", `^2\n$`)
}

// underLoad calls do while both clients send requests, from a second before until a second after it. It returns the results by domain
// and by name.
func (f *fleet) underLoad(t testing.TB, do func()) map[string]loadgen.Result {
	t.Helper()
	byDomain := startLoad(t, f.laptop.Command(t.Context(), "SSL_CERT_FILE=root.pem /opt/tiny load 'https://web.lan/?wait=20ms'"))
	byName := startLoad(t, f.first.Command(t.Context(), inTaskOf("client")+"/tiny load 'http://web:8080/?wait=20ms'"))
	timing.Sleep(t.Context(), time.Second)
	do()
	timing.Sleep(t.Context(), time.Second)
	results := map[string]loadgen.Result{"domain": byDomain(), "name": byName()}
	t.Logf("by domain: %v\nby name: %v", results["domain"], results["name"])
	return results
}

// during runs a new service web through an event, and returns the results of underLoad.
func (f *fleet) during(t testing.TB, e trafficEvent) map[string]loadgen.Result {
	t.Helper()
	f.runWeb(t)
	defer f.first.Must(t, "orch rm web")
	if e.undo != nil {
		defer e.undo(t, f)
	}
	return f.underLoad(t, func() { e.do(t, f) })
}

// TestNoRequestFails sends requests by a domain and by the name of a service through all that an operator does on purpose.
//
// It runs alone. Beside other fleets its client gets too little CPU for 50 TLS handshakes a second, falls behind, and times out by itself.
func TestNoRequestFails(t *testing.T) {
	f := bootTrafficFleet(t)
	for _, e := range plannedEvents {
		t.Run(e.name, func(t *testing.T) {
			for way, got := range f.during(t, e) {
				if len(got.Failed) > 0 {
					t.Errorf("by %s, no request should fail, but %v", way, got)
				}
			}
		})
	}
}

// BenchmarkTraffic reports for each event, by domain and by name, how many requests were sent, have failed and took over a second, and how
// long the slowest took.
func BenchmarkTraffic(b *testing.B) {
	f := bootTrafficFleet(b)
	for _, e := range slices.Concat(plannedEvents, faultEvents) {
		b.Run(e.name, func(b *testing.B) {
			for b.Loop() {
				for way, got := range f.during(b, e) {
					b.ReportMetric(float64(got.Sent), way+"-sent")
					b.ReportMetric(float64(len(got.Failed)), way+"-failed")
					b.ReportMetric(float64(got.Slow), way+"-slow")
					b.ReportMetric(float64(got.Longest.Milliseconds()), way+"-max-ms")
				}
			}
			b.ReportMetric(0, "ns/op")
		})
	}
	b.Run("pool", f.measurePool)
	b.Run("websockets", f.measureWebSockets)
	b.Run("downloads", f.measureDownloads)
	b.Run("sessions", f.measureSessions)
}

// measureSessions reports how many sessions between machines an upgrade of all cuts, of three WebSockets and one with Postgres.
func (f *fleet) measureSessions(b *testing.B) {
	f.first.Await(b, "orch nodes --format '{{.Status}}'", `^ready\nready\nready\n$`)
	f.first.Must(b, "orch run --name chat --constraint node.name==third --domain chat.lan:8080,http tiny site 8080")
	f.laptop.Await(b, "curl -sm 5 http://chat.lan/", "chat.0")
	sessions := []liveSession{openPostgresSession(b, f.second, f.third)}
	for range 3 {
		sessions = append(sessions, openWebSocket(b, f.laptop, "chat.lan"))
	}
	for b.Loop() {
		upgradeAll(b, f)
	}
	cut := 0
	for _, ask := range sessions {
		if err := ask(); err != nil {
			b.Log(err)
			cut++
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(cut), "cut")
}
