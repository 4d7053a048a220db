package docker_test

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// nginxInFront makes nginx a proxy on port 8443 for the port that the task publishes on machine b.
const nginxInFront = `daemon off; master_process off; pid /run/nginx.pid; error_log stderr; events {}
http {
	access_log off; keepalive_requests 1000000; proxy_max_temp_file_size 0;
	client_body_temp_path /run/t; proxy_temp_path /run/t; fastcgi_temp_path /run/t; uwsgi_temp_path /run/t; scgi_temp_path /run/t;
	upstream web { server 203.0.113.8:8080; keepalive 64; keepalive_requests 1000000; }
	server {
		listen 8443 ssl; ssl_protocols TLSv1.3; ssl_certificate /run/site.crt; ssl_certificate_key /run/site.key;
		location / {
			proxy_pass http://web; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $host;
			proxy_set_header X-Forwarded-For $remote_addr; proxy_set_header X-Forwarded-Proto $scheme;
		}
	}
}
`

// BenchmarkBesideNginx sends requests over HTTPS to machine a, for a task on machine b: through orch, and through nginx on a, which does
// not encrypt the way to b. It reports the CPU time of both agents for a request of 1 KiB from 32 clients, and the speed of one download.
func BenchmarkBesideNginx(b *testing.B) {
	for _, program := range []string{"nginx", "h2load", "openssl"} {
		if _, err := exec.LookPath(program); err != nil {
			b.Skip(err)
		}
	}
	ctx := rig.Deadline(b, 10*rig.Patience)
	here, there := twoMachines(ctx, b)
	here.Must("orch run --name web --constraint node.hostname==b -p 8080:8080 --domain web.lan:8080,allow=all tiny:1 site 8080")
	startNginx(ctx, b, here)
	const orchPort, nginxPort = 443, 8443
	for _, port := range []int{orchPort, nginxPort} {
		here.Shows(ctx, fmt.Sprintf("curl -sk --connect-to ::203.0.113.7:%d https://web.lan/", port), `^web\.0`)
	}
	get := func(b *testing.B, port, clients, requests, size int) {
		const h2load = "h2load --h1 --tls13-ciphers TLS_AES_128_GCM_SHA256 --connect-to 203.0.113.7:%d -c %d -n %d https://web.lan/bytes/%d"
		s := here.Types(ctx, fmt.Sprintf(h2load, port, clients, requests, size))
		if !strings.Contains(s.Stdout, fmt.Sprintf(" %d succeeded", requests)) {
			b.Fatalf("requests to port %d have failed:\n%s%s", port, s.Stdout, s.Stderr)
		}
	}
	b.Run("request", func(b *testing.B) {
		const requests = 20_000
		cost := func(port int, pidFile string, on ...*rig.Machine) float64 {
			before := cpuSeconds(ctx, pidFile, on...)
			get(b, port, 32, requests, 1<<10)
			return (cpuSeconds(ctx, pidFile, on...) - before) * 1e6 / requests
		}
		compareWithNginx(b, "cpu-µs", func() (orch, nginx float64) {
			return cost(orchPort, "/run/agent", here, there), cost(nginxPort, "/run/nginx.pid", here)
		})
	})
	b.Run("download", func(b *testing.B) {
		const size = 500_000_000
		speed := func(port int) float64 {
			began := time.Now()
			get(b, port, 1, 1, size)
			return size * 8 / 1e9 / time.Since(began).Seconds()
		}
		compareWithNginx(b, "Gbit/s", func() (orch, nginx float64) { return speed(orchPort), speed(nginxPort) })
	})
}

// startNginx runs nginx with nginxInFront on m, until the benchmark ends.
func startNginx(ctx context.Context, b *testing.B, m *rig.Machine) {
	b.Helper()
	m.Must("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=web.lan -keyout /run/site.key -out /run/site.crt")
	m.Must("cat >/run/nginx.conf", nginxInFront)
	nginx := m.Shell(context.WithoutCancel(ctx), "exec nginx -e stderr -c /run/nginx.conf")
	must(b, nginx.Start())
	b.Cleanup(func() {
		m.Types(context.Background(), "kill $(cat /run/nginx.pid)")
		must(b, nginx.Wait())
	})
}

// compareWithNginx measures three times, and reports the round with the median ratio.
func compareWithNginx(b *testing.B, unit string, measure func() (orch, nginx float64)) {
	type round struct{ orch, nginx float64 }
	var rounds []round
	for b.Loop() {
		for range 3 {
			orch, nginx := measure()
			rounds = append(rounds, round{orch, nginx})
		}
	}
	slices.SortFunc(rounds, func(x, y round) int { return cmp.Compare(x.orch/x.nginx, y.orch/y.nginx) })
	median := rounds[len(rounds)/2]
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median.orch, unit)
	b.ReportMetric(median.nginx, "nginx-"+unit)
	b.ReportMetric(median.orch/median.nginx, "x-nginx")
}
