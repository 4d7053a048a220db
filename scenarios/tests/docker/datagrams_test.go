package docker_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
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
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	a, b := twoMachines(ctx, t)
	if s := a.Types(ctx, "orch deploy -p shop -f -", datagramsFile); s.Code != 0 || strings.Contains(s.Stderr, "ignored") {
		t.Fatalf("orch deploy: exit code %d\n%s", s.Code, s.Stderr)
	}
	for i, from := range []string{"a", "b"} {
		task := "--project shop --constraint node.hostname==" + from + " -m 32m tiny:1 "
		// The sender keeps running, since an isolated cluster drops a datagram whose sender has exited before it is identified.
		b.Must("orch run -d --name tells-" + from + " " + task + "tell statsd:8125 sleep")
		eventually(a, ctx, "orch logs shop-statsd", func(s rig.Outcome) error {
			for _, size := range []string{"got 8", "got 1472", "got 65507"} {
				if err := rig.Lines(s.Stdout, i+1, size); err != nil {
					return err
				}
			}
			return nil
		})
		rig.Says(t, "the DNS server, asked from "+from+",", b.Types(ctx, "orch run --rm "+task+"query dns:53").Stdout, "0.0.0.0")
	}
	a.Must("orch stop shop-dns")
	eventually(b, ctx, "orch run --rm --project shop --constraint node.hostname==b -m 32m tiny:1 query dns:53", func(s rig.Outcome) error {
		return rig.Lines(s.Stdout+s.Stderr, 1, "connection refused")
	})
}
