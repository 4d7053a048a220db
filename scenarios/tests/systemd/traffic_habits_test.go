package systemd_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime/docker/tinyimage/loadgen"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// habitTime is long enough for the queue of an overloaded task to exceed its clients' timeout.
const habitTime = 25 * time.Second

// measurePool reports the local replica's share of the requests on twelve pooled connections to a service name.
func (f *fleet) measurePool(b *testing.B) {
	f.first.Must(b, "orch run --name web --replicas 2 --max-per-node 1 --constraint node.name!=third --domain web.lan:8080 tiny site 8080")
	defer f.first.Must(b, "orch rm web")
	f.awaitBothReplicas(b)
	local := f.first.Must(b, inTaskOf("web")+"/tiny env ORCH_TASK")

	stop := startLoad(b, f.first.Command(b.Context(), inTaskOf("client")+"/tiny pool http://web:8080/serial/"))
	timing.Sleep(b.Context(), habitTime)
	got := stop()

	total := 0
	for _, answers := range got.Answers {
		total += answers
	}
	reportVisits(b, got)
	b.ReportMetric(100*float64(got.Answers[local])/float64(total), "local-%")
}

// measureWebSockets reports the requests that fail when a third replica joins two that hold 160 idle WebSockets.
func (f *fleet) measureWebSockets(b *testing.B) {
	f.runWeb(b)
	defer f.first.Must(b, "orch rm web")

	const clients = "SSL_CERT_FILE=root.pem /opt/tiny idle wss://web.lan/socket visit https://web.lan/serial/"
	stop := startLoad(b, f.laptop.Command(b.Context(), clients))
	f.first.Must(b, "orch scale web=3")
	timing.Sleep(b.Context(), habitTime)
	reportVisits(b, stop())
}

// measureDownloads reports the requests that fail, and how many of six long downloads are cut, during the update of a
// site that starts and stops slowly.
func (f *fleet) measureDownloads(b *testing.B) {
	f.first.Must(b, "orch run --name web --replicas 2 --stop-timeout 1m --domain web.lan:8080 tiny boot 3s ignore site 8080 wait 5s")
	defer f.first.Must(b, "orch rm web")
	f.awaitBothReplicas(b)

	var out strings.Builder
	const download = "curl -fsm 120 --cacert root.pem -o /dev/null https://web.lan/download/40s || echo cut"
	downloads := f.laptop.Command(b.Context(), "for i in 1 2 3 4 5 6; do ("+download+") & done; wait")
	downloads.Stdout = &out
	must(b, downloads.Start())

	stop := startLoad(b, f.laptop.Command(b.Context(), "SSL_CERT_FILE=root.pem /opt/tiny visit https://web.lan/serial/"))
	f.first.Must(b, "orch update web -e VERSION=2")
	must(b, downloads.Wait())
	reportVisits(b, stop())
	b.ReportMetric(float64(strings.Count(out.String(), "cut")), "cut")
}

func reportVisits(b *testing.B, got loadgen.Result) {
	b.Logf("answers: %v\n%v", got.Answers, got)
	b.ReportMetric(float64(got.Sent), "sent")
	b.ReportMetric(float64(len(got.Failed)), "failed")
	b.ReportMetric(float64(got.Slow), "slow")
	b.ReportMetric(float64(got.Longest.Milliseconds()), "max-ms")
	b.ReportMetric(0, "ns/op")
}
