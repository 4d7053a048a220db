package docker

import (
	"maps"
	"os"
	"strings"
)

// ignoreARP is the sysctl that says for which of its addresses a machine answers ARP requests. A new network namespace inherits the
// machine's value. With any value but 0, tasks would not find the gateway, whose addresses are on its loopback device.
const ignoreARP = "net.ipv4.conf.all.arp_ignore"

// gatewaySettings returns the sysctls that the gateway container needs. A kernel may not have all of them.
func gatewaySettings() map[string]string {
	return map[string]string{
		ignoreARP:                             "0",
		"net.ipv4.conf.eth0.arp_ignore":       "0",
		"net.ipv4.tcp_tw_reuse":               "1", // otherwise its ports suffice for only 470 connections to a task per second
		"net.ipv4.ip_unprivileged_port_start": "0",
	}
}

// withoutRefused deletes from settings the sysctls that the engine's error names, and reports whether there were any.
func withoutRefused(settings map[string]string, err error) bool {
	before := len(settings)
	maps.DeleteFunc(settings, func(name, _ string) bool {
		return strings.Contains(err.Error(), name) || strings.Contains(err.Error(), "/proc/sys/"+strings.ReplaceAll(name, ".", "/"))
	})
	return len(settings) < before
}

// ignoresARP reports whether a gateway container with these sysctls does not answer the ARP requests of tasks. That is so if an earlier
// release has started it without arp_ignore=0, on a machine with another value.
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
