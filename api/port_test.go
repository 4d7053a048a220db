package api_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// on returns port 80 of a container, published on port 80 of ip.
func on(ip string) api.Port { return api.Port{Target: 80, Published: 80, HostIP: ip} }

func TestPortsCollide(t *testing.T) {
	for _, tt := range []struct {
		a, b string
		want bool
	}{
		{"", "", true},
		{"", "127.0.0.1", true},
		{"", "::1", true},
		{"", "0.0.0.0", true},
		{"", "::", true},
		{"0.0.0.0", "10.0.0.1", true},
		{"::", "fd00::1", true},
		{"10.0.0.1", "10.0.0.1", true},
		{"::ffff:10.0.0.1", "10.0.0.1", true},
		{"fd00::1", "fd00:0::1", true},
		{"10.0.0.1", "10.0.0.2", false},
		{"127.0.0.1", "::1", false},
		{"0.0.0.0", "::", false},
		{"0.0.0.0", "::1", false},
		{"::", "127.0.0.1", false},
		{"nonsense", "10.0.0.1", true}, // better no task than two on one port
	} {
		if got, back := on(tt.a).Collides(on(tt.b)), on(tt.b).Collides(on(tt.a)); got != tt.want || back != tt.want {
			t.Errorf("80 on %q and on %q: got %v and %v, want %v", tt.a, tt.b, got, back, tt.want)
		}
	}
	other := on("")
	other.Published = 81
	if on("").Collides(other) {
		t.Error("80 collides with 81")
	}
	other = on("")
	other.Protocol = "udp"
	if on("").Collides(other) {
		t.Error("80/tcp collides with 80/udp")
	}
}

