package agent

import (
	"net/http"
	"net/http/pprof"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
)

// newFreed returns the Prometheus counter for the bytes of disk space that removing unused images has freed.
func newFreed() prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{
		Name: "orch_images_removed_bytes_total", Help: "Disk space freed on this node by removing images that no job needs any more.",
	})
}

// metrics returns the handler for /metrics, which exports the metrics of node, freed, the API, the Go runtime and the process. It
// has node give them to other nodes too. The API server has to call observe for each request.
func metrics(node *peer.Peer, freed prometheus.Collector, v api.Version) (export http.Handler,
	observe func(route, method string, status int, took time.Duration)) {
	info := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "orch_build_info", Help: "Always 1, with the versions as labels."},
		[]string{"version", "goversion"})
	info.WithLabelValues(v.Version, v.Go).Set(1)
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "orch_api_requests_total", Help: "Requests to the API of this node, by route, method and status.",
	}, []string{"route", "method", "code"})
	duration := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "orch_api_request_duration_seconds", Help: "Duration of API requests, by route. A stream counts for as long as it is open.",
		Buckets: []float64{.001, .005, .01, .05, .1, .5, 1, 5, 10},
	}, []string{"route"})
	all := prometheus.NewRegistry()
	all.MustRegister(node.Metrics(), freed, info, requests, duration,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	node.ExportMetrics(all)
	export = promhttp.HandlerFor(all, promhttp.HandlerOpts{DisableCompression: true})
	return export, func(route, method string, status int, took time.Duration) {
		requests.WithLabelValues(route, method, strconv.Itoa(status)).Inc()
		duration.WithLabelValues(route).Observe(took.Seconds())
	}
}

// profiles serves Go's profiles of this process. It omits the command line, which can contain the join token.
func profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}
