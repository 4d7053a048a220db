package docker_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker"
)

// For the engine one port on two addresses is two ports, and 0.0.0.0 includes IPv6
// addresses. [api.Port.Collides] assumes the same.
func TestPublishOnAnAddress(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	port := testkit.FreePort(t)
	start := func(job, ip string) error {
		spec := r.spec(job, "listen", "80")
		spec.Labels.Ports = []api.Port{{Target: 80, Published: port, Protocol: "tcp", Mode: "host", HostIP: ip}}
		c, err := r.Start(t.Context(), spec, nil)
		if err != nil {
			return err
		}
		in := r.inspect(t, c.ID)
		var got []string
		for _, b := range in.NetworkSettings.Ports["80/tcp"] {
			got = append(got, b.HostIP)
		}
		if !slices.Equal(got, []string{ip}) {
			t.Errorf("%s is bound to %v, want %s", job, got, ip)
		}
		return nil
	}
	for job, ip := range map[string]string{"one": "127.0.0.1", "two": "127.0.0.2"} {
		if err := start(job, ip); err != nil {
			t.Errorf("%s on %s: %v", job, ip, err)
		}
	}
	if err := start("all", "0.0.0.0"); !says(err, "is in use on this node") {
		t.Errorf("on all addresses beside them: %v, want that the port is in use", err)
	}
	const far = "203.0.113.9" // of no machine
	if err := start("far", far); err == nil || !strings.HasSuffix(err.Error(), fmt.Sprintf("port %d cannot be published on %s: this node does not have that address", port, far)) {
		t.Errorf("on an address of no machine: %v", err)
	}
}

// These are the messages of several Docker releases about a port that is in use, or an address that the machine does not have.
func TestErrorsOfPorts(t *testing.T) {
	const (
		endpoint = "driver failed programming external connectivity on endpoint web (ab12): "
		since28  = "failed to set up container networking: " + endpoint
		far      = "port 80 cannot be published on 203.0.113.9: this node does not have that address"
	)
	for _, tt := range []struct{ name, message, want string }{
		{"container", endpoint + "Bind for 0.0.0.0:80 failed: port is already allocated", "port 80 is in use on this node by another container"},
		{"container, 28", since28 + "Bind for :::80 failed: port is already allocated", "port 80 is in use on this node by another container"},
		{"program", endpoint + "Error starting userland proxy: listen tcp4 0.0.0.0:80: bind: address already in use", "port 80/tcp is in use on this node by another program"},
		{"program, 28", since28 + "failed to bind host port for 0.0.0.0:80:172.17.0.2:8080/tcp: address already in use", "port 80/tcp is in use on this node by another program"},
		{"program, 28, IPv6", since28 + "failed to bind host port for [fd00:1::2]:53:[fd00::3]:5353/udp: address already in use", "port 53/udp is in use on this node by another program"},
		{"program, 29", since28 + "failed to bind host port 0.0.0.0:80/tcp: address already in use", "port 80/tcp is in use on this node by another program"},
		{"program, 29, IPv6", since28 + "failed to bind host port [::]:53/udp: address already in use", "port 53/udp is in use on this node by another program"},
		{"program that was faster", since28 + "failed to listen on TCP socket: address already in use", "a port of this task is in use on this node by another program"},
		{"address", "Error starting userland proxy: listen tcp4 203.0.113.9:80: bind: cannot assign requested address", far},
		{"address, UDP", "Error starting userland proxy: listen udp4 203.0.113.9:80: bind: cannot assign requested address", far},
		{"address, IPv6", "Error starting userland proxy: listen tcp6 [fd00::99]:80: bind: cannot assign requested address", strings.Replace(far, "203.0.113.9", "fd00::99", 1)},
		{"address, 28", "failed to bind host port for 203.0.113.9:80:172.17.0.2:80/tcp: cannot assign requested address", far},
		{"address, 29", "failed to bind host port 203.0.113.9:80/tcp: cannot assign requested address", far},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := docker.Words(errors.New("Error response from daemon: " + tt.message)); got != tt.want {
				t.Errorf("%s: got %q, want %q", tt.message, got, tt.want)
			}
		})
	}
}
