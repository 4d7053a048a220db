package engine

import (
	"errors"
	"strings"
	"testing"
)

// These are the messages of several Docker releases about a port that is in use, or an address that the machine does not have.
func TestErrorsOfPorts(t *testing.T) {
	const (
		endpoint = "driver failed programming external connectivity on endpoint web (ab12): "
		since28  = "failed to set up container networking: " + endpoint
		far      = "port 80 cannot be published on 203.0.113.9: this node does not have that address"
	)
	for _, tt := range []struct{ name, message, want string }{
		{"mount options", "failed to mount local volume: mount //nas/a:/v/_data, flags: 0x1, data: username=u,pass=a: b,c: no such device",
			"failed to mount local volume: mount //nas/a:/v/_data, flags: 0x1: no such device"},
		{"container", endpoint + "Bind for 0.0.0.0:80 failed: port is already allocated",
			"port 80 is in use on this node by another container"},
		{"container, 28", since28 + "Bind for :::80 failed: port is already allocated",
			"port 80 is in use on this node by another container"},
		{
			"program", endpoint + "Error starting userland proxy: listen tcp4 0.0.0.0:80: bind: address already in use",
			"port 80/tcp is in use on this node by another program",
		},
		{
			"program, 28", since28 + "failed to bind host port for 0.0.0.0:80:172.17.0.2:8080/tcp: address already in use",
			"port 80/tcp is in use on this node by another program",
		},
		{
			"program, 28, IPv6", since28 + "failed to bind host port for [fd00:1::2]:53:[fd00::3]:5353/udp: address already in use",
			"port 53/udp is in use on this node by another program",
		},
		{
			"program, 29", since28 + "failed to bind host port 0.0.0.0:80/tcp: address already in use",
			"port 80/tcp is in use on this node by another program",
		},
		{
			"program, 29, IPv6", since28 + "failed to bind host port [::]:53/udp: address already in use",
			"port 53/udp is in use on this node by another program",
		},
		{
			"program that was faster", since28 + "failed to listen on TCP socket: address already in use",
			"a port of this task is in use on this node by another program",
		},
		{"address", "Error starting userland proxy: listen tcp4 203.0.113.9:80: bind: cannot assign requested address", far},
		{"address, UDP", "Error starting userland proxy: listen udp4 203.0.113.9:80: bind: cannot assign requested address", far},
		{
			"address, IPv6", "Error starting userland proxy: listen tcp6 [fd00::99]:80: bind: cannot assign requested address",
			strings.Replace(far, "203.0.113.9", "fd00::99", 1),
		},
		{"address, 28", "failed to bind host port for 203.0.113.9:80:172.17.0.2:80/tcp: cannot assign requested address", far},
		{"address, 29", "failed to bind host port 203.0.113.9:80/tcp: cannot assign requested address", far},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := Readable(errors.New("Error response from daemon: " + tt.message)); got != tt.want {
				t.Errorf("%s: got %q, want %q", tt.message, got, tt.want)
			}
		})
	}
}
