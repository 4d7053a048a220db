package scenarios_test

import (
	"strings"
	"testing"
)

// datagramsFile has a server that only gets datagrams, and one that answers them.
const datagramsFile = `services:
  statsd:
    image: tiny:1
    command: [hear, "8125"]
    expose: ["8125/udp"]
    deploy: {update_config: {monitor: 1s}, placement: {constraints: [node.hostname==a]}}
  dns:
    image: tiny:1
    command: [names, "0.0.0.0"]
    ports: ["5300:53/udp"]
    deploy: {update_config: {monitor: 1s}, placement: {constraints: [node.hostname==a]}}
`

// TestDockerDatagrams has containers send datagrams to services by name, from their machine and from another one whose
// firewall lets none of them in. A DNS client takes only answers that come from the address that it has asked.
func TestDockerDatagrams(t *testing.T) {
	parallel(t)
	ctx := deadline(t, 3*patience)
	a, b := twoMachines(ctx, t)
	if s := a.types(ctx, "orch deploy -p shop -f -", datagramsFile); s.code != 0 || strings.Contains(s.stderr, "ignored") {
		t.Fatalf("orch deploy: exit code %d\n%s", s.code, s.stderr)
	}
	for i, from := range []string{"a", "b"} {
		task := "--project shop --constraint node.hostname==" + from + " -m 32m tiny:1 "
		// The sender keeps running, since an isolated cluster drops a datagram whose sender has exited before it is identified.
		b.must("orch run -d --name tells-" + from + " " + task + "tell statsd:8125 sleep")
		a.eventually(ctx, "orch logs shop-statsd", func(s said) error {
			for _, size := range []string{"got 8", "got 1472", "got 65507"} {
				if err := lines(s.stdout, i+1, size); err != nil {
					return err
				}
			}
			return nil
		})
		says(t, "the DNS server, asked from "+from+",", b.types(ctx, "orch run --rm "+task+"query dns:53").stdout, "0.0.0.0")
	}
	a.must("orch stop shop-dns")
	b.eventually(ctx, "orch run --rm --project shop --constraint node.hostname==b -m 32m tiny:1 query dns:53", func(s said) error {
		return lines(s.stdout+s.stderr, 1, "connection refused")
	})
}
