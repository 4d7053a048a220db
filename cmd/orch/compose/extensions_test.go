package compose_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const withVolume = "volumes: {data: {}}\nservices:\n  db:\n    image: x\n    volumes: ['data:/data']\n"

func TestKeysForFlags(t *testing.T) {
	plan := planOf(t, withVolume+`    healthcheck: {test: curl localhost, interval: 5s}
    x-orch-health-http: :8080/ready
    x-orch-start-timeout: 20m
    x-orch-failover-after: 600
    x-orch-copies: 1
    x-orch-copy-every: 15s
    x-orch-max-pause: ${PAUSE:-3s}
    x-orch-pack: true
`)
	want := planOf(t, withVolume).Services[0].Job
	want.Healthcheck = api.Healthcheck{HTTP: ":8080/ready", Interval: api.Duration(5 * time.Second)}
	want.StartTimeout = api.Duration(20 * time.Minute)
	want.FailoverAfter = api.Duration(10 * time.Minute)
	want.Copies = 1
	want.CopyEvery = api.Duration(15 * time.Second)
	want.MaxPause = api.Duration(3 * time.Second)
	want.Pack = true
	if got := plan.Services[0].Job; !reflect.DeepEqual(got, want) || len(plan.Findings) > 0 {
		t.Errorf("got %+v %v\nwant %+v", got, plan.Findings, want)
	}
	if got := planOf(t, withVolume+"    x-orch-health-tcp: :5432\n").Services[0].Job.Healthcheck.TCP; got != ":5432" {
		t.Errorf("got the port %q, want :5432", got)
	}
}

func TestWrongKeysForFlags(t *testing.T) {
	for keys, want := range map[string]string{
		"x-orch-health-http: /ready": `6: services.db.x-orch-health-http: invalid value "/ready": ` +
			"expected a port and path",
		"x-orch-health-tcp: 5432":                          `6: services.db.x-orch-health-tcp: invalid value "5432": expected a port`,
		"x-orch-start-timeout: soon":                       `6: services.db.x-orch-start-timeout: invalid duration "soon"`,
		"x-orch-start-timeout: 0":                          "6: services.db.x-orch-start-timeout: must be from 1s",
		"x-orch-pack: tightly":                             `6: services.db.x-orch-pack: invalid value "tightly": expected true or false`,
		"x-orch-copy-every: 15s":                           "6: services.db.x-orch-copy-every: ignored: the service has no copies",
		"x-orch-copies: 1\n    x-orch-copy-every: 1s":      "7: services.db.x-orch-copy-every: must be from 10s",
		"x-orch-copies: 1\n    x-orch-failover-after: 10s": "7: services.db.x-orch-failover-after: must be at least 1m",
	} {
		if got := planOf(t, withVolume+"    "+keys).Findings; len(got) != 1 || !strings.HasPrefix(fmt.Sprint(got[0]), "compose.yaml:"+want) {
			t.Errorf("%s: got %v, want %s", keys, got, want)
		}
	}
}
