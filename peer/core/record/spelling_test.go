package record_test

import (
	"encoding/json"
	"testing"

	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestPortsKeepTheirSpelling(t *testing.T) {
	const stored = `{"answered":"80","required_targets":"8080 9000","ports_deferred":true,"domain_port":8080,"lends":true}`
	want := record.Assignment{RequiredPorts: "80", RequiredDomainPorts: "8080 9000", PortsDeferred: true, DomainPort: 8080, OwnsNetwork: true}
	var got record.Assignment
	if err := json.Unmarshal([]byte(stored), &got); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