func TestPortsOnAddresses(t *testing.T) {
	for what, ports := range map[string][]api.Port{
		"loopback":          {on("127.0.0.1")},
		"several addresses": {on("127.0.0.1"), on("10.0.0.1"), on("::1")},
		"both families":     {on("0.0.0.0"), on("::")},
	} {
		job := webJob()
		job.Ports = ports
		if err := job.Validate(); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	job := webJob()
	job.Ports = []api.Port{{Target: 80, Published: 80, Mode: "ingress", HostIP: "127.0.0.1"}}
	if err := job.Validate(); err != nil {
		t.Errorf("ingress on loopback: got %v, want it valid", err)
	}
	for what, tt := range map[string]struct {
		change func(*api.Job)
		field  string
		says   string
	}{
		"a name":           {func(j *api.Job) { j.Ports = []api.Port{on("localhost")} }, "#/ports/0/host_ip", "not an IP address"},
		"a link's address": {func(j *api.Job) { j.Ports = []api.Port{on("fe80::1")} }, "#/ports/0/host_ip", "link-local address"},
		"a zone":           {func(j *api.Job) { j.Ports = []api.Port{on("fd00::1%eth0")} }, "#/ports/0/host_ip", "link-local address"},
		"one address twice": {func(j *api.Job) { j.Ports = []api.Port{on("::1"), on("0:0::1")} }, "#/ports/1/published",
			"[::1]:80/tcp is published twice"},
		"all addresses, one": {func(j *api.Job) { j.Ports = []api.Port{on(""), on("127.0.0.1")} }, "#/ports/1/published",
			"127.0.0.1:80/tcp is published twice"},
		"a process": {func(j *api.Job) { *j = procJob(); j.Ports = []api.Port{on("127.0.0.1")} }, "#/ports/0/host_ip",
			"listens directly on the host"},
		"the node's network": {func(j *api.Job) { j.HostNamespaces, j.Ports = []string{"network"}, []api.Port{on("127.0.0.1")} },
			"#/ports/0/host_ip", "listens directly on the host"},
		"ingress on one address": {func(j *api.Job) {
			j.Ports = []api.Port{{Target: 80, Published: 80, Mode: "ingress", HostIP: "10.0.0.1"}}
		}, "#/ports/0/host_ip", "omit the address, or use"},
		"ingress by udp": {func(j *api.Job) {
			j.Ports = []api.Port{{Target: 80, Published: 80, Mode: "ingress",
				Protocol: "udp"}}
		}, "#/ports/0/protocol", "use host mode for udp"},
		"ingress of a process": {func(j *api.Job) { *j = procJob(); j.Ports = []api.Port{{Published: 80, Mode: "ingress"}} },
			"#/ports/0/mode", "listens directly on the host"},
		"ingress of a batch job": {func(j *api.Job) {
			j.Type, j.Ports = api.BatchJob, []api.Port{{Target: 80, Published: 80, Mode: "ingress"}}
		}, "#/ports/0/mode", "a batch job cannot have ingress ports"},
		"one port on its node and on all": {func(j *api.Job) {
			j.Ports = []api.Port{{Target: 80, Published: 80, Mode: "ingress"},
				on("127.0.0.1")}
		}, "#/ports/1/published", "published twice"},
		"what breaks a table": {func(j *api.Job) { j.Ports = []api.Port{on(strings.Repeat("\x1b[2J", 99))} },
			"#/ports/0/host_ip", "not an IP address"},
	} {
		job := webJob()
		tt.change(&job)
		if err := job.Validate(); faultsAt(err) != tt.field || !faultSays(err, tt.says) {
			t.Errorf("%s: got %v, want a fault at %s that says %q", what, err, tt.field, tt.says)
		}
	}
}

// TestPortsWithoutAddressAreAsBefore checks that ports without an address are stored as the first
// release does.
func TestPortsWithoutAddressAreAsBefore(t *testing.T) {
	job := webJob()
	job.Ports = []api.Port{on("")}
	text, err := json.Marshal(job.Spec().Ports)
	if want := `[{"target":80,"published":80,"protocol":"tcp","mode":"host"}]`; err != nil || string(text) != want {
		t.Errorf("got %s, %v, want %s", text, err, want)
	}
}

func TestOneAddressHashesAlike(t *testing.T) {
	hash := func(ip string) string {
		job := webJob()
		job.Ports = []api.Port{on(ip)}
		return job.TemplateHash(0)
	}
	if hash("::1") != hash("0:0:0::1") || hash("10.0.0.1") != hash("::ffff:10.0.0.1") {
		t.Error("another way to write an address would restart the tasks")
	}
	if hash("") == hash("127.0.0.1") {
		t.Error("another address would not restart the tasks")
	}
}

func TestPortsInTemplatesLookAsBefore(t *testing.T) {
	ports := []api.Port{{Target: 80, Published: 8080, Protocol: "tcp", Mode: "host"},
		{Target: 80, Published: 81, Protocol: "tcp", Mode: "host", HostIP: "::1"}}
	if got, want := fmt.Sprint(ports), "[{80 8080 tcp host} {80 81 tcp host ::1}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestManyPorts has a job with the ports of a program for calls.
func TestManyPorts(t *testing.T) {
	for n, want := range map[int]bool{101: true, api.MaxPorts: true, api.MaxPorts + 1: false} {
		job := webJob()
		job.Ports = nil
		for i := range n {
			job.Ports = append(job.Ports, api.Port{Target: 50000 + i, Published: 50000 + i, Protocol: "udp"})
		}
		if err := job.Validate(); (err == nil) != want {
			t.Errorf("%d ports: got %v, want valid: %t", n, err, want)
		}
	}
}

func TestUDPPorts(t *testing.T) {
	udp := func(published, target int) api.Port {
		return api.Port{Published: published, Target: target, Protocol: "udp", Mode: "host"}
	}
	for _, c := range []struct {
		expose []string
		ports  []api.Port
		host   bool // it has the network of its node
		want   []int
		label  string
	}{
		{nil, nil, false, nil, ""},
		{[]string{"80", "443/tcp"}, []api.Port{{Published: 80, Target: 80}}, false, nil, ""},
		{[]string{"8125/udp", "80", "53/UDP", "8125/udp"}, nil, false, []int{53, 8125}, "8125/udp,53/udp"},
		{[]string{"514/udp"}, []api.Port{udp(5353, 53), udp(514, 514)}, false, []int{53, 514}, "514/udp"},
		{[]string{"5000-5003/udp"}, nil, false, []int{5000, 5001, 5002, 5003}, "5000-5003/udp"},
		{[]string{"514/udp"}, []api.Port{udp(53, 0)}, true, []int{53}, "514/udp"},
	} {
		j := api.NewJob()
		j.Name, j.Image, j.Ports = "a", "a", c.ports
		if c.host {
			j.HostNamespaces = []string{"network"}
		}
		if err := j.Expose(c.expose); err != nil {
			t.Errorf("%q: %v", c.expose, err)
		}
		if got := j.UDPPorts(); !slices.Equal(got, c.want) || j.Labels[api.LabelExpose] != c.label {
			t.Errorf("%q and the ports %v: got %v, label %q; want %v, %q", c.expose, c.ports, got, j.Labels[api.LabelExpose], c.want,
				c.label)
		}
		if err := j.Expose(nil); err != nil || j.Labels[api.LabelExpose] != "" {
			t.Errorf("without ports, the label is %q, %v, want none", j.Labels[api.LabelExpose], err)
		}
	}
}

func TestExposeRefuses(t *testing.T) {
	var many []string
	for port := range 60 {
		many = append(many, fmt.Sprint(1000+2*port, "/udp"))
	}
	for want, ports := range map[string][]string{
		`invalid port "0/udp"`:       {"0/udp"},
		`invalid port "db/udp"`:      {"53/udp", "db/udp"},
		`invalid port "53/sctp"`:     {"53/sctp"},
		`invalid port "9-8/udp"`:     {"9-8/udp"},
		`invalid port "1-65536/udp"`: {"1-65536/udp"},
		"at most 256 UDP ports":      {"1000-1256/udp"},
		"as a range":                 many,
	} {
		j := api.NewJob()
		if err := j.Expose(ports); err == nil || !strings.Contains(err.Error(), want) || j.Labels[api.LabelExpose] != "" {
			t.Errorf("%.3q: %v, label %q; want %q and no label", ports, err, j.Labels[api.LabelExpose], want)
		}
	}
	j := api.NewJob()
	j.Labels[api.LabelExpose] = "x,53/udp,1-65535/udp" // as a person may write it
	if got := j.UDPPorts(); len(got) != api.MaxPorts {
		t.Errorf("a label with all ports names %d, want %d", len(got), api.MaxPorts)
	}
}
