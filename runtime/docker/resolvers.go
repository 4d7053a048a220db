package docker

import (
	"encoding/json"
	"net"
	"os"

	"github.com/miekg/dns"
)

// engineConfig is the configuration file of the engine, unless its flags name another one.
const engineConfig = "/etc/docker/daemon.json"

// Resolvers returns the DNS servers that the engine's configuration has for containers, or else those of this
// machine. It reads both files anew, so that it knows of changes at once.
func (d *Driver) Resolvers() []string { return resolvers(engineConfig, resolvConf) }

// resolvers returns, as host:port, the DNS servers in the engine's configuration file config, or else those in the resolv.conf machine.
func resolvers(config, machine string) []string {
	var engine struct{ DNS []string }
	if b, err := os.ReadFile(config); err == nil {
		_ = json.Unmarshal(b, &engine) // the engine does not start with a file that cannot be read
	}
	servers := engine.DNS
	if len(servers) == 0 {
		if c, err := dns.ClientConfigFromFile(machine); err == nil {
			servers = c.Servers
		}
	}
	var out []string
	for _, s := range servers {
		out = append(out, net.JoinHostPort(s, "53"))
	}
	return out
}
