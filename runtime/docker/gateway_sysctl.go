package docker

import (
	"maps"
	"os"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/versions"
)

// ignoreARP says for which of its addresses a machine answers neighbours. New networks take the value of the machine. With
// another one than 0, tasks would not find the gateway, whose addresses are those of its loopback device.
const ignoreARP = "net.ipv4.conf.all.arp_ignore"

// gatewaySettings returns the settings of the kernel that the gateway needs. A kernel may not have all of them.
func gatewaySettings() map[string]string {
	return map[string]string{
		ignoreARP:                             "0",
		"net.ipv4.conf.eth0.arp_ignore":       "0",
		"net.ipv4.tcp_tw_reuse":               "1", // otherwise it has ports for 470 connections to a task per second, and clients wait for more
		"net.ipv4.ip_unprivileged_port_start": "0",
	}
}

// moveToEndpoint moves the setting of the gateway's interface to where engines of that API want it.
func moveToEndpoint(settings map[string]string, api string, e *network.EndpointSettings) {
	if !versions.LessThan(api, "1.46") {
		delete(settings, "net.ipv4.conf.eth0.arp_ignore")
		e.DriverOpts = map[string]string{"com.docker.network.endpoint.sysctls": "net.ipv4.conf.IFNAME.arp_ignore=0"}
	}
}

// withoutRefused removes those settings that an error of the engine names, and reports whether there were any.
func withoutRefused(settings map[string]string, err error) bool {
	before := len(settings)
	maps.DeleteFunc(settings, func(name, _ string) bool {
		return strings.Contains(err.Error(), name) || strings.Contains(err.Error(), "/proc/sys/"+strings.ReplaceAll(name, ".", "/"))
	})
	return len(settings) < before
}

// ignoresARP reports whether tasks do not find a gateway with these settings, which an earlier release has started.
func ignoresARP(settings map[string]string) bool {
	if settings[ignoreARP] != "" {
		return false
	}
	for _, of := range []string{"all", "default"} {
		if b, err := os.ReadFile("/proc/sys/net/ipv4/conf/" + of + "/arp_ignore"); err == nil && strings.TrimSpace(string(b)) != "0" {
			return true
		}
	}
	return false
}
